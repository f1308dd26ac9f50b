package admission

import (
	"slices"
	"time"
)

// Reserve is [Control.Release] for a channel that restarts with new settings. Its room and its seniority wait for
// [Control.Resume] under its name, for [IdleAfter] at most.
func (c *Control) Reserve(name string, t *Ticket, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.state.Load() == admitted && c.reserved[name] == nil {
		r := &Ticket{asked: now}
		c.succeed(t, r)
		c.reserved[name] = r
	}
	c.release(t)
}

// Resume gives a new ticket what was reserved under that name, if anything was.
func (c *Control) Resume(name string, t *Ticket, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.reserved[name]
	if r == nil {
		return
	}
	delete(c.reserved, name)
	if r.state.Load() == admitted {
		c.succeed(r, t)
		t.asked = now
		t.keepsUntil = now.Add(IdleAfter)
	}
	c.release(r)
}

// succeed puts an idle ticket in the place of an admitted one, which becomes idle. The caller holds c.mu, and releases
// the former.
func (c *Control) succeed(former, t *Ticket) {
	c.admitted[slices.Index(c.admitted, former)] = t
	former.state.Store(idle)
	t.state.Store(admitted)
	t.need.Store(former.need.Swap(0))
	t.since, t.newUntil, t.refusals = former.since, former.newUntil, former.refusals
	c.recharge(t)
}

// expireReserved releases the room of channels that have not come back. The caller holds c.mu.
func (c *Control) expireReserved(now time.Time) {
	for name, r := range c.reserved {
		if now.Sub(r.asked) > IdleAfter {
			delete(c.reserved, name)
			c.release(r)
		}
	}
}
