package edge

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A gathering is n viewers spread over all edges who ask for the same.
type gathering struct {
	t   *testing.T
	all []pending
}

func gather(t *testing.T, edges []*Edge, n int, target string) gathering {
	a := gathering{t: t}
	for i := range n {
		l := pending{t, make(chan got, 1), time.Now()}
		e := edges[i%len(edges)]
		go func() {
			resp, err := e.Serve(context.Background(), newRequest("GET", target))
			if err != nil {
				l.c <- got{Response: &web.Response{}, err: err}
				return
			}
			l.c <- read(resp)
		}()
		a.all = append(a.all, l)
	}
	synctest.Wait()
	return a
}

// got waits for all and returns what they were told.
func (a gathering) got(status int) string {
	a.t.Helper()
	text := ""
	for i, l := range a.all {
		g := <-l.c
		if g.err != nil || g.Status != status || i > 0 && g.text != text && status == 200 {
			a.t.Fatalf("viewer %d: %d %v %q", i, g.Status, g.err, g.text)
		}
		text = g.text
	}
	return text
}

// Five edges, ten thousand viewers, one request for each version and each part.
func TestCO02AndCO03WhatIsHeldIsAskedForOnce(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		edges, _ := towerCluster(t, 5, w, Options{})
		for _, e := range edges {
			get(t, e, "/v/index.m3u8")
		}
		want(t, "without directives", w.count(""), 1)
		lists, parts := gather(t, edges, 10_000, up(20, 2)), gather(t, edges, 10_000, "/v/s20.p2.m4s")
		wait(2 * time.Second)
		start := time.Now()
		w.air()
		if text := lists.got(200); !strings.Contains(text, "s20.p2.m4s") {
			t.Errorf("%q", text)
		}
		want(t, "part", parts.got(200), "bytes of s20.p2.m4s")
		want(t, "told after", time.Since(start), time.Duration(0))
		want(t, "requests for the version", w.count(up(20, 2)), 1)
		want(t, "requests for the part", w.count("/v/s20.p2.m4s"), 1)
		if n := w.count("/v/s20.p3.m4s"); n > 1 {
			t.Errorf("the part after it was asked for %d times", n)
		}
		want(t, "others", w.count(""), 0)
	})
}

func TestCO04DifferentPartsAreDifferentRequests(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		one, other := parks(t, e, up(20, 2)), parks(t, e, "/v/index.m3u8?_HLS_part=3&_HLS_msn=20")
		w.air()
		one.got(200).ends(t, "s20.p2.m4s")
		other.waits()
		w.air()
		other.got(200).ends(t, "s20.m4s")
		want(t, "asked", w.count(""), 2)
	})
}

func TestCO05WhoeverAskedFirstMayLeaveAHeldRequest(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		ctx, leave := context.WithCancel(context.Background())
		go func() { _, _ = e.Serve(ctx, newRequest("GET", up(20, 2))) }()
		synctest.Wait()
		l := parks(t, e, up(20, 2))
		leave()
		wait(time.Second)
		w.air()
		l.got(200)
		want(t, "asked", w.count(up(20, 2)), 1)
	})
}

// All who wait are told of the failure once, with one try more where the origin
// would not even hold the request.
func TestCO07AnOriginThatRefusesToHoldIsAskedOnceMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		w.cap = 0
		edges, _ := towerCluster(t, 5, w, Options{})
		start := time.Now()
		gather(t, edges, 1000, up(20, 2)).got(503)
		want(t, "told after", time.Since(start), blockedRetryDelay)
		want(t, "asked", w.count(""), 2)
		wait(2 * time.Second)
		all := gather(t, edges, 1000, up(20, 2))
		w.publish(func() { w.cap = 6 * time.Second }) // it has come up
		wait(blockedRetryDelay)
		w.air()
		all.got(200)
		want(t, "asked", w.count(""), 2)
	})
}

// An origin that hangs for longer than any cap does not hang its viewers.
func TestCO08AnOriginThatNeverAnswersIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		w.cap = time.Hour
		edges, _ := towerCluster(t, 5, w, Options{})
		start := time.Now()
		gather(t, edges, 100, up(20, 2)).got(504)
		if d := time.Since(start); d > 28*time.Second {
			t.Errorf("after %v", d)
		}
		if n := w.count(""); n > 2 {
			t.Errorf("asked %d times", n)
		}
		wait(time.Minute)
		l := parks(t, edges[0], up(20, 2))
		w.air()
		l.got(200)
	})
}

func TestCO09WhoMayNotWatchHoldsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		w := newTower(20, 2)
		edges, _ := towerCluster(t, 2, w, Options{Tokens: src})
		bad := []string{"", "/t/x", "/t/" + sign(time.Hour, "/other/"), "/t/" + sign(-time.Hour, "/v/")}
		for _, prefix := range bad {
			says(t, edges[0], prefix+up(20, 2), 403, "")
		}
		want(t, "asked", w.count(""), 0)
		want(t, "waiting", edges[0].opts.Cache.Stats().Waiters, 0)
		l := parks(t, edges[0], "/t/"+sign(time.Hour, "/v/")+up(20, 2))
		w.air()
		l.got(200)
		for _, prefix := range bad { // nor does the viewer receive what is there
			says(t, edges[0], prefix+up(20, 2), 403, "")
			says(t, edges[0], prefix+up(19, 2), 403, "")
		}
	})
}

