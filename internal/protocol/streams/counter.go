package streams

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

const (
	silent     = Idle + 2*time.Second // how long after its last use a stream stops counting: the edge would have reported it
	sweepEvery = 30 * time.Second

	// maxStreams is how many streams of one customer are remembered, so that a link that spread all
	// over the world costs no more. Those beyond are ended.
	maxStreams = 2 * maxLimit
)

// A Counter counts the streams of the customers that one edge is responsible for. It is safe for
// concurrent use.
type Counter struct {
	most int

	mu        sync.Mutex // guards the rest
	customers map[ID][]counted
	n         int // streams
	swept     time.Time
}

// A counted is a stream as its counter sees it.
type counted struct {
	id, player  ID
	began, seen time.Time
}

// NewCounter returns a Counter for at most most streams, about 120 bytes each. Those beyond are not
// ended.
func NewCounter(most int) *Counter { return &Counter{most: most, customers: map[ID][]counted{}} }

// Len returns how many streams are counted.
func (c *Counter) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.n
}

// Count handles reports and returns which of their streams are ended: if a customer has more
// streams than allowed, those that began first or, with refuseNewest, last.
func (c *Counter) Count(reports []Report, refuseNewest bool, now time.Time) (ended []ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.swept) >= sweepEvery {
		c.sweep(now)
	}
	for _, r := range reports { // all of them first: one may be the reason to end another
		c.note(r, refuseNewest, now)
	}
	for _, r := range reports {
		if tooMany(c.customers[r.Customer], r, refuseNewest) {
			ended = append(ended, r.Stream)
		}
	}
	return ended
}

// note updates a stream. The caller holds c.mu.
func (c *Counter) note(r Report, refuseNewest bool, now time.Time) {
	all := c.customers[r.Customer]
	c.n -= len(all)
	all = slices.DeleteFunc(all, func(x counted) bool {
		if x.id == r.Stream && r.Began.Sub(x.seen) < anew && x.began.Before(r.Began) {
			r.Began = x.began // the viewer came from another edge
		}
		return x.id == r.Stream || now.Sub(x.seen) >= silent
	})
	if c.n+len(all) < c.most {
		at, _ := slices.BinarySearchFunc(all, counted{id: r.Stream, began: r.Began}, byAge)
		all = slices.Insert(all, at, counted{r.Stream, r.Player, r.Began, r.Seen})
	}
	if len(all) > maxStreams && refuseNewest {
		all = all[:maxStreams]
	} else if len(all) > maxStreams {
		all = slices.Delete(all, 0, len(all)-maxStreams)
	}
	c.keep(r.Customer, all)
}

// keep stores the streams of a customer, which are not included in c.n. The caller holds c.mu.
func (c *Counter) keep(customer ID, all []counted) {
	c.n += len(all)
	if len(all) == 0 {
		delete(c.customers, customer)
		return
	}
	c.customers[customer] = all
}

// byAge sorts in the same order on all edges.
func byAge(a, b counted) int {
	return cmp.Or(a.began.Compare(b.began), cmp.Compare(a.id, b.id))
}

// tooMany reports whether a stream is beyond the limit. A player that uses IPv4 and IPv6 in turn has
// two streams, but counts once.
func tooMany(all []counted, r Report, refuseNewest bool) bool {
	if len(all) <= r.Limit {
		return false // also if there was no room for this one
	}
	var alone []ID // players of which only one address is known so far
	turns := 0
	for i := range all {
		x := &all[i]
		if !refuseNewest {
			x = &all[len(all)-1-i]
		}
		other := slices.Index(alone, x.player^1)
		switch {
		case other >= 0:
			alone = slices.Delete(alone, other, other+1)
		case turns < r.Limit:
			turns++
			alone = append(alone, x.player)
		case x.id == r.Stream:
			return true
		}
		if x.id == r.Stream {
			return false
		}
	}
	return len(all) >= maxStreams // it was dropped
}

// sweep forgets streams that are not in use any more. The caller holds c.mu.
func (c *Counter) sweep(now time.Time) {
	c.swept = now
	for id, all := range c.customers {
		c.n -= len(all)
		c.keep(id, slices.DeleteFunc(all, func(x counted) bool { return now.Sub(x.seen) >= silent }))
	}
}
