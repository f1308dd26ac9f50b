package edge

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A twin is one origin of a pair. It has a tower's playlist for every rendition of every channel, with
// names and dates as weir's origin gives them.
type twin struct {
	*tower
	epochs map[int]string // by the number of the first part that has it; guarded by tower.mu
	late   time.Duration  // by which its dates differ
	mute   bool           // it responds to nothing
	halts  bool           // it sends only the beginning of media
	refuse bool           // it is catching up
	lacks  bool           // it does not have the channel
	paused time.Time      // until then it responds to nothing
}

var errCatchingUp = &web.Error{Status: 503, Reason: "catching_up", Err: errors.New("behind")}

func newTwin() *twin {
	w := &twin{tower: newTower(100, 0), epochs: map[int]string{0: "a"}}
	w.name = "a"
	return w
}

// lead begins a new epoch.
func (w *twin) lead(epoch string) {
	w.change(func() { w.epochs[w.next*perSegment+w.parts], w.name = epoch, epoch })
}

func (w *twin) nameOf(n, part int) string {
	at := n*perSegment + part
	for w.epochs[at] == "" && at > 300 {
		at--
	}
	if w.epochs[at] == "" {
		at = 0
	}
	return fmt.Sprintf("%s-%d", w.epochs[at], n)
}

