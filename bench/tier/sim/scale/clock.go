package scale

import (
	"sync"
	"time"
)

// tick is the resolution of the models.
const tick = 10 * time.Millisecond

// A clock calls the models' functions at their times, all in one goroutine. A goroutine and a timer for each player
// would take most of the run's time.
type clock struct {
	now  time.Duration
	due  map[time.Duration]*[]func()
	free []*[]func() // lists that were called, for reuse

	mu     sync.Mutex // guards posted
	posted []func()
}

// after calls f after d, rounded to ticks, and at once if that is none.
func (c *clock) after(d time.Duration, f func()) {
	d = d.Round(tick)
	if d <= 0 {
		f()
		return
	}
	list := c.due[c.now+d]
	if list == nil {
		if n := len(c.free); n > 0 {
			list, c.free = c.free[n-1], c.free[:n-1]
		} else {
			list = new([]func())
		}
		if c.due == nil {
			c.due = map[time.Duration]*[]func(){}
		}
		c.due[c.now+d] = list
	}
	*list = append(*list, f)
}

// post calls f at the next tick. Any goroutine may post.
func (c *clock) post(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.posted = append(c.posted, f)
}

// step lets weir's goroutines run for a tick, and then calls what is due.
func (c *clock) step() {
	time.Sleep(tick)
	c.now += tick
	c.mu.Lock()
	posted := c.posted
	c.posted = nil
	c.mu.Unlock()
	for _, f := range posted {
		f()
	}
	if list := c.due[c.now]; list != nil {
		delete(c.due, c.now)
		for _, f := range *list {
			f()
		}
		clear(*list)
		*list = (*list)[:0]
		c.free = append(c.free, list)
	}
}
