package edge

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A delayed is an upstream whose answers to questions without directives take a second to
// come, once it is slow: newer versions overtake them. It knows no validators.
type delayed struct {
	web.Handler
	slow  atomic.Bool
	hangs atomic.Bool // it answers none of them
}

func (d *delayed) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	req = req.Clone()
	req.Header.Del("If-None-Match")
	resp, err := d.Handler.Serve(ctx, req)
	if req.Query == "" && d.slow.Load() {
		time.Sleep(time.Second)
	}
	if req.Query == "" && d.hangs.Load() {
		<-ctx.Done()
	}
	return resp, err
}

// overtake has e ask for the playlist without directives, and a newer version come by a delta
// update while the answer is on its way. It returns the answer that is waited for.
func overtake(t *testing.T, w *tower, e *Edge) pending {
	t.Helper()
	l := parks(t, e, "/v/index.m3u8")
	update := parks(t, e, up(w.next, w.parts)+"&_HLS_skip=YES")
	wait(500 * time.Millisecond)
	w.air()
	update.got(200).ends(t, w.partName(w.next, w.parts-1))
	return l
}

// A viewer follows a rendition by delta updates, and asks for the whole playlist, as players do
// that change over to it. A playlist that was on its way when their last update came is not for them.
func TestAnAnswerThatWasOvertakenIsForThoseWhoAskedBefore(t *testing.T) {
	for _, edges := range []int{2, 3} { // the last one is the owner of the playlist, or not
		synctest.Test(t, func(t *testing.T) {
			w := newTower(20, 2)
			slow := &delayed{Handler: w}
			all, _ := towerCluster(t, edges, slow, Options{})
			for _, e := range all {
				get(t, e, up(20, 1)) // so they know of the playlist, and have nothing to show without directives
			}
			wait(2 * time.Second)
			slow.slow.Store(true)
			e := all[len(all)-1]
			before := overtake(t, w, e)
			after := parks(t, e, "/v/index.m3u8")
			before.got(200)
			after.got(200).ends(t, "s20.p2.m4s")
			get(t, e, "/v/index.m3u8").ends(t, "s20.p2.m4s")
		})
	}
}

// The same, and nobody waits while the answer is on its way: it is not kept for who comes then.
func TestAnAnswerThatWasOvertakenIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		slow := &delayed{Handler: w}
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, slow)
		get(t, e, "/v/index.m3u8")
		wait(2 * time.Second)
		slow.slow.Store(true)
		overtake(t, w, e).got(200)
		get(t, e, "/v/index.m3u8").ends(t, "s20.p2.m4s")
	})
}

// An upstream that does not answer the second question keeps nobody from what the first one brought.
func TestAnOvertakenAnswerIsShownWhereUpstreamHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		slow := &delayed{Handler: w}
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, slow)
		get(t, e, up(20, 1))
		wait(2 * time.Second)
		slow.slow.Store(true)
		before := overtake(t, w, e)
		after := parks(t, e, "/v/index.m3u8")
		slow.slow.Store(false)
		wait(400 * time.Millisecond)
		slow.hangs.Store(true)
		before.got(200)
		began := time.Now()
		after.got(200)
		if waited := time.Since(began); waited > request.MaxPromptDelay {
			t.Errorf("a viewer waited %v longer", waited)
		}
	})
}

// An upstream that lags, asked after the newer version was here, has nothing better to tell: what
// was shown last stands in, and upstream is asked once a second and not by each viewer.
func TestAnUpstreamThatLagsIsNotAskedByEachViewer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, old := newTower(20, 2), newTower(20, 2)
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Query == "" {
				return old.Serve(ctx, req)
			}
			return w.Serve(ctx, req)
		}))
		get(t, e, "/v/index.m3u8")
		update := parks(t, e, up(20, 2)+"&_HLS_skip=YES")
		wait(500 * time.Millisecond)
		w.air()
		update.got(200)
		wait(time.Second)
		old.count("")
		for range 50 {
			get(t, e, "/v/index.m3u8").ends(t, "s20.p1.m4s")
			wait(10 * time.Millisecond)
		}
		want(t, "asked in half a second", old.count(""), 1)
		update = parks(t, e, up(20, 3))
		w.air()
		update.got(200)
		get(t, e, "/v/index.m3u8").ends(t, "s20.m4s")
	})
}
