package edge

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cdn"
)

// A crowdAtRig is viewers of 5 Mbit/s, of whom the uplink carries twenty.
type crowdAtRig struct {
	*offloadRig
	viewers []*hlsViewer
	onEdge  int // of those, at their last segment
	endless int // further viewers, whom only the edge can serve
	refused int
	peak    int // the most that the edge has carried in the last run
}

func (c *crowdAtRig) arrive(n int, list string) {
	for range n {
		v := c.tune(c.ann+"/live/news/"+list, len(c.viewers)+c.refused, fromPage...)
		if v == nil { // refused, or without hd
			c.refused++
			continue
		}
		c.viewers = append(c.viewers, v)
	}
}

// run lets them watch. each is called four times a second.
func (c *crowdAtRig) run(d time.Duration, each func()) {
	const tick = 250 * time.Millisecond
	c.peak = 0
	for i := range d / tick {
		if each != nil {
			each()
		}
		if i%8 == 0 {
			c.count()
		}
		c.sent.Add(int64(c.onEdge+c.endless) * 5_000_000 / 8 / 4)
		c.peak = max(c.peak, c.onEdge+c.endless)
		wait(tick)
	}
}

func (c *crowdAtRig) count() {
	c.onEdge = 0
	for _, v := range c.viewers {
		switch source := v.source(); source {
		case "edge":
			c.onEdge++
		case "a", "b", "x":
		default:
			c.t.Fatalf("a running viewer has got %s", source)
		}
	}
}

func newCrowdAtRig(t *testing.T, all ...cdn.Provider) *crowdAtRig {
	c := &crowdAtRig{offloadRig: newOffloadRig(t, Options{}, cdn.Options{})}
	c.use(all...)
	return c
}

// Five times the uplink plays at full quality, whether it comes at once or in a minute, and returns when the match is over.
func TestTheOverflowGoesToTheCDNAndReturns(t *testing.T) {
	for _, perTick := range []int{100, 1} {
		synctest.Test(t, func(t *testing.T) {
			c := newCrowdAtRig(t, provider("a", cdn.Overflow))
			c.run(time.Minute, func() { c.arrive(min(perTick, 100-len(c.viewers)-c.refused), "index.m3u8") })
			want(t, "refused or lowered", c.refused, 0)
			c.run(2*time.Minute, nil)
			if c.onEdge < 9 || c.peak > 15 {
				t.Errorf("the edge carries %d of 100 viewers, and has carried %d", c.onEdge, c.peak)
			}
			want(t, "quality", c.QualityWarnings(), "[]")

			c.viewers = c.viewers[90:]
			c.run(3*time.Minute, nil)
			want(t, "back on the edge", c.onEdge, 10)
			want(t, "a new viewer", c.tune(c.ann+newsIndex, 500).uri, "index.m3u8")
		})
	}
}

// The operator pays only for as many running viewers as have to leave.
func TestAnEdgeThatIsALittleTooFullMovesFewViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowdAtRig(t)
		c.arrive(14, "steady.m3u8")
		c.use(provider("a", cdn.Overflow))
		c.run(20*time.Second, nil)
		c.endless = 2
		c.run(20*time.Second, nil)
		if c.onEdge < 6 || c.onEdge > 12 {
			t.Errorf("%d of 14 viewers have stayed", c.onEdge)
		}
	})
}

func TestAnEdgeWithRoomKeepsItsViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowdAtRig(t, provider("a", cdn.Overflow))
		for range 12 {
			c.arrive(1, "index.m3u8")
			c.run(4*time.Second, nil)
		}
		want(t, "on the edge", c.onEdge, 12)
		before := c.a.requests
		c.run(5*time.Minute, nil)
		if n := c.a.requests - before; n > 12 {
			t.Errorf("an idle CDN has billed %d requests in five minutes", n)
		}
	})
}

// Running viewers of HLS leave the edge to those of endless MPEG-TS, which no CDN can carry.
func TestTheEdgeKeepsItsRoomForEndlessStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowdAtRig(t, provider("a", cdn.Overflow))
		c.arrive(12, "steady.m3u8")
		c.run(30*time.Second, nil)
		want(t, "at first", c.onEdge, 12)
		for c.endless < 14 {
			c.endless++
			c.run(2*time.Second, nil)
			if refused := fmt.Sprint(c.Overload().Refused); strings.Contains(refused, "joining") {
				t.Fatalf("with %d endless streams the edge refuses %s", c.endless, refused)
			}
		}
		c.run(time.Minute, nil)
		if c.onEdge > 1 {
			t.Errorf("%d viewers of HLS are on the edge", c.onEdge)
		}
		want(t, "quality", c.QualityWarnings(), "[]")

		c.endless = 19
		c.run(30*time.Second, nil)
		want(t, "quality is lowered at last", len(c.QualityWarnings()), 1)
		c.arrive(5, "index.m3u8")
		want(t, "viewers of HLS who are refused or lowered", c.refused, 0)
		says(t, c, c.ann+"/live/news/index.ts", http.StatusServiceUnavailable, "")
	})
}

func TestTheMonthlyLimitWarnsAndThenEndsTheOverflow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := provider("a", cdn.Overflow)
		p.MonthlyLimit = 1000
		c := newCrowdAtRig(t, p)
		spend := func(bytes int64) string {
			c.totals.Store(&map[string]cdn.Totals{"a": {Month: bytes}})
			c.run(12*time.Second, nil)
			return fmt.Sprint(c.cdns.Warnings())
		}
		c.arrive(17, "index.m3u8")
		want(t, "below the limit", spend(700), "[]")
		want(t, "near it", spend(850), "[CDN a: it has sent about 85 % of its monthly_limit]")
		if c.onEdge > 14 {
			t.Fatal("nobody is on the CDN")
		}
		if warning := spend(1000); !strings.Contains(warning, "takes no overflow") {
			t.Error(warning)
		}
		if v := c.tune(c.ann+newsIndex, 500); v != nil && v.uri != "index.m3u8" {
			t.Errorf("a new viewer gets %s", v.uri)
		}
		c.run(time.Minute, nil)
		want(t, "on the edge", c.onEdge, 17)
		want(t, "in the next month", spend(0), "[]")
		if c.onEdge == 17 {
			t.Error("the CDN has no viewers again")
		}
	})
}

// At 5 Mbit/s, fifteen viewers who start at once would fill three quarters of the uplink.
func TestStartingViewersCountByTheRealBitRate(t *testing.T) {
	f := func(first, measured string, isFull bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := newCrowdAtRig(t)
			c.measured.Store(&measured)
			c.use(provider("a", cdn.Overflow))
			for range 15 {
				resp, err := c.Serve(t.Context(), newRequest(http.MethodGet, c.ann+first))
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Close()
			}
			want(t, first+" at "+measured, c.cdns.IsOverflowing(time.Now()), isFull)
		})
	}
	f("/live/news/index.ts", "64000", false)
	f("/live/news/index.ts", "5000000", true)
	f("/live/nothing/index.m3u8", "", false)

	g := func(measured string, staying int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := newCrowdAtRig(t)
			c.measured.Store(&measured)
			c.use(provider("a", cdn.Overflow))
			c.arrive(20, "index.m3u8")
			c.count()
			want(t, "on the edge at "+measured, c.onEdge, staying)
		})
	}
	g("300000", 20) // a still picture
	g("", 13)       // as declared
	g("25000000", 2)
}
