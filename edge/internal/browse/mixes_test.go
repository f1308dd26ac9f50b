package browse

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
)

// When all viewers return to Home in one second, each mix of packages costs one response, and none evicts another.
func TestTheResponsesOfAllMixesStayInTheCache(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		r, targets := largeRig(t, 50), []string{"home", "channels", "grid"}
		before := r.server.responses.Usage().Values
		for range 2 {
			for mix := range 256 {
				for _, target := range targets {
					r.get(fmt.Sprint("mix", mix), target, "Accept-Encoding", "gzip")
				}
			}
			if n := r.server.responses.Usage().Values - before; n != 256*len(targets) {
				t.Fatalf("%d responses are kept, want %d", n, 256*len(targets))
			}
		}
	})
}

// At a busy edge Home does not wait while a large EPG is read again.
func TestOnlyAnIdleEdgeWaitsForALargeEPG(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loads := 0
		r := &refresher[guide]{every: 5 * time.Second, isSlow: guide.isLarge, load: func(context.Context, guide) (guide, error) {
			time.Sleep(time.Second)
			return guide{programmes: largeGuide}, nil
		}}
		f := func(after, want time.Duration) {
			t.Helper()
			time.Sleep(after)
			began := time.Now()
			_, version := r.get(t.Context())
			if waited := time.Since(began); waited != want || version != loads {
				t.Errorf("after %v a viewer waits for %v, and gets version %d", after, waited, version)
			}
			loads++
		}
		f(0, patience)
		f(30*time.Second, 0)
		f(time.Hour, patience)
		time.Sleep(time.Second)
	})
}