func TestTK36ATokenThatExpiresWhileItsViewerWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		w := newTower(20, 2)
		edges, _ := towerCluster(t, 2, w, Options{Tokens: src})
		list := parks(t, edges[0], "/t/"+sign(2*time.Second, "/v/")+up(20, 2))
		stays := parks(t, edges[0], "/t/"+sign(time.Hour, "/v/")+up(20, 2))
		wait(40 * time.Second / 10)
		w.air()
		list.got(403)
		stays.got(200)
		want(t, "asked", w.count(""), 1)
	})
}

// What was held is as old as its way here took, not as the wait was long, whatever
// the clocks say: it has no Age for those who waited for it, and the age of a
// later hit counts from when it was let go.
func TestCO10TheAgeOfWhatWasHeldCountsFromItsEnd(t *testing.T) {
	for _, skew := range []time.Duration{0, 3 * time.Second, -3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			w := newTower(20, 2)
			wrongClock := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				resp, err := w.Serve(ctx, req)
				if err == nil {
					resp.Header.Set("Date", web.FormatHTTPDate(time.Now().Add(skew)))
				}
				return resp, err
			})
			edges, _ := towerCluster(t, 3, wrongClock, Options{})
			first, joined, far := parks(t, edges[0], up(20, 2)), parks(t, edges[0], up(20, 2)), parks(t, edges[2], up(20, 2))
			wait(5*time.Second + 900*time.Millisecond)
			w.air()
			date := web.FormatHTTPDate(time.Now().Add(skew))
			for _, l := range []pending{first, joined, far} {
				if g := l.got(200); flat(g).Has("Age") || g.Get("Date") != date {
					t.Errorf("skew %v: %v", skew, g.Flatten())
				}
			}
			for age := range 3 {
				if g := says(t, edges[0], up(20, 2), 200, ""); g.Get("Age") != fmt.Sprint(age) || g.Get("Date") != date {
					t.Errorf("skew %v, after %d s: %v", skew, age, g.Flatten())
				}
				wait(time.Second)
			}
		})
	}
}

// The owner of the rendition dies, in whichever way, while it holds the viewers of
// all edges. They stay, and the origin sees two requests.
func TestCO11ViewersWhoWaitOutliveTheOwner(t *testing.T) {
	tier.LongIfRaced(t)
	deaths := map[string]func(ctx context.Context, req *web.Request, died <-chan struct{}, live web.Handler) (*web.Response, error){
		"its connections break": func(ctx context.Context, req *web.Request, died <-chan struct{}, live web.Handler) (*web.Response, error) {
			ctx, cancel := context.WithCancelCause(ctx)
			defer context.AfterFunc(ctx, func() {})()
			over := make(chan struct{})
			defer close(over)
			go func() {
				select {
				case <-died:
					cancel(&web.Error{Status: 502, Reason: request.ReasonClosed})
				case <-over:
				}
			}()
			return live.Serve(ctx, req)
		},
		"it falls silent": func(ctx context.Context, req *web.Request, died <-chan struct{}, live web.Handler) (*web.Response, error) {
			resp, err := live.Serve(ctx, req)
			select {
			case <-died:
				if resp != nil {
					resp.Close()
				}
				<-ctx.Done()
				return nil, context.Cause(ctx)
			default:
			}
			return resp, err
		},
	}
	for name, how := range deaths {
		synctest.Test(t, func(t *testing.T) {
			w := newTower(20, 2)
			edges, rings := towerCluster(t, 5, w, Options{})
			died := make(chan struct{})
			for _, r := range rings {
				live := r.peers["e2"].Handler
				r.peers["e2"].Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
					if req.Method == "GET" && !isClosed(died) || name == "it falls silent" {
						return how(ctx, req, died, live)
					}
					return unreachable(ctx, req)
				})
			}
			living := []*Edge{edges[0], edges[2], edges[3], edges[4]}
			for _, e := range living {
				get(t, e, "/v/index.m3u8")
			}
			w.count("")
			lists, parts := gather(t, living, 1000, up(20, 2)), gather(t, living, 1000, "/v/s20.p2.m4s")
			wait(1500 * time.Millisecond)
			close(died)
			wait(4 * time.Second)
			w.air()
			lists.got(200)
			want(t, name+": part", parts.got(200), "bytes of s20.p2.m4s")
			for _, what := range []string{up(20, 2), "/v/s20.p2.m4s"} {
				if n := w.count(what); n > 2 {
					t.Errorf("%s: %s was asked for %d times", name, what, n)
				}
			}
		})
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// The connection to the origin breaks under what it holds, early or late.
func TestViewersWhoWaitOutliveTheConnectionToTheOrigin(t *testing.T) {
	for _, after := range []time.Duration{10 * time.Millisecond, 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			w := newTower(20, 2)
			w.cap = 9 * time.Second
			edges, _ := towerCluster(t, 5, w, Options{})
			lists := gather(t, edges, 1000, up(20, 2))
			wait(after)
			w.breakOff()
			wait(2 * time.Second)
			w.air()
			lists.got(200)
			want(t, "asked", w.count(up(20, 2)), 2)
			// Twice is too often.
			lists = gather(t, edges, 1000, up(20, 3))
			for range 2 {
				wait(after)
				w.breakOff()
			}
			if after > time.Second {
				lists.got(502)
				want(t, "asked", w.count(up(20, 3)), 2)
				return
			}
			w.air()
			lists.got(200) // within a moment all who wait are given one more
		})
	}
}

