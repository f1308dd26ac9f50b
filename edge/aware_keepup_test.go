package edge

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/cache"
	"weir/edge/internal/live"
	"weir/internal/transport/web"
)

// comesBy is what a player without low latency does once in a target duration.
func comesBy(t *testing.T, e *Edge, w *tower) {
	t.Helper()
	get(t, e, "/v/index.m3u8")
	says(t, e, fmt.Sprintf("/v/s%d.m4s", w.next-1), 200, "")
}

// airSegment puts a segment on the air, in two seconds.
func airSegment(w *tower) {
	for range perSegment {
		wait(2 * time.Second / perSegment)
		w.air()
	}
}

// A player comes by once in a while, and what was published meanwhile is there. One
// request waits at the origin for it, however many edges have viewers.
func TestWhatIsPublishedIsThereBeforeAnybodyComesBy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 0)
		edges, _ := towerCluster(t, 5, w, Options{})
		watched := []*Edge{edges[0], edges[1], edges[3]}
		for range 2 {
			for _, e := range watched {
				comesBy(t, e, w)
			}
			airSegment(w)
		}
		for range 20 {
			for _, e := range watched {
				comesBy(t, e, w)
			}
			want(t, "requests that the origin holds", w.waits(), 1)
			w.count("")
			airSegment(w)
			name := fmt.Sprintf("/v/s%d.m4s", w.next-1)
			want(t, name+" asked for", w.count(name), 1)
			for _, e := range watched {
				resp, ok := atOnce(e, newRequest("GET", name))
				if !ok {
					t.Fatalf("%s is not at %s", name, e.opts.Node)
				}
				resp.Close()
			}
		}
		if n := edges[2].opts.Aware.Stats().PrefetchedSegs; n > 0 {
			t.Errorf("an edge without viewers fetched %d ahead", n)
		}
	})
}

// When the last player has left, nothing is waited for any more, and next to nothing
// was fetched for it.
func TestNobodyKeepsUpForWhoHasLeft(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		for range 20 {
			comesBy(t, e, w)
			airSegment(w)
		}
		for range 5 {
			airSegment(w)
		}
		want(t, "requests held", w.waits(), 0)
		w.count("")
		for range 5 {
			airSegment(w)
		}
		want(t, "asked", w.count(""), 0)
		if s := e.opts.Aware.Stats(); s.UnwantedSegs > 2 {
			t.Errorf("%+v", s)
		}
	})
}

// An encoder that stalls, an edge that has too much to do and one that fetches
// nothing ahead: nobody is waited for beyond what one request can.
func TestKeepingUpStops(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		for range 60 { // so that one segment in vain is no reason to stop
			comesBy(t, e, w)
			airSegment(w)
		}
		wait(time.Second)
		w.count("")
		wait(time.Minute) // the origin says 503 after six seconds
		want(t, "asked again by itself", w.count(""), 0)
		comesBy(t, e, w)
		wait(2 * time.Second)
		comesBy(t, e, w)
		synctest.Wait()
		want(t, "taken up when a player comes by", w.waits(), 1)
		wait(10 * time.Second)
		e.shared.shedder.Level.Store(1)
		comesBy(t, e, w)
		wait(2 * time.Second)
		comesBy(t, e, w)
		synctest.Wait()
		want(t, "where there is no room", w.waits(), 0)
	})
}

// liar says that it holds requests, and holds none; with eager each answer lists a
// segment more than the one before.
type liar struct {
	*studio
	eager bool
	n     int
}

func (l *liar) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if strings.HasSuffix(req.Path, ".m3u8") {
		l.mu.Lock()
		if l.eager {
			l.n++
		}
		text := strings.Replace(windowOf(l.n, 5), "\n", "\n#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES\n", 1)
		l.files[req.Path] = web.NewResponse(200, web.String(text), "Cache-Control", "max-age=1")
		l.mu.Unlock()
	}
	return l.studio.Serve(ctx, req)
}

func TestAnOriginThatHoldsNothingIsNotAskedOverAndOver(t *testing.T) {
	for _, eager := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			l := &liar{studio: newStudio(), eager: eager, n: 10}
			l.cut("/v", 0, 1000, "Cache-Control", "max-age=60")
			e := awareEdge(t, live.PlaylistsOptions{}, Options{}, l)
			for range 20 {
				get(t, e, "/v/index.m3u8")
				l.mu.Lock()
				last := l.n + 4
				l.mu.Unlock()
				get(t, e, fmt.Sprintf("/v/seg%d.ts", last))
				wait(2 * time.Second)
			}
			if n := l.total(); n > 20*8 {
				t.Errorf("eager %v: asked %d times in 40 s", eager, n)
			}
		})
	}
}

// remote is an upstream from which media take so long.
type remote struct {
	web.Handler
	takes *time.Duration
}

func (f remote) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if !strings.HasSuffix(req.Path, ".m3u8") {
		select {
		case <-time.After(*f.takes):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return f.Handler.Serve(ctx, req)
}

// A playlist is shown when its new segment is here, to all who ask; but nobody waits
// for longer than an eighth of a segment.
func TestAVersionIsShownWhenItsMediaAreHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takes := time.Duration(0)
		st := &stage{t: t, s: newStudio(), n: 13}
		st.e = awareEdge(t, live.PlaylistsOptions{}, Options{}, remote{st.s, &takes})
		st.turn()
		st.play()
		for _, c := range []struct {
			takes, shown time.Duration
			result       string
		}{{0, 0, "here"}, {100 * time.Millisecond, 100 * time.Millisecond, "here"}, {time.Second, 250 * time.Millisecond, "late"}} {
			st.turn()
			takes = c.takes
			before := counted(st.e, "weir_edge_ready_total", c.result)
			began := time.Now()
			var all sync.WaitGroup
			for i, form := range []string{"", "?_HLS_skip=YES"} { // two questions to the origin
				all.Go(func() {
					asked := time.Duration(i) * 20 * time.Millisecond
					time.Sleep(asked)
					get(t, st.e, "/v/index.m3u8"+form)
					if took := time.Since(began); took != max(c.shown, asked) {
						t.Errorf("media take %v: the playlist%s came after %v", c.takes, form, took)
					}
				})
			}
			all.Wait()
			want(t, "counted", counted(st.e, "weir_edge_ready_total", c.result)-before, 1)
			resp, here := atOnce(st.e, newRequest("GET", st.segment(st.n)))
			want(t, "the segment is there", here, c.result == "here")
			if here {
				resp.Close()
			}
			wait(time.Second)
			get(t, st.e, st.segment(st.n))
		}
	})
}

