package edge

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/transport/web"
)

// The first origin dies; the second has numbers of its own, a little lower. Viewers
// who wait at the first are not told that they have asked nonsense, and nobody who
// follows the second is shown the first's versions, which have the same numbers.
func TestViewersGoOverToAnOriginWithItsOwnNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := newTower(100, 0), newTower(96, 0)
		two.name = "e2"
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, one, two)
		for i := range perSegment { // these versions are kept for 12 s
			l := parks(t, e, up(100, i))
			wait(500 * time.Millisecond)
			one.air()
			two.air()
			l.got(200)
		}
		l, plain := parks(t, e, up(101, 0)), parks(t, e, "/v/index.m3u8?_HLS_msn=101")
		one.change(func() { one.down = true })
		one.breakOff()
		if g := l.got(503); g.Get("Retry-After") != "1" {
			t.Errorf("%v", g.Header)
		}
		plain.got(503)
		says(t, e, up(104, 0), 400, "") // which is nonsense whoever is asked
		for range 6 {                   // two target durations
			get(t, e, "/v/index.m3u8")
			wait(500 * time.Millisecond)
			two.air()
		}
		g := get(t, e, "/v/index.m3u8")
		if g.Get(live.PublishingField) != "e2" {
			t.Fatalf("still %q", g.Get(live.PublishingField))
		}
		for g.Status == 200 && two.next < 101 {
			at := up(two.next, two.parts)
			l := parks(t, e, at)
			wait(500 * time.Millisecond)
			two.air()
			g = l.got(200)
			if g.Get(live.PublishingField) != "e2" {
				t.Errorf("%s: of %s", at, g.Get(live.PublishingField))
			}
		}
	})
}

// A version is never told to have what it has not, whoever is faster.
func TestNewestUnderRace(t *testing.T) {
	e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{}, &raceTower{})
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			seen := 0
			for n := range 400 {
				ask := max(1, seen+1-n%3*i)
				target := fmt.Sprintf("/v/%d/index.m3u8?_HLS_msn=%d", n%3, ask)
				if i%2 == 0 {
					target += "&_HLS_skip=YES"
				}
				g := get(t, e, target)
				var got, of int
				if _, err := fmt.Sscanf(g.Get("X-Last"), "%d %d", &of, &got); err != nil || g.Status != 200 || of != n%3 || got < ask {
					t.Errorf("asked for %s, got %d %v: %v", target, g.Status, g.Get("X-Last"), err)
					return
				}
				seen = max(seen, got%50)
			}
		})
	}
	all.Wait()
}

// raceTower has whatever segment it is asked for, and at times one more.
type raceTower struct {
	mu   sync.Mutex
	last [3]int
	n    int
}

func (w *raceTower) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	var of, msn int
	_, _ = fmt.Sscanf(req.Path, "/v/%d/", &of)
	_, _ = fmt.Sscanf(req.Query, "_HLS_msn=%d", &msn)
	w.mu.Lock()
	w.n++
	w.last[of] = max(w.last[of]+w.n%2, msn)
	last := w.last[of]
	w.mu.Unlock()
	first, skip := max(0, last-5), ""
	if strings.Contains(req.Query, "skip") && last > 5 {
		skip = "#EXT-X-SKIP:SKIPPED-SEGMENTS=3\n"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,CAN-SKIP-UNTIL=12\n%s", first, skip)
	for n := first + len(skip)/len("#EXT-X-SKIP:SKIPPED-SEGMENTS=3\n")*3; n <= last; n++ {
		fmt.Fprintf(&b, "#EXTINF:2,\ns%d.ts\n", n)
	}
	return web.NewResponse(200, web.String(b.String()), "Content-Type", "application/vnd.apple.mpegurl", "Cache-Control", "max-age=12",
		"ETag", fmt.Sprintf(`"%d.%d.%d"`, of, last, len(skip)), "X-Last", fmt.Sprint(of, last), live.PublishingField, "e1"), nil
}

// A token in the query reaches parts and hints too, also in what is answered from a
// newer version, which nobody else may keep.
func TestATokenInTheQueryReachesPartsAndHints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		w := newTower(20, 2)
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, w)
		tok := sign(time.Hour, "/v/")
		says(t, e, up(20, 1)+"&token="+sign(-time.Hour, "/v/"), 403, "")
		get(t, e, up(20, 1)+"&token="+tok)
		w.count("")
		for _, target := range []string{up(20, 1), up(19, 0), up(20, 0)} {
			g := get(t, e, target+"&token="+tok)
			want(t, target, strings.Count(g.text, "?token="+tok), strings.Count(g.text, ".m4s"))
			want(t, target, g.Get("Cache-Control"), "private, no-store")
			if !strings.Contains(g.text, `s20.p2.m4s?token=`) {
				t.Errorf("%s: %d %q", target, g.Status, g.text)
			}
		}
		want(t, "asked", w.count(""), 0)
	})
}