// Another origin takes over what one held when it died.
func TestAnotherOriginTakesOverWhatIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, other := newTower(20, 2), newTower(20, 2)
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, one, other)
		l := parks(t, e, up(20, 2))
		wait(5 * time.Second)
		want(t, "a held request is not raced", other.count(""), 0)
		one.publish(func() { one.down = true })
		one.breakOff()
		wait(time.Second)
		l.waits()
		other.air()
		l.got(200)
		want(t, "asked", one.count("")+other.count(""), 2)
	})
}

// An edge that is shut down in order lets its peers ask another at once.
func TestAnOwnerThatGoesAwayIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		edges, _ := towerCluster(t, 5, w, Options{})
		lists := gather(t, []*Edge{edges[0], edges[2], edges[3]}, 300, up(20, 2))
		wait(time.Second)
		edges[1].opts.Cache.Close()
		wait(time.Second)
		w.air()
		lists.got(200)
		want(t, "asked", w.count(up(20, 2)), 2)
	})
}

// Viewers whom upstream holds are no sign of trouble, however many.
func TestWhoIsHeldIsNotCountedAsWaiting(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		get(t, e, "/v/index.m3u8")
		all := gather(t, []*Edge{e}, 100, up(20, 2))
		part := parks(t, e, "/v/s20.p2.m4s")
		l, s := e.opts.Cache.Load(), e.opts.Cache.Stats()
		if l.Waiters != 0 || l.Blocked != 101 || l.InAir != 0 || s.Blocked != 101 || s.Waiters != 101 || s.InAir != 2 {
			t.Errorf("%+v, %d blocked, %d waiting, %d in the air", l, s.Blocked, s.Waiters, s.InAir)
		}
		w.air()
		all.got(200)
		part.got(200)
		// One may be the edge's own: for the next part.
		if s := e.opts.Cache.Stats(); s.Blocked > 1 || s.Waiters != s.Blocked || s.InAir != s.Blocked {
			t.Errorf("%d blocked, %d waiting, %d in the air", s.Blocked, s.Waiters, s.InAir)
		}
	})
}

// Nobody can be asked. Who asks without directives is shown the newest version,
// though it was asked for by its number, for as long as it allows; who is behind too.
func TestAnOutageIsHiddenByWhatWasAskedForByItsNumber(t *testing.T) {
	f := func(foreign bool, shown ...time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			w := newTower(20, 2)
			e := awareEdge(t, live.PlaylistsOptions{}, Options{}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				resp, err := w.Serve(ctx, req)
				if err == nil && foreign {
					resp.Header.Del(live.PublishingField)
				}
				return resp, err
			}))
			l := parks(t, e, up(20, 2))
			w.air()
			l.got(200)
			w.publish(func() { w.down = true })
			for _, d := range shown {
				wait(d)
				says(t, e, "/v/index.m3u8", 200, "").ends(t, "s20.p2.m4s")
			}
			wait(time.Minute)
			says(t, e, "/v/index.m3u8", 502, "")
		})
	}
	f(false, 0, 2*time.Second, 20*time.Second)
	f(true, 0, 2*time.Second) // for a target duration beyond its life
}

// Viewers who fall behind and catch up, and begin anew now and then, never see a version
// go back, through edges that know them by different directives, as delta updates or whole.
func TestVersionsNeverGoBackThroughACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		edges, _ := towerCluster(t, 3, w, Options{})
		rnd := rand.New(rand.NewPCG(1, 2))
		var shown [12]int // to each viewer
		for range 400 {
			if rnd.IntN(4) == 0 {
				w.air()
			}
			wait(time.Duration(rnd.IntN(100)) * time.Millisecond)
			k := rnd.IntN(len(shown))
			target := "/v/index.m3u8"
			if shown[k] > 0 && (k%2 == 0 || rnd.IntN(4) > 0) {
				target = up(shown[k]/perSegment, shown[k]%perSegment)
				if k%2 == 0 {
					target += "&_HLS_skip=YES"
				}
			}
			if shown[k] == w.next*perSegment+w.parts {
				w.air() // or the request would be held
			}
			g := says(t, edges[k%len(edges)], target, 200, "")
			at := announced(g.text)
			if at < shown[k] || at == shown[k] && target != "/v/index.m3u8" {
				t.Fatalf("%s shows %d after %d", target, at, shown[k])
			}
			shown[k] = at
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		for what, n := range w.asked {
			if strings.Contains(what, "_HLS_msn") && n > 1 {
				t.Errorf("%s was asked for %d times", what, n)
			}
		}
	})
}
