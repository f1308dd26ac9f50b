package encoder

import (
	"sync"
	"time"

	"weir/encoder/internal/fragment"
)

// clockWindow is how often a clock starts a new estimate, so that it follows the source's drift.
const clockWindow = 10 * time.Second

// A clock converts an input's media time to dates. Media arrives in bursts, above all just after FFmpeg has opened the
// input, so the clock goes by the chunk that arrived with the least delay.
type clock struct {
	mu     sync.Mutex
	zero   time.Time // date of fragment.Zero, as estimated in this window
	before time.Time // the previous window's estimate; zero: there was none
	since  time.Time // when this window started
}

// observe records that media up to end has arrived now.
func (k *clock) observe(now time.Time, end time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	zero := now.Add(fragment.Zero - end)
	if k.zero.IsZero() || now.Sub(k.since) > clockWindow {
		k.before, k.zero, k.since = k.zero, zero, now
	}
	if zero.Before(k.zero) {
		k.zero = zero
	}
}

// set discards the estimates, and dates fragment.Zero at zero.
func (k *clock) set(zero time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.zero, k.before, k.since = zero, time.Time{}, time.Now()
}

// date returns the date of a media time.
func (k *clock) date(at time.Duration) time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	zero := k.zero
	if !k.before.IsZero() && k.before.Before(zero) {
		zero = k.before
	}
	return zero.Add(at - fragment.Zero)
}
