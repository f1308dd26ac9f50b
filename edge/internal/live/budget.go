package live

import (
	"sync"
	"time"
)

// prefetchBudget bounds prefetching by how much of it turned out to be unwanted.
type prefetchBudget struct {
	requested *requestTimes
	metrics   *metrics

	mu              sync.Mutex   // guards the fields below
	pending         []prefetched // not requested yet, in the order they were fetched
	outstanding     int64        // bytes of pending
	late            int64        // of these, bytes that should have been requested by now
	settled         time.Time    // when settle ran last
	total           Stats
	media, unwanted int64 // recent bytes of media, and of these the unwanted ones
	lastSize        int64 // bytes of the object that was prefetched last
}

// prefetched is an object that was fetched before any viewer requested it.
type prefetched struct {
	key   string
	size  int64
	since time.Time
	until time.Time // after that it counts as unwanted
}

// exceeded reports whether too many prefetched bytes were unwanted lately, or may turn out to be.
// Once some were, an unsure prefetch needs room in the budget for itself and for the one before it.
// Limit is the capacity of the cache in bytes.
func (c *prefetchBudget) exceeded(unsure bool, now time.Time, limit int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.settled) >= settleEvery {
		c.settle(now)
	}
	vain := c.unwanted + c.late
	if unsure && c.unwanted > 0 {
		vain += 2 * c.lastSize
	}
	return vain*maxUnwanted > c.media || c.outstanding*maxOutstanding > limit || len(c.pending) > maxFetched
}

// settle finds out which pending objects viewers have requested since. The caller holds c.mu.
func (c *prefetchBudget) settle(now time.Time) {
	kept := c.pending[:0]
	c.settled, c.late = now, 0
	for _, o := range c.pending {
		switch {
		case c.requested.since(o.key, o.since):
			c.total.WantedBytes += o.size
			c.metrics.prefetchBytes.WithLabelValues("wanted").Add(float64(o.size))
		case !now.Before(o.until):
			c.total.UnwantedBytes += o.size
			c.total.UnwantedSegs++
			c.unwanted += o.size
			c.metrics.prefetchBytes.WithLabelValues("unwanted").Add(float64(o.size))
		default:
			if now.Sub(o.since) >= o.until.Sub(o.since)/5 { // players request a new segment within a target duration
				c.late += o.size
			}
			kept = append(kept, o)
			continue
		}
		c.outstanding -= o.size
	}
	clear(c.pending[len(kept):])
	c.pending = kept
}

// settleEvery is how often settle runs: there may be thousands of pending objects.
const settleEvery = 500 * time.Millisecond

// add records a prefetched object.
func (c *prefetchBudget) add(o prefetched) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = append(c.pending, o)
	c.outstanding += o.size
	c.lastSize = o.size
	c.total.PrefetchBytes += o.size
	c.total.PrefetchedSegs++
}

// addMedia records bytes of media that upstream sent, prefetched or not.
func (c *prefetchBudget) addMedia(size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total.MediaBytes += size
	c.media += size
	if c.media > 1<<30 { // older bytes count less
		c.media /= 2
		c.unwanted /= 2
	}
}

func (c *prefetchBudget) stats(now time.Time) Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settle(now)
	return c.total
}
