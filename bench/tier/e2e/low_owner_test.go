package e2e

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
)

// withoutOwner bounds how long a viewer may wait for the next part when the edge that was asked
// for it dies: an owner is asked twice a second whether it lives, and a part takes a third.
const withoutOwner = 2500 * time.Millisecond

// Viewers who wait at one edge for what another edge was asked for wait on, and get it, when
// that one is killed.
func TestWhoWaitsOutlivesTheOwner(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	tier.Need(t, "ffmpeg")
	h := build(t, 3)
	h.encodeLow(t, "live", "0.333")
	h.settled(t, 0, "live", 3)
	text, err := h.get(h.url(0, "live"))
	if err != nil {
		t.Fatal(err)
	}
	uris, err := renditions(text)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var viewers sync.WaitGroup
	defer func() { cancel(); viewers.Wait() }()
	var all []*follower
	for _, uri := range uris {
		f := newFollower(strings.TrimSuffix(h.url(0, "live"), "index.m3u8") + uri)
		all = append(all, f)
		viewers.Go(func() {
			f.follow(ctx, math.MaxInt)
			if f.err != nil {
				t.Errorf("%s: %v", uri, maskedText(f.err.Error()))
			}
		})
	}
	allGet := func(parts int64) {
		t.Helper()
		var wanted []int64
		for _, f := range all {
			wanted = append(wanted, f.count.Load()+parts)
		}
		h.eventually(15*time.Second, "all viewers get more parts", func() error {
			for i, f := range all {
				if n := f.count.Load(); n < wanted[i] && !t.Failed() {
					return fmt.Errorf("%s: %d of %d", uris[i], n, wanted[i])
				}
			}
			return nil
		})
	}
	allGet(9)
	for _, name := range []string{"e2", "e3"} {
		h.nodes[name].kill()
		allGet(15)
	}
	cancel()
	viewers.Wait()
	for i, f := range all {
		tier.AtMost(t, uris[i]+": longest wait for a playlist or part", max(longest(f.lists), longest(f.parts)), withoutOwner)
	}
}

// longest is the longest time between two of those moments.
func longest(moments map[string]time.Time) (gap time.Duration) {
	var at []time.Time
	for _, m := range moments {
		at = append(at, m)
	}
	slices.SortFunc(at, time.Time.Compare)
	for i := 1; i < len(at); i++ {
		gap = max(gap, at[i].Sub(at[i-1]))
	}
	return gap
}
