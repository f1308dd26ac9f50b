package edge

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/transport/web"
)

// A pair is an origin of two renditions, /a/index.m3u8 and /b/index.m3u8, that report each
// other.
type pair struct {
	mu    sync.Mutex
	last  map[string]int // the last segment of each
	says  map[string]int // the last segment that the other one reports, where that differs
	asked map[string]int
}

func newPair(last int) *pair {
	return &pair{last: map[string]int{"a": last, "b": last}, says: map[string]int{}, asked: map[string]int{}}
}

func (p *pair) publish(names ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range names {
		p.last[n]++
	}
}

func (p *pair) count(name string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.asked[name]
	p.asked[name] = 0
	return n
}

func (p *pair) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	name, other := "a", "b"
	if strings.HasPrefix(req.Path, "/b/") {
		name, other = other, name
	}
	p.mu.Lock()
	p.asked[name]++
	last, reported := p.last[name], max(p.last[other], p.says[other])
	p.mu.Unlock()
	if req.Query == fmt.Sprintf("_HLS_msn=%d", last+1) { // which never comes
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(6 * time.Second):
			return web.NewResponse(503, web.String("no_new_segment\n"), "Cache-Control", "no-store"), nil
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES\n#EXT-X-MEDIA-SEQUENCE:%d\n", last-4)
	for n := last - 4; n <= last; n++ {
		fmt.Fprintf(&b, "#EXTINF:2,\nseg%d.ts\n", n)
	}
	fmt.Fprintf(&b, "#EXT-X-RENDITION-REPORT:URI=\"../%s/index.m3u8\",LAST-MSN=%d\n", other, reported)
	return web.Select(req, web.NewResponse(200, web.String(b.String()), "Content-Type", "application/vnd.apple.mpegurl", "Cache-Control", "max-age=1",
		"ETag", fmt.Sprintf(`"%s.%d.%d"`, name, last, reported), live.PublishingField, "p")), nil
}

// A player that goes from one rendition to another finds the segments there that it saw listed,
// whatever was kept of the other one here or at its owner.
func TestNoRenditionIsShownOlderThanAnotherReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(14)
		edges, rings := towerCluster(t, 3, p, Options{})
		for _, r := range rings {
			r.owner = func(key string) string {
				if strings.HasPrefix(key, "/a/") {
					return "e1"
				}
				return "e2"
			}
		}
		for _, e := range edges[:2] {
			says(t, e, "/b/index.m3u8", 200, "")
		}
		wait(100 * time.Millisecond)
		p.publish("a", "b")
		p.count("b")
		for i, e := range []*Edge{edges[2], edges[0], edges[1]} { // one has seen none, one has b, one owns it
			for _, name := range []string{"a", "b", "b"} {
				g := says(t, e, "/"+name+"/index.m3u8", 200, "")
				if !strings.Contains(g.text, "seg15.ts") {
					t.Errorf("edge %d shows %s without what the other one reports", i, name)
				}
				want(t, "to be kept for, in "+name, g.Get("Cache-Control"), "max-age=1")
			}
		}
		want(t, "asked for b", p.count("b"), 1)
	})
}

// What is reported and never comes takes no playlist from anybody, and is waited for once.
func TestWhatIsReportedInVainStopsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(14)
		p.says["b"] = 15
		edges, _ := towerCluster(t, 3, p, Options{})
		for i, e := range edges {
			says(t, e, "/a/index.m3u8", 200, "")
			for j, most := range []time.Duration{time.Second, 0, 0} {
				begin := time.Now()
				if g := says(t, e, "/b/index.m3u8", 200, ""); !strings.Contains(g.text, "seg14.ts") {
					t.Errorf("e%d: %q", i+1, g.text)
				}
				if took := time.Since(begin); took > most {
					t.Errorf("e%d, time %d: it took %v", i+1, j+1, took)
				}
			}
		}
		if n := p.count("b"); n > 3 {
			t.Errorf("asked for b %d times", n)
		}
	})
}

// An edge that asks the origin itself keeps playlists beyond their lifetime while it asks for
// the next, and shows none of them that is behind another rendition either.
func TestALoneEdgeShowsNoRenditionOlderThanReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(14)
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			resp, err := p.Serve(ctx, req)
			if err == nil {
				resp.Header.Set("Cache-Control", "max-age=1, stale-while-revalidate=5, stale-if-error=60")
			}
			return resp, err
		}))
		says(t, e, "/b/index.m3u8", 200, "")
		wait(1500 * time.Millisecond)
		p.publish("a", "b")
		for _, name := range []string{"a", "b"} {
			if g := says(t, e, "/"+name+"/index.m3u8", 200, ""); !strings.Contains(g.text, "seg15.ts") {
				t.Errorf("%s without the newest segment:\n%s", name, g.text)
			}
		}
		wait(10 * time.Second)
	})
}

// What is reported while the origin falls silent costs a viewer a second at most: what is kept
// is still good.
func TestAReportIsWaitedForASecondAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(14)
		var away atomic.Bool
		edges, _ := towerCluster(t, 2, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if away.Load() {
				return silent(ctx, req)
			}
			return p.Serve(ctx, req)
		}), Options{})
		for _, e := range edges {
			says(t, e, "/b/index.m3u8", 200, "")
		}
		p.says["b"] = 15
		for _, e := range edges {
			says(t, e, "/a/index.m3u8", 200, "")
		}
		away.Store(true)
		var all sync.WaitGroup
		for i, e := range edges {
			all.Go(func() {
				begin := time.Now()
				says(t, e, "/b/index.m3u8", 200, "")
				if took := time.Since(begin); took > time.Second {
					t.Errorf("e%d: it took %v", i+1, took)
				}
			})
		}
		all.Wait()
		wait(time.Minute)
	})
}

// Who waits in vain for what is reported is not given less than others got meanwhile.
func TestWhoCatchesUpSeesWhatOthersSaw(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(14)
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{}, p)
		says(t, e, "/b/index.m3u8", 200, "")
		p.publish("b")
		p.says["b"] = 16
		says(t, e, "/a/index.m3u8", 200, "")
		first := make(chan got, 1)
		go func() { first <- get(t, e, "/b/index.m3u8") }()
		wait(500 * time.Millisecond)
		if g := says(t, e, "/b/index.m3u8?_HLS_msn=15", 200, ""); !strings.Contains(g.text, "seg15.ts") {
			t.Fatal(g.text)
		}
		if g := <-first; !strings.Contains(g.text, "seg15.ts") {
			t.Errorf("the viewer is shown less:\n%s", g.text)
		}
		wait(10 * time.Second)
	})
}
