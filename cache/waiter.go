package cache

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"weir/internal/transport/web"
)

// A waiter is a request without a response yet.
type waiter struct {
	q     Query
	fill  Fill
	done  func(*Object, Outcome, error)
	hash  uint64        // of q.Key
	era   uint64        // number of the last purge when it was started
	until time.Duration // deadline, as time since the cache was made
	cost  int64         // bytes it counts for while it waits

	// Guarded by the shard's mu.
	f         *flight
	at        int      // index in f.waiters
	settled   bool     // done was called, or is about to be, or the request was withdrawn
	vary      []string // request fields that responses turned out to depend on
	restarts  int      // how often it was started again
	validated bool     // it was started again because a response must be validated
	alone     bool     // its fill is for it alone
}

// maxRestarts bounds how often a waiter joins another flight after the response of the first was
// not for it. Without it an upstream that changes its mind would keep it waiting for ever.
const maxRestarts = 2

func (c *Cache) newWaiter(q Query, fill Fill, done func(*Object, Outcome, error)) *waiter {
	if q.Header == nil {
		q.Header = &noHeader
	}
	return &waiter{q: q, fill: fill, done: done, hash: c.hash(q.Key), era: c.purges.Count()}
}

// waiterBytes is about what a waiter takes beside its key and header: BenchmarkWake measures it.
const waiterBytes = 512

// deadlineStep is how late a waiter may time out, so that one pass serves many.
const deadlineStep = 10 * time.Millisecond

// ErrWaited is the error of a request that timed out waiting for a response header.
var ErrWaited = errors.New("timed out waiting for a response")

// deadline returns when w times out, as time since the cache was made.
func (c *Cache) deadline(w *waiter, now time.Time) time.Duration {
	wait := c.opts.WaitTimeout
	if w.q.Wait > 0 {
		wait = min(wait, w.q.Wait)
	}
	return (now.Sub(c.born) + wait + deadlineStep - 1).Truncate(deadlineStep)
}

// admit counts w among the waiting requests: for f or, if that is nil, for a flight that it will
// start. False means that a limit is reached, and which (load shedding). The first request for an
// object needs no place among all, since the number of flights is limited too.
func (c *Cache) admit(f *flight, w *waiter) (rejection, bool) {
	w.cost = int64(waiterBytes + len(w.q.Key) + w.q.Header.Bytes())
	places, most := &c.waiters, c.opts.MaxWaiters
	if w.q.Blocks {
		places, most = &c.blocked, c.opts.MaxBlocked
	}
	n := places.Add(1)
	switch {
	case f == nil:
	case n > int64(most):
		places.Add(-1)
		return tooManyWaiters, false
	case !w.q.Blocks && len(f.waiters) >= c.opts.MaxFollowers:
		places.Add(-1)
		return tooManyFollowers, false
	}
	if c.parked.Add(w.cost) > c.opts.MaxParked {
		places.Add(-1)
		c.parked.Add(-w.cost)
		return tooMuchParked, false
	}
	return 0, true
}

// release is the opposite of admit.
func (c *Cache) release(all ...*waiter) {
	var waiters, blocked, cost int64
	for _, w := range all {
		cost += w.cost
		if w.q.Blocks {
			blocked++
		} else {
			waiters++
		}
	}
	c.waiters.Add(-waiters)
	c.blocked.Add(-blocked)
	c.parked.Add(-cost)
}

// crowded reports whether an arriving body has as many readers as are allowed.
func (c *Cache) crowded(o *Object) bool { return o.body.refs.Count() > int64(c.opts.MaxFollowers) }

// join adds w, which was admitted. The caller holds s.mu.
func (f *flight) join(w *waiter) {
	w.f, w.at = f, len(f.waiters)
	f.waiters = append(f.waiters, w)
	if f.waitTimerAt == 0 || w.until < f.waitTimerAt {
		f.setWaitTimer(w.until)
	}
}

// leave removes w and releases it. The caller holds s.mu.
func (f *flight) leave(w *waiter) {
	last := len(f.waiters) - 1
	f.waiters[w.at] = f.waiters[last]
	f.waiters[w.at].at = w.at
	f.waiters[last] = nil
	f.waiters = f.waiters[:last]
	if f.leader == w {
		f.leader = nil
	}
	w.f = nil
	f.c.release(w)
}

// setWaitTimer sets the one timer of all waiters to the first of their deadlines. The caller holds
// s.mu.
func (f *flight) setWaitTimer(until time.Duration) {
	f.waitTimerAt = until
	left := max(0, until-time.Since(f.c.born))
	if f.waitTimer == nil {
		f.waitTimer = time.AfterFunc(left, f.expireWaiters)
		return
	}
	f.waitTimer.Reset(left)
}

// expireWaiters answers the waiters whose deadline has passed: with the stale response if it may
// replace an error, else with [ErrWaited].
func (f *flight) expireWaiters() {
	var due []*waiter
	s, now := f.s, time.Now()
	s.mu.Lock()
	if f.settled {
		s.mu.Unlock()
		return
	}
	leader, o, since := f.leader, f.staleOnError(now), now.Sub(f.c.born)
	first := time.Duration(0)
	for i := len(f.waiters) - 1; i >= 0; i-- { // backwards: leave moves the last one
		w := f.waiters[i]
		switch {
		case w.until <= since:
			f.leave(w)
			w.settled = true
			due = append(due, w)
		case first == 0 || w.until < first:
			first = w.until
		}
	}
	if first > 0 {
		f.setWaitTimer(first)
	} else {
		f.waitTimerAt = 0
	}
	addRefs(o, len(due))
	f.cancelIfAbandoned()
	s.mu.Unlock()
	for _, w := range due {
		how, err := Joined, error(nil)
		switch {
		case o != nil:
			how = Stale
		case w == leader:
			how = Miss
		}
		if o == nil {
			err = &web.Error{Status: http.StatusGatewayTimeout, Reason: "cache_wait", RetryAfter: time.Second,
				Err: fmt.Errorf("fill %s: %w", f.name(), ErrWaited)}
		}
		f.c.metrics.overdue.Inc()
		f.c.metrics.count(w.q.Class, how)
		w.done(o, how, err)
	}
}

// staleOnError returns the stale response if it may replace an error now, else nil.
func (f *flight) staleOnError(now time.Time) *Object {
	stale := f.usableStale()
	if stale == nil || !stale.stored.staleFor(now, stale.stored.ifError) {
		return nil
	}
	return &stale.stored
}