// slowWhole is an upstream from which whole segments take a second, and parts no time.
type slowWhole struct{ web.Handler }

func (f slowWhole) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if strings.HasSuffix(req.Path, ".m4s") && !strings.Contains(req.Path, ".p") {
		time.Sleep(time.Second)
	}
	return f.Handler.Serve(ctx, req)
}

// Who plays by parts waits for a quarter of a part at most, also where the edge that owns
// the playlist has viewers who play by segments alone, and theirs are slow to come.
func TestNobodyWithLowLatencyWaitsForSegmentsOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 0)
		edges, _ := towerCluster(t, 2, slowWhole{w}, Options{})
		late := 0
		for range 6 {
			comesBy(t, edges[1], w)
			for range perSegment {
				l := parks(t, edges[0], up(w.next, w.parts))
				time.Sleep(500 * time.Millisecond)
				began := time.Now()
				w.publish(w.onward)
				l.got(200)
				switch took := time.Since(began); {
				case took > 125*time.Millisecond:
					t.Errorf("the version with %s next came after %v", w.hint, took)
				case took > 0:
					late++
				}
			}
		}
		if late == 0 {
			t.Error("no version was kept back")
		}
		wait(2 * time.Second)
	})
}

// An upstream that says that its segments may last an hour, and sends none, keeps no
// playlist back for minutes.
func TestNoVersionWaitsForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takes := time.Duration(0)
		s := newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, remote{s, &takes})
		for n := 10; n < 14; n++ {
			s.put("/v/index.m3u8", strings.Replace(windowOf(n-4, 5), "DURATION:2", "DURATION:3600", 1), "Cache-Control", "max-age=1")
			s.cut("/v", n, 1, "Cache-Control", "max-age=60")
			if n == 13 {
				takes = time.Hour
			}
			began := time.Now()
			get(t, e, "/v/index.m3u8")
			if took := time.Since(began); took > 2*time.Second || n == 13 && took == 0 {
				t.Errorf("it came after %v", took)
			}
			if n < 13 {
				get(t, e, fmt.Sprintf("/v/seg%d.ts", n))
			}
			wait(10 * time.Minute)
		}
	})
}

// While versions wait for their media all is purged, and upstream begins with lower
// numbers: what was asked for before the purge, and is taken in after it, does not make
// what comes now look behind.
func TestAPurgeWhileVersionsWait(t *testing.T) {
	for range 20 { // those who wait go on in any order
		synctest.Test(t, func(t *testing.T) {
			takes := time.Duration(0)
			st := &stage{t: t, s: newStudio(), n: 13}
			st.e = awareEdge(t, live.PlaylistsOptions{}, Options{}, remote{st.s, &takes})
			st.turn()
			st.play()
			st.turn()
			takes = time.Second
			all := []pending{parks(t, st.e, "/v/index.m3u8")}
			pairs := []string{"Cache-Control", "max-age=1", live.PublishingField, "p1"}
			st.s.list("/v/index.m3u8", st.n-3, 5, pairs...)
			all = append(all, parks(t, st.e, "/v/index.m3u8?_HLS_skip=YES"))
			if err := st.e.Purge(cache.Purge{Scope: cache.Prefix, Value: "/"}); err != nil {
				t.Fatal(err)
			}
			st.s.list("/v/index.m3u8", 1, 5, pairs...)
			for _, form := range []string{"?_HLS_skip=v2", "?_HLS_msn=3", "?_HLS_msn=4", "?_HLS_msn=5"} {
				all = append(all, parks(t, st.e, "/v/index.m3u8"+form))
			}
			for _, l := range all {
				l.waits()
			}
			for _, l := range all {
				l.got(200)
			}
			says(t, st.e, "/v/index.m3u8", 200, windowOf(1, 5))
			wait(2 * time.Second)
		})
	}
}

// Hundreds of renditions end their segments at the same moment.
func TestHundredsOfRenditionsAreFetchedAhead(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		const renditions = 300
		takes := 10 * time.Millisecond
		s := newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, remote{s, &takes})
		each := func(f func(dir string)) {
			var all sync.WaitGroup
			for i := range renditions {
				all.Go(func() { f(fmt.Sprintf("/c%d", i)) })
			}
			all.Wait()
		}
		for n := 10; n < 15; n++ {
			each(func(dir string) {
				s.list(dir+"/index.m3u8", n-4, 5, "Cache-Control", "max-age=1")
				s.cut(dir, n, 1, "Cache-Control", "max-age=3600")
			})
			each(func(dir string) {
				get(t, e, dir+"/index.m3u8")
				name := fmt.Sprintf("%s/seg%d.ts", dir, n)
				if resp, ok := atOnce(e, newRequest("GET", name)); ok {
					resp.Close()
				} else if n > 10 {
					t.Errorf("%s is not there", name)
				}
				get(t, e, name)
			})
			wait(2 * time.Second)
		}
	})
}
