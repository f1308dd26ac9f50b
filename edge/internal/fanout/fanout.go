// Package fanout lets an edge reach all members of a cluster without sending a request to each.
//
// In a large cluster the members form about as many groups as each group has members. The edge sends
// its request to the first of each group, which relays it to the others. Relays keep no state, and
// the edge itself asks whichever member a relay has not reached. So a relay that fails
// costs time and requests but no answer (docs/internals/decisions/caching.md).
package fanout

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"
)

// Direct is the size up to which a cluster is small: an edge sends to each other member itself.
const Direct = 64

const (
	// RelayTime is how long a relay waits for the members of its group.
	RelayTime = 700 * time.Millisecond
	groupTime = time.Second // how long the sender waits for a relay
)

// Groups divides members into groups, in their order. Up to [Direct] members are a group each.
func Groups[T any](members []T) [][]T {
	size := 1
	if len(members) > Direct {
		size = int(math.Ceil(math.Sqrt(float64(len(members)))))
	}
	return slices.Collect(slices.Chunk(members, size))
}

// Each reaches all members concurrently, and waits for them. It calls relay for each group of
// several, with at most half of the time that ctx has left. Relay returns the members that it has not
// reached. Each calls direct for those, and for members that are a group by themselves.
func Each[T any](ctx context.Context, members []T, relay func(ctx context.Context, group []T) (left []T), direct func(T)) {
	limit := groupTime
	if end, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(end)/2)
	}
	var wg sync.WaitGroup
	for _, group := range Groups(members) {
		wg.Go(func() {
			if len(group) > 1 {
				ctx, cancel := context.WithTimeout(ctx, limit)
				defer cancel()
				group = relay(ctx, slices.Clone(group))
			}
			for _, m := range group {
				wg.Go(func() { direct(m) })
			}
		})
	}
	wg.Wait()
}
