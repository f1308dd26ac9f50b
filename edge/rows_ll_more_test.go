package edge

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// All that is asked of one media playlist is asked by one edge, so that it sees every version of
// it; media and what names no directive stay where their keys put them.
func TestDirectivesAreAskedForByWhoOwnsThePath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		edges, rings := towerCluster(t, 2, w, Options{})
		var mu sync.Mutex
		var keys []string
		rings[0].owner = func(key string) string {
			mu.Lock()
			defer mu.Unlock()
			keys = append(keys, key)
			return "e2"
		}
		f := func(target, owner string) {
			t.Helper()
			mu.Lock()
			keys = nil
			mu.Unlock()
			says(t, edges[0], target, 200, "")
			mu.Lock()
			defer mu.Unlock()
			if len(keys) == 0 || slices.ContainsFunc(keys, func(k string) bool { return k != owner }) {
				t.Errorf("%s: its owner was looked for by %q, want %q", target, keys, owner)
			}
		}
		f("/v/index.m3u8?_HLS_msn=19", "/v/index.m3u8")
		f("/v/index.m3u8?_HLS_msn=20&_HLS_part=1&_HLS_skip=v2", "/v/index.m3u8")
		f("/v/index.m3u8?_HLS_skip=YES", "/v/index.m3u8")
		f("/v/s20.p1.m4s", "/v/s20.p1.m4s")
	})
}

// heads asks with HEAD, and waits until that waits.
func heads(t *testing.T, ctx context.Context, e *Edge, target string) chan *web.Response {
	answered := make(chan *web.Response, 1)
	go func() {
		resp, err := e.Serve(ctx, newRequest("HEAD", target))
		if err != nil {
			resp = web.ErrorResponse(err)
		}
		answered <- resp
	}()
	synctest.Wait()
	return answered
}

// HEAD of what is held waits as GET does and is told the same. Who gives up leaves nobody behind,
// here or upstream; and nobody else's wait ends with it.
func TestHeadOfWhatIsHeldThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		get(t, e, "/v/index.m3u8")
		for _, target := range []string{up(20, 2), "/v/s20.p2.m4s"} {
			ctx, leave := context.WithCancelCause(context.Background())
			answered := heads(t, ctx, e, target)
			want(t, target+": waiting upstream", w.waits(), 1)
			want(t, target+": waiters before", e.opts.Cache.Stats().Waiters, 1)
			leave(errors.New("gone"))
			synctest.Wait()
			(<-answered).Close()
			want(t, target+": waiters", e.opts.Cache.Stats().Waiters, 0)
			// What was asked for goes on, for whoever comes next, and ends by itself.
			time.Sleep(7 * time.Second)
			want(t, target+": waiting upstream in the end", w.waits(), 0)
		}
		get(t, e, "/v/index.m3u8")
		list, part := heads(t, context.Background(), e, up(20, 2)), heads(t, context.Background(), e, "/v/s20.p2.m4s")
		select {
		case <-list:
			t.Fatal("the playlist did not wait")
		case <-part:
			t.Fatal("the part did not wait")
		default:
		}
		w.air()
		for target, answered := range map[string]chan *web.Response{up(20, 2): list, "/v/s20.p2.m4s": part} {
			head, g := <-answered, get(t, e, target)
			want(t, target, head.Status, 200)
			h := head.Flatten()
			want(t, target, h.Get("ETag"), g.Get("ETag"))
			head.Close()
		}
		time.Sleep(7 * time.Second) // what is announced next may have been asked for ahead
		want(t, "waiting upstream in the end", w.waits(), 0)
	})
}

// 304 is for who has the very answer that came, and not for who has the version before.
func TestConditionsOnWhatIsHeldThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		tag := get(t, e, "/v/index.m3u8").Get("ETag")
		next := parks(t, e, up(20, 2), "If-None-Match", tag)
		same, other := parks(t, e, "/v/s20.p2.m4s", "If-None-Match", `"s20.p2.m4s"`), parks(t, e, "/v/s20.p2.m4s", "If-None-Match", tag)
		for _, l := range []pending{next, same, other} {
			l.waits()
		}
		w.air()
		g := next.got(200)
		g.ends(t, "s20.p2.m4s")
		want(t, "bytes of 304", same.got(304).text, "")
		want(t, "another tag", other.got(200).text, "bytes of s20.p2.m4s")
		parks(t, e, up(20, 2), "If-None-Match", g.Get("ETag")).got(304)
	})
}