func (w *twin) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	w.mu.Lock()
	mute, refuse, lacks, paused := w.mute, w.refuse, w.lacks, w.paused
	w.mu.Unlock()
	if time.Now().Before(paused) {
		select {
		case <-time.After(time.Until(paused)):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	switch {
	case mute:
		return silent(ctx, req)
	case req.Method == http.MethodOptions:
		return web.NewResponse(204, nil), nil
	case lacks:
		return web.NewResponse(404, web.String("no\n")), nil
	case refuse:
		return nil, errCatchingUp
	case !strings.HasSuffix(req.Path, ".m3u8"):
		return w.media(ctx, req), nil
	}
	resp, err := w.tower.Serve(ctx, &web.Request{Method: req.Method, Path: "/v/index.m3u8", Query: req.Query})
	w.mu.Lock()
	if err != nil && w.refuse {
		err = errCatchingUp // also for the requests that it held
	}
	mute = w.mute
	if err == nil && resp.Status == 200 {
		text := w.renamed(read(resp).text)
		resp.Body = web.Bytes(text)
		if web.AcceptsGzip(&req.Header) {
			var gzipped bytes.Buffer
			z := gzip.NewWriter(&gzipped)
			_, _ = z.Write(text)
			_ = z.Close()
			resp.Body = web.Bytes(gzipped.Bytes())
			resp.Header.Set("Content-Encoding", "gzip")
			resp.Header.Set("ETag", strings.TrimSuffix(resp.Get("ETag"), `"`)+`-gz"`)
		}
	}
	w.mu.Unlock()
	if mute {
		return silent(ctx, req)
	}
	return resp, err
}

func (w *twin) media(ctx context.Context, req *web.Request) *web.Response {
	w.mu.Lock()
	defer w.mu.Unlock()
	for n := w.next - 8; n < w.next; n++ {
		if strings.HasSuffix(req.Path, "/"+w.nameOf(n, perSegment-1)+".m4s") {
			resp := web.NewResponse(200, web.String("bytes"), "Cache-Control", "max-age=60", "ETag", `"m"`)
			if w.halts {
				out, body := spool.NewSlab(spool.SlabOptions{}).New(5)
				out.SetLen(5)
				_, _ = out.Write([]byte("by"))
				context.AfterFunc(ctx, func() { out.Abort(context.Cause(ctx)) })
				resp.Body = body
				return resp
			}
			return web.Select(req, resp)
		}
	}
	return web.NewResponse(404, web.String("no\n"), "Cache-Control", "max-age=1")
}

func (w *twin) renamed(text string) []byte {
	m, err := playlist.ParseUpdate([]byte(text))
	if err != nil {
		panic(err)
	}
	rename := func(s *playlist.Segment, n int) {
		s.URI, s.ProgramDateTime = w.nameOf(n, perSegment-1)+".m4s", time.Unix(int64(2*n), 0).Add(w.late)
		for i := range s.Parts {
			s.Parts[i].URI = fmt.Sprintf("%s.p%d.m4s", w.nameOf(n, i), i)
		}
	}
	for i := range m.Segments {
		rename(&m.Segments[i], int(m.First())+i)
	}
	if m.Partial != nil {
		rename(m.Partial, int(m.Next()))
	}
	if !m.EndList {
		m.Hints[0].URI = fmt.Sprintf("%s.p%d.m4s", w.nameOf(w.next, w.parts), w.parts)
	}
	return m.Append(nil)
}

// A pairedViewer reloads a playlist as a low-latency player does, and fails the test where hls.js would
// stop.
type pairedViewer struct {
	mu      sync.Mutex
	list    *playlist.Media
	longest time.Duration // of the waits for a version
}

func watchPair(ctx context.Context, t *testing.T, e web.Handler, path, skip string) *pairedViewer {
	v := &pairedViewer{}
	go func() {
		seen := map[uint64]string{}
		for target := path; ; {
			asked := time.Now()
			resp, err := e.Serve(ctx, newRequest("GET", target))
			if err != nil {
				return
			}
			g := read(resp)
			m, err := playlist.ParseUpdate([]byte(g.text))
			if err == nil {
				m, err = playlist.Merge(v.list, m)
			}
			if g.Status != 200 || err != nil {
				t.Errorf("%s: %d %q: %v", target, g.Status, g.text, err)
				return
			}
			timeline := m.DiscontinuitySequence
			for i, s := range m.Segments {
				if s.Discontinuity {
					timeline++
				}
				n, is := m.MediaSequence+uint64(i), fmt.Sprint(s.URI, " in timeline ", timeline)
				if was := seen[n]; was != "" && was != is {
					t.Errorf("%s: segment %d was %s, and is %s", target, n, was, is)
				}
				seen[n] = is
			}
			v.mu.Lock()
			v.list, v.longest = m, max(v.longest, time.Since(asked))
			v.mu.Unlock()
			parts := 0
			if m.Partial != nil {
				parts = len(m.Partial.Parts)
			}
			next := fmt.Sprintf("%s?_HLS_msn=%d&_HLS_part=%d%s", path, m.Next(), parts, skip)
			if next == target {
				t.Errorf("%s: the playlist lacks that part", target)
				return
			}
			target = next
		}
	}()
	synctest.Wait()
	return v
}

// sketch returns the epochs of the listed segments, "_" for a gap and "|" for a discontinuity.
func (v *pairedViewer) sketch() (s string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, seg := range v.list.Segments {
		if seg.Discontinuity {
			s += "|"
		}
		if seg.Gap {
			seg.URI = "_"
		}
		s += seg.URI[:1]
	}
	return s
}

// A pairWorld is an edge before two twins, with viewers of many renditions of one channel.
type pairWorld struct {
	*testing.T
	e        *Edge
	one, two *twin
	viewers  []*pairedViewer
}

func withPair(t *testing.T, renditions int, test func(w *pairWorld)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &pairWorld{T: t, one: newTwin(), two: newTwin()}
		w.e = awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{}, w.one, w.two)
		ctx, cancel := context.WithCancel(t.Context())
		for i := range renditions {
			w.viewers = append(w.viewers, watchPair(ctx, t, w.e, fmt.Sprintf("/live/c/r%d/index.m3u8", i), []string{"", "&_HLS_skip=YES"}[i%2]))
		}
		w.air(5, w.one, w.two)
		test(w)
		cancel()
		wait(30 * time.Second)
	})
}

// air has origins publish n parts, one each half second.
func (w *pairWorld) air(n int, at ...*twin) {
	for range n {
		wait(500 * time.Millisecond)
		for _, o := range at {
			o.air()
		}
	}
}

// all fails unless all viewers have that playlist, and none has waited longer than most for a version.
func (w *pairWorld) all(sketch string, most time.Duration) {
	w.Helper()
	for i, v := range w.viewers {
		got := v.sketch()
		v.mu.Lock()
		if got != sketch || v.longest > most {
			w.Errorf("viewer %d has %s and waited for %v, want %s and at most %v", i, got, v.longest, sketch, most)
		}
		v.mu.Unlock()
	}
}

