package subscribers

import (
	"time"

	"weir/internal/protocol/subscriber"
)

// Holder returns the account of a subscriber's or a child's link, or nil. It counts no guess, so its result must not
// reach the viewer.
func (c *Copy) Holder(link string, now time.Time) *Account {
	if code, ok := subscriber.ParseCode(link); ok {
		return c.account(code)
	}
	return c.childAccount(link, now)
}

// Named returns the account with a name, or nil. It checks no password, so its result must not reach a viewer.
func (c *Copy) Named(name string) *Account {
	c.mu.RLock()
	r := c.table.named(name)
	if r == nil {
		c.mu.RUnlock()
		return nil
	}
	code := r.code()
	c.mu.RUnlock()
	return c.account(code)
}

// IDOf returns the ID of the subscriber with a name, if there is one. Neither its result nor its duration must reach a viewer.
func (c *Copy) IDOf(name string) (_ subscriber.ID, exists bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	r := c.table.named(name)
	if r == nil {
		return "", false
	}
	var s subscriber.Subscriber
	c.table.unpack(r, &s)
	return s.ID(), true
}
