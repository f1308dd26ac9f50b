// Package admission decides which channels an origin's memory has room for.
//
// It goes by what each channel will need, and by seniority. A new channel acquires its room before it publishes, and is
// refused if it does not fit. After that it is refused only if its next segments show that it needs far more, or when
// memory really is full, the youngest first. A refused channel returns when it fits with a margin, and after a backoff,
// so that it does not flap.
package admission

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
)

const (
	// RetryAfter is how long a channel stays refused at least. It doubles with each refusal in a row.
	RetryAfter = 10 * time.Second
	maxBackoff = 5 * time.Minute
	// IdleAfter is how long a channel keeps its admission without uploads.
	IdleAfter = 30 * time.Second
	// forgetAfter is how long a refusal lasts without uploads. The encoder may come back with another bit rate.
	forgetAfter = time.Minute
	// trial is how long a channel counts as new, once its need is known.
	trial = 15 * time.Second
	// peakPeriod is how long a peak of a channel's use counts at least. It outlasts the swings of a disk that lags.
	peakPeriod = 25 * time.Second
)

// The states of a Ticket.
const (
	idle = iota
	admitted
	refused
)

// A Ticket is one channel's standing with a [Control], whose lock guards it. The zero value is that of an idle channel.
type Ticket struct {
	state    atomic.Int32 // may be read without the lock
	need     atomic.Int64 // likewise; 0: unknown
	held     atomic.Int64 // likewise; see [Use]
	peak     peak         // of [Ticket.Uses]
	charged  int64        // its part of Control.total
	atPeak   int64        // its part of Control.atPeak
	since    time.Time    // when it got its state
	asked    time.Time    // when an upload began last
	newUntil time.Time    // zero: it has published nothing since its admission
	refusals int          // in a row

	keepsUntil time.Time // its need does not fall before then; see [Control.Resume]
}

// Refused reports whether the channel is refused.
func (t *Ticket) Refused() bool { return t.state.Load() == refused }

// Idle reports whether the channel is neither admitted nor waiting to be.
func (t *Ticket) Idle() bool { return t.state.Load() == idle }

// Need returns how many bytes the channel will need; 0: that is not known yet.
func (t *Ticket) Need() int64 { return t.need.Load() }

// Uses returns the channel's need, or what it holds if that is more, as it is while the disk lags.
func (t *Ticket) Uses() int64 { return max(t.need.Load(), t.held.Load()) }

func (t *Ticket) isNew(now time.Time) bool { return t.newUntil.IsZero() || now.Before(t.newUntil) }

// A peak is the highest value of the present period and of the one before.
type peak struct {
	present, before int64
	since           time.Time
}

func (p *peak) note(n int64, now time.Time) {
	if now.Sub(p.since) >= peakPeriod {
		*p = peak{before: p.present, since: now}
	}
	p.present = max(p.present, n)
}

func (p *peak) value() int64 { return max(p.present, p.before) }

// A Control shares memory out among channels.
type Control struct {
	budget  int64
	refused atomic.Int64 // channels; changed under mu

	mu       sync.Mutex // guards what follows, and all tickets
	admitted []*Ticket  // the oldest first
	total    int64      // bytes that admitted channels need, and that others still hold
	atPeak   int64      // total, with each admitted channel at its peak

	reserved map[string]*Ticket // stand in for channels that restart, by name
}

// New returns a Control for so many bytes. It leaves a sixteenth of them to playlists and to peaks of bit rates.
func New(memory int64) *Control {
	return &Control{budget: memory - memory/16, reserved: map[string]*Ticket{}}
}

// Admit reports whether a channel may begin an upload of media.
func (c *Control) Admit(t *Ticket, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	t.asked = now
	switch {
	case t.state.Load() == admitted:
	case t.Refused() && now.Sub(t.since) < backoff.Doubled(t.refusals-1, RetryAfter, maxBackoff):
	case c.fits(t):
		c.set(t, admitted, now)
	default:
		c.set(t, refused, now)
	}
	return !t.Refused()
}

// fits reports whether there is room for a channel that is not admitted. Its own need may be unknown, or be that of its
// audio alone, so it counts as an average channel at least. The others count at their peaks: their use falls with
// each sync of a disk that lags, and rises again.
func (c *Control) fits(t *Ticket) bool {
	others, need := c.atPeak-t.atPeak, t.Need()
	if n := int64(len(c.admitted)); n > 0 {
		need = max(need, min(others/n, c.budget/4))
		if t.Refused() {
			need += min(need/8, c.budget/32)
		}
	}
	return others+need <= c.budget
}

