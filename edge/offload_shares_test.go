package edge

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cdn"
	"weir/edge/reach"
	"weir/edge/steering"
)

// Full edges must not swap their viewers, nor pass them all to the last one with room.
func TestWhatManyFullAutoscaledEdgesLoseGoesToTheCDN(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, strings.Fields("roomy b c d e f g h i j")...)
		r.use(provider("a", cdn.Overflow))
		r.fill()
		r.gossip(func(t *reach.Table) {
			for i := range t.Others[1:] {
				t.Others[i+1].Used = 100
			}
		})
		// Each loses 46 %, and the roomy one is the second choice of a ninth of those.
		if got := r.sources(400); got["a"] < 110 || got["a"] > 190 || got["roomy"] < 40 || got["roomy"] > 85 {
			t.Errorf("of 400 viewers: %v", got)
		}
	})
}

// Lasting edges fill evenly. If all gave their first move to a few autoscaled edges, viewers would stall there.
func TestFewAutoscaledEdgesGetOnlyAPartOfTheFirstMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x")
		r.use(provider("a", cdn.Overflow))
		r.gossip(func(t *reach.Table) {
			t.Self.Weight = 10
			t.Others = append(t.Others, reach.Target{Edge: steering.Edge{Name: "nine others", Weight: 90, Used: 80}})
		})
		r.run(time.Minute, nil) // an idle edge's room says nothing
		r.fill()
		if got := r.sources(400); got["x"] < 100 || got["x"] > 170 || got["x"]+got["a"] != 400 {
			t.Errorf("of the first 400 viewers: %v, want a third at x", got)
		}
		r.run(25*time.Second, nil)
		want(t, "viewers at x once it has shown room", r.sources(400)["x"], 400)
	})
}

// With a ceiling the edge would announce room, and keep viewers whom a CDN could send the best quality.
func TestAnAutoscaledEdgeStatesNoCeilingToTheViewersOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x")
		signed := r.fill(asMPV...).signedURL()
		r.edges["x"].shared.placement.Governor.Step(time.Now(), QualityPolicy{MaxHeight: 1}, 0, 0)
		for range 2 { // the first response would have the ladder read
			g := r.fetch(signed)
			want(t, "status", g.Status, http.StatusOK)
			want(t, "CMSD", g.Get("CMSD-Dynamic"), "")
			wait(time.Second)
		}
	})
}
