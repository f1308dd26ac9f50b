package e2e

import (
	"context"
	"fmt"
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
	tier.Need(t, "ffmpeg")
	bestOfThree(t, func() []string { return outlivesTheOwner(t) })
}

// outlivesTheOwner is one run, and returns who waited for too long.
func outlivesTheOwner(t *testing.T) (missed []string) {
	h := build(t, 3)
	defer h.kill()
	defer h.encodeLow(t, "live", "0.333").kill()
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
	defer cancel()
	var viewers sync.WaitGroup
	var all []*follower
	for _, uri := range uris {
		f := newFollower(strings.TrimSuffix(h.url(0, "live"), "index.m3u8") + uri)
		all = append(all, f)
		viewers.Go(func() { f.follow(ctx, 1000) })
	}
	time.Sleep(3 * time.Second)
	for _, name := range []string{"e2", "e3"} {
		h.nodes[name].kill()
		time.Sleep(5 * time.Second)
	}
	cancel()
	viewers.Wait()
	for i, f := range all {
		if f.err != nil {
			t.Errorf("%s: %v", uris[i], maskedText(f.err.Error()))
		}
		gap, n := longest(f.lists)
		if parts, m := longest(f.parts); n < 30 || m < 30 || max(gap, parts) > withoutOwner {
			missed = append(missed, fmt.Sprintf("%s: %d playlists, %v between two of them at most; %d parts, %v", uris[i], n, gap, m, parts))
		} else {
			t.Logf("%s: at most %v between two playlists, %v between two parts", uris[i], gap.Round(time.Millisecond), parts.Round(time.Millisecond))
		}
	}
	return missed
}

// longest is the longest time between two of those moments.
func longest(moments map[string]time.Time) (gap time.Duration, n int) {
	var at []time.Time
	for _, m := range moments {
		at = append(at, m)
	}
	slices.SortFunc(at, time.Time.Compare)
	for i := 1; i < len(at); i++ {
		gap = max(gap, at[i].Sub(at[i-1]))
	}
	return gap, len(at)
}