// However the origin fails at which blocking requests are parked, they move to the other one. There are
// more of them than the retry budget has room for.
func TestParkedRequestsMoveToTheOtherOrigin(t *testing.T) {
	tier.Long(t)
	f := func(name string, most time.Duration, fail func(o *twin)) {
		t.Run(name, func(t *testing.T) {
			withPair(t, 14, func(w *pairWorld) {
				fail(w.one)
				w.two.lead("b")
				w.air(31, w.two)
				w.all("bbbbbbbb", most)
				want(w.T, "stitched", counted(w.e, "weir_edge_stitched_total"), 0)
				want(w.T, "restarted", counted(w.e, "weir_edge_playlists_total", "restarted"), 0)
			})
		})
	}
	f("killed", 500*time.Millisecond, func(o *twin) { o.change(func() { o.down = true }); o.breakOff() })
	f("silent", 700*time.Millisecond, func(o *twin) { o.change(func() { o.mute = true }) })
	f("catching up", 500*time.Millisecond, func(o *twin) { o.change(func() { o.refuse = true }); o.breakOff() })
	f("without an encoder", 1600*time.Millisecond, func(*twin) {})
}

// The second origin has failed and come back, and nothing has needed it since. It is ready when the first falls silent.
// Requests for films, which ask only the first origin, do not use up its trial.
func TestAnOriginThatIsNotPreferredLeavesItsBackoff(t *testing.T) {
	tier.LongIfRaced(t)
	withPair(t, 2, func(w *pairWorld) {
		for i := range 1200 {
			time.AfterFunc(time.Duration(i)*11*time.Millisecond, func() { get(t, w.e, fmt.Sprintf("/vod/film/%d.ts", i)) })
		}
		for _, o := range []*twin{w.one, w.two} {
			o.change(func() { o.down = true })
			o.breakOff()
			w.air(2, w.one, w.two)
			o.change(func() { o.down = false })
			wait(130 * time.Millisecond) // so that the backoff ends between two parts
			w.air(1, w.one, w.two)
		}
		w.air(21, w.one, w.two)
		want(w.T, "healthy origins", counted(w.e, "weir_edge_origins_up"), 2)
		w.one.change(func() { w.one.mute = true })
		w.air(20, w.two)
		w.all("aaaaaaaa", 700*time.Millisecond)
	})
}

// With only films asked for, the second origin has had no trial since it failed. It does not count as healthy, but is
// asked when the first one refuses.
func TestAnUntriedOriginIsAskedWhenTheFirstRefuses(t *testing.T) {
	withPair(t, 0, func(w *pairWorld) {
		n := 0
		film := func(refused bool) int {
			w.one.change(func() { w.one.refuse = refused })
			n++
			return get(t, w.e, fmt.Sprintf("/vod/film/%d.ts", n)).Status
		}
		served := film(false)
		w.two.change(func() { w.two.mute = true })
		want(t, "with both failing", film(true), 503)
		w.two.change(func() { w.two.mute = false })
		for range 20 {
			wait(300 * time.Millisecond)
			film(false)
		}
		want(t, "healthy origins", counted(w.e, "weir_edge_origins_up"), 1)
		film(false)
		want(t, "with the first refusing", film(true), served)
	})
}

// A follower that is cut off from its leader responds, but has nothing new: the leader's parts come
// within a low-latency player's buffer.
func TestAnOriginThatStallsIsLeft(t *testing.T) {
	withPair(t, 2, func(w *pairWorld) {
		w.air(11, w.two)
		w.all("aaaaaaaa", 900*time.Millisecond)
		want(w.T, "hedges won", counted(w.e, "weir_edge_hedges_total", "won"), 2)
	})
}

// Viewers who only reload now and then leave such an origin too.
func TestAnOriginThatStallsIsLeftWithoutBlockingRequests(t *testing.T) {
	withPair(t, 0, func(w *pairWorld) {
		var g got
		for range 7 {
			g = get(w.T, w.e, "/live/c/r0/index.m3u8")
			w.air(2, w.two)
		}
		if !strings.Contains(g.text, "a-103.m4s") {
			w.Errorf("the playlist stands still:\n%s", g.text)
		}
	})
}

// An origin falls silent in the middle of a segment: the rest comes from the other one, long before
// fetch.stall_timeout.
func TestABodyFromASilentOriginIsResumed(t *testing.T) {
	withPair(t, 1, func(w *pairWorld) {
		w.one.change(func() { w.one.halts = true })
		l := parks(w.T, w.e, "/live/c/r0/a-100.m4s")
		w.one.change(func() { w.one.mute = true })
		w.air(2, w.two)
		want(w.T, "the segment", l.got(200).text, "bytes")
	})
}

