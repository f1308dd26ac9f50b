package cluster

import (
	"context"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
)

const (
	rampSteps     = 10          // of a ramp, with a tenth of the weight each
	rampPause     = time.Second // at least, between two steps: each is gossiped to all members
	readyLook     = 250 * time.Millisecond
	retryAnnounce = 100 * time.Millisecond // if another announcement is being sent
	allWithheld   = 100                    // percent of the weight of a node that owns no keys
)

// A ramp raises or lowers this node's share of keys step by step. Each step is gossiped, so that
// all members agree about owners, and moves a tenth of the keys.
type ramp struct {
	mu       sync.Mutex // guards all below
	from, to int        // percent of the weight that do not count
	began    time.Time
	over     time.Duration
}

// start begins a ramp that ends at to, within over.
func (r *ramp) start(from, to int, over time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.from, r.to, r.began, r.over = from, to, time.Now(), over
}

// at returns the percentage at a moment, and the time until the next step; 0: there is none.
func (r *ramp) at(now time.Time) (lacks int, next time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	pause := max(rampPause, r.over/rampSteps)
	steps := int(r.over / pause)
	done := steps
	if since := now.Sub(r.began); since < r.over {
		done = int(since / pause)
	}
	if done >= steps {
		return r.to, 0
	}
	return r.from + (r.to-r.from)*done/steps, r.began.Add(time.Duration(done+1) * pause).Sub(now)
}

// rise raises this node's share of keys to its full weight, within Options.Ramp. Run does so by
// itself, once the node is ready.
func (c *Cluster) rise() { c.startRamp(0, c.opts.Ramp) }

// Wane lowers this node's share of keys to nothing within over, or Options.Ramp if that is shorter,
// so that the next owners can fetch objects from it step by step. A node that is about to leave
// should do so while it still serves, and then drain.
func (c *Cluster) Wane(over time.Duration) { c.startRamp(allWithheld, min(over, c.opts.Ramp)) }

// startRamp begins a ramp. Run takes the steps.
func (c *Cluster) startRamp(to int, over time.Duration) {
	if over < 2*rampPause && to == allWithheld {
		return // too short for a single step: Drain does it all
	}
	c.ramp.start(int(c.lacks.Load()), to, over)
	c.announceSoon()
}

// announceSoon makes Run announce this node's state if it has changed.
func (c *Cluster) announceSoon() {
	loop.Wake(c.announceDue)
}

// runRamp takes the steps of the ramp until ctx is done.
func (c *Cluster) runRamp(ctx context.Context) {
	if c.lacks.Load() > 0 {
		for c.opts.Ready != nil && !c.opts.Ready() && !c.Draining() { // Undrain starts the ramp anew
			if !backoff.Sleep(ctx, readyLook) {
				return
			}
		}
		c.rise()
	}
	var next time.Duration
	var address *Address
	var autoscaled bool
	given := c.given.Load()
	said, used := true, int32(-1) // the state that gossip started with may be outdated
	for {
		pause := next
		if !said {
			pause = retryAnnounce
		}
		var step <-chan time.Time
		if pause > 0 {
			step = time.After(pause)
		}
		select {
		case <-step:
		case <-c.announceDue:
		case <-ctx.Done():
			return
		}
		var lacks int
		lacks, next = c.ramp.at(time.Now())
		if now := int(c.lacks.Load()); next > 0 && c.strained() && max(lacks-now, now-lacks) < strainedStep {
			lacks = now
		}
		was, wasAt, wasGiven := used, address, given
		used, address, given = c.used.Load(), c.address.Load(), c.given.Load()
		wasAutoscaled := autoscaled
		autoscaled = c.autoscaled.Load()
		lacked := c.lacks.Swap(int32(lacks))
		if lacked != int32(lacks) || used != was || address != wasAt || given != wasGiven || autoscaled != wasAutoscaled || !said {
			said = c.tryAnnounce()
		}
	}
}

// tryAnnounce gossips this node's state without waiting for the others. It returns false if another
// announcement is being sent, which may not include the latest state.
func (c *Cluster) tryAnnounce() bool {
	if !c.life.TryLock() {
		return false
	}
	defer c.life.Unlock()
	if !c.left {
		// The timeout is no error: the message is on its way.
		_ = c.ml.UpdateNode(time.Nanosecond)
	}
	return true
}
