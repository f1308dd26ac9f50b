package membership

import (
	"context"
	"math"
	"sync"
	"time"

	"weir/internal/base/loop"
)

// greetEvery lets two greetings get lost before a machine is missing.
const greetEvery = 8 * time.Second

// greet lets all origins hear an edge or an encoder, until ctx is done. Its inquiries go to only one of them, and its
// reports only to those that its config names.
func (fo *follower) greet(ctx context.Context) {
	var c *client
	for range loop.OnBeat(ctx, greetEvery) {
		s := fo.store.state.Load()
		if s == nil || !fo.inquiries.informed.Load() { // else its inquiries try all origins
			continue
		}
		c, _ = clientFor(s, c) // follow reports that error
		if c != nil {
			greetOrigins(ctx, s, c)
		}
	}
	if c != nil {
		c.close()
	}
}

// greetOrigins sends each origin an inquiry that tells nothing and asks for nothing, so that none changes a record.
func greetOrigins(ctx context.Context, s *state, c *client) {
	origins := s.otherOrigins()
	if len(origins) < 2 || s.hasLeft() || s.isAutoscaled() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, greetEvery)
	defer cancel()
	var calls sync.WaitGroup
	for _, o := range origins {
		calls.Go(func() {
			_ = c.callOne(ctx, o.at(o.Ports.Join), followPath, inquiry{Shared: math.MaxInt64}, new(news)) // that origin warns
		})
	}
	calls.Wait()
}