// The edge returns to the preferred origin when that lists the same, and not while it lists something else.
func TestAChannelStaysWithOnePast(t *testing.T) {
	tier.LongIfRaced(t)
	withPair(t, 2, func(w *pairWorld) {
		w.one.change(func() { w.one.mute = true })
		w.two.lead("b")
		w.air(7, w.one, w.two)
		w.one.change(func() { w.one.mute = false })
		w.air(40, w.one, w.two)
		w.all("bbbbbbbb", 700*time.Millisecond)
		want(w.T, "stitched", counted(w.e, "weir_edge_stitched_total"), 0)

		w.one.change(func() { w.one.epochs, w.one.name = w.two.epochs, "b" }) // the split heals
		w.air(8, w.one, w.two)
		w.two.count("")
		w.air(8, w.one, w.two)
		want(w.T, "requests to the second origin", w.two.count(""), 0)
		w.all("bbbbbbbb", 700*time.Millisecond)
	})
}

// The follower has not heard of the new leader's epoch yet, and the edge asks it: that is an origin that
// lags, however long it does so, and no restart of the numbers.
func TestAnEarlierEpochIsNoRestart(t *testing.T) {
	withPair(t, 0, func(w *pairWorld) {
		const list = "/live/c/r0/index.m3u8"
		w.one.lead("b")
		w.air(4, w.one)
		newest := get(w.T, w.e, list).text
		w.one.change(func() { w.one.down = true })
		for range 5 {
			wait(1100 * time.Millisecond)
			says(w.T, w.e, list, 200, newest)
		}
	})
}

// An origin of a split is slow for a moment: the other's answer to a hedged request is not shown.
func TestAHedgeDoesNotChangeThePast(t *testing.T) {
	withPair(t, 1, func(w *pairWorld) {
		w.two.lead("b")
		w.air(8, w.one, w.two)
		w.air(3, w.two)
		w.one.air()
		w.one.air()
		w.one.air()
		w.air(8, w.one, w.two)
		w.all("aaaaaaaa", 1500*time.Millisecond)
		want(w.T, "stitched", counted(w.e, "weir_edge_stitched_total"), 0)
	})
}

// The edge loses the origin whose past it has shown. It keeps that past, and goes on with the other's.
func TestTheOtherOriginOfASplitFollows(t *testing.T) {
	tier.LongIfRaced(t)
	f := func(late time.Duration, result, sketch string, most time.Duration) {
		t.Run(result, func(t *testing.T) {
			withPair(t, 2, func(w *pairWorld) {
				w.two.lead("b")
				w.air(3, w.one, w.two)
				w.two.change(func() { w.two.late = late })
				w.air(5, w.one, w.two)
				w.one.change(func() { w.one.down = true })
				w.one.breakOff()
				w.air(11, w.two)
				w.all(sketch, most)
				want(w.T, result, counted(w.e, "weir_edge_stitched_total", result), 2)

				// Each coding has its own entity tag, and what the edge lists is found at either origin.
				const list = "/live/c/r0/index.m3u8"
				plain, gzipped := get(w.T, w.e, list), gunzipped(w.T, w.e, list)
				says(w.T, w.e, list, 304, "", "If-None-Match", plain.Get("ETag"))
				if gzipped.Get("ETag") == plain.Get("ETag") || gzipped.text != plain.text {
					w.Errorf("the codings differ, or have one tag: %s", plain.Get("ETag"))
				}
				w.one.change(func() { w.one.down = false })
				says(w.T, w.e, "/live/c/r0/a-102.m4s", 200, "bytes")

				w.air(40, w.one, w.two)
				w.all("bbbbbbbb", most)
				want(w.T, "refusals", counted(w.e, "weir_edge_playlists_total", "behind"), 0)
				want(w.T, "publishing", get(w.T, w.e, list).Get(request.PublishingField), map[bool]string{true: "b", false: "b.n1.s1"}[late == 0])
			})
		})
	}
	f(0, "continued", "aaaaabbb", 500*time.Millisecond)
	f(40*time.Millisecond, "discontinuity", "aaaa_|bbb", 500*time.Millisecond)
}