// Acquire reports whether a channel may go on air with that need, and refuses it if not. A channel that acquires more than
// it has becomes the youngest, however early its upload began: the others may have viewers by now.
func (c *Control) Acquire(t *Ticket, need int64, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.state.Load() != admitted || need <= t.Need() {
		return !t.Refused()
	}
	t.need.Store(need)
	c.recharge(t)
	c.unlist(t)
	c.admitted = append(c.admitted, t)
	var sum int64 // as in Review
	for _, x := range c.admitted {
		sum += x.charged
	}
	if sum > c.budget {
		c.set(t, refused, now)
	}
	return !t.Refused()
}

func (c *Control) unlist(t *Ticket) {
	c.admitted = slices.DeleteFunc(c.admitted, func(x *Ticket) bool { return x == t })
}

// Use is what a channel does with memory.
type Use struct {
	Need  int64 // bytes that it takes once its window is full; 0: unknown
	Held  int64 // bytes of published media that it cannot free, because the disk lacks them
	OnAir bool  // it has published lately
}

// Report takes in a channel's use. Channels call it about once a second.
func (c *Control) Report(t *Ticket, u Use, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch quiet := now.Sub(t.asked); {
	case t.Idle() && u.OnAir: // it was restored from disk
		c.set(t, admitted, now)
		t.newUntil = now
	case t.Refused() && quiet > forgetAfter, !t.Refused() && !u.OnAir && quiet > IdleAfter:
		c.set(t, idle, now)
	}
	if t.state.Load() == admitted {
		if u.OnAir && t.newUntil.IsZero() {
			t.newUntil = now.Add(trial)
		}
		if t.refusals > 0 && t.isNew(now) || now.Before(t.keepsUntil) { // its renditions return one by one
			u.Need = max(u.Need, t.Need())
		}
		if now.Sub(t.since) > maxBackoff {
			t.refusals = 0
		}
	}
	if t.Refused() && now.Sub(t.since) > maxBackoff {
		u.Need = 0 // it is measured anew, since its bit rate may have fallen
	}
	if !t.Idle() {
		t.need.Store(u.Need)
	}
	t.held.Store(u.Held)
	t.peak.note(t.Uses(), now)
	c.recharge(t)
}

// Review refuses the new channels that do not fit beside older ones, and reports whether there were any.
// full: memory has run out, so this holds for all channels.
func (c *Control) Review(now time.Time, full bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expireReserved(now)
	room := c.budget
	if !full {
		room += room / 8 // forecasts move with each segment, and that must not take a channel from its viewers
	}
	if c.total <= room {
		return false
	}
	// What other channels hold does not count: they give it up for those on air.
	var sum int64
	var out []*Ticket
	for _, t := range c.admitted {
		if sum+t.charged > room && (full || t.isNew(now)) {
			out = append(out, t)
		} else {
			sum += t.charged
		}
	}
	for _, t := range out {
		c.set(t, refused, now)
	}
	return len(out) > 0
}

// Refuse refuses a channel whose first segment has found memory full.
func (c *Control) Refuse(t *Ticket, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !t.Idle() {
		c.set(t, refused, now)
	}
}

// Release takes back the room of a channel that has stopped.
func (c *Control) Release(t *Ticket) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.release(t)
}

func (c *Control) release(t *Ticket) {
	t.held.Store(0)
	c.set(t, idle, time.Time{})
	c.recharge(t)
}

// Refused returns how many channels are refused.
func (c *Control) Refused() int64 { return c.refused.Load() }

// Load returns which share of their room the channels need. It may exceed 1.
func (c *Control) Load() float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return float64(c.total) / float64(c.budget)
}

// set gives a ticket a state. The caller holds c.mu.
func (c *Control) set(t *Ticket, state int32, now time.Time) {
	was := t.state.Swap(state)
	switch was {
	case state:
		return
	case admitted:
		c.unlist(t)
	case refused:
		c.refused.Add(-1)
	}
	switch state {
	case admitted:
		c.admitted = append(c.admitted, t)
		t.newUntil = time.Time{}
		t.peak = peak{}
	case refused:
		c.refused.Add(1)
		t.refusals++
	case idle:
		t.need.Store(0)
		t.refusals = 0
	}
	t.since = now
	c.recharge(t)
}

// recharge updates a ticket's part of the totals. The caller holds c.mu.
func (c *Control) recharge(t *Ticket) {
	charged := t.held.Load()
	atPeak := charged
	if t.state.Load() == admitted {
		charged = t.Uses()
		atPeak = max(charged, t.peak.value())
	}
	c.total += charged - t.charged
	c.atPeak += atPeak - t.atPeak
	t.charged, t.atPeak = charged, atPeak
}
