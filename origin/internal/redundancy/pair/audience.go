package pair

import (
	"sync/atomic"
	"time"
)

// An Audience counts the recent requests for a channel's live playlists. Add needs no lock; the channel's lock
// guards the other methods.
type Audience struct {
	now    atomic.Uint64 // in the present period
	before uint64        // in the one before
	began  time.Time
	left   time.Time // when a Reset last forgot requests
}

// Add counts a request.
func (a *Audience) Add() { a.now.Add(1) }

// Count returns the requests of the last one to two periods.
func (a *Audience) Count(now time.Time, period time.Duration) uint64 {
	if now.Sub(a.began) >= period {
		a.before, a.began = a.now.Swap(0), now
	}
	return a.before + a.now.Load()
}

// Recent reports whether a Reset has forgotten viewers who may not have had the time to ask again.
func (a *Audience) Recent(now time.Time, reload time.Duration) bool { return now.Sub(a.left) < reload }

// Forget is Reset for viewers that have long since left.
func (a *Audience) Forget(now time.Time) {
	a.Reset(now)
	a.left = time.Time{}
}

// Reset forgets all requests so far.
func (a *Audience) Reset(now time.Time) {
	lately := a.now.Swap(0)
	if lately+a.before > 0 {
		a.left = now
	}
	a.before, a.began = 0, now
}
