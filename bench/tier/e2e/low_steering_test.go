package e2e

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/tier"
)

// With low latency a player has less than a second in store, and here audio that has renditions
// of its own. It is sent from edge to edge all the same and plays on: now and then it stands for
// a moment (docs/steering.md), and never for so long that it falls far behind.
func TestPlayersMoveInLowLatency(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	tier.Need(t, "ffmpeg")
	h := steeredEdges(t, 3, "2s")
	h.encodeLow(t, "steer", "0.333333")
	h.settled(t, 0, "steer", 6)
	b := open(t, h.lowPage(t, "steer", h.edges[0]))
	from := func() int { // the edge that the page plays from
		t.Helper()
		at, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`new URL(window.weir.hls.latestLevelDetails.url).origin`))
		if err != nil {
			t.Fatal(err)
		}
		return slices.Index(h.edges, at)
	}
	b.firstFrame(20 * time.Second)
	b.advance(lasting(2*time.Second, 8*time.Second), 40*time.Second)
	for move := range 2 {
		i, before := from(), b.playback()
		name := fmt.Sprintf("e%d", i+1)
		h.weir("cluster", "drain", "--admin", h.admin[name], "--admin-token", filepath.Join(h.dir, "admin.token"))
		began := time.Now()
		h.eventually(15*time.Second, "the player leaves "+name, func() error {
			if from() == i {
				return errors.New("it plays from there")
			}
			return nil
		})
		left := time.Since(began).Round(100 * time.Millisecond)
		p := b.advance(lasting(4*time.Second, 6*time.Second), 20*time.Second)
		t.Logf("%s was left after %v, with %d stalls", name, left, p.Stalls-before.Stalls)
		tier.AtMost(t, fmt.Sprintf("latency after move %d, s", move+1), b.freshAgain(), 3)
		if p.Recoveries > before.Recoveries {
			t.Errorf("%s was left, and then: %d recoveries, errors %q", name, p.Recoveries, p.Errors)
		}
		h.weir("cluster", "undrain", "--admin", h.admin[name], "--admin-token", filepath.Join(h.dir, "admin.token"))
	}
}
