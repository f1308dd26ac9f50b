package adapter

import (
	"time"

	"weir/internal/transport/web"
)

// MaxPause is for how long in all a client may pause in a response that allows it.
const MaxPause = 30 * time.Minute

// A Patience holds a client to a minimum rate. Waiting for the client spends it, bytes that the client
// takes earn it back at the minimum rate, and when it is used up the client is too slow. However long an
// answer is, a client above the rate is never cut, and one that takes nothing is cut after stall.
type Patience struct {
	Rate    int64         // bytes/s
	Stall   time.Duration // the most patience there is
	left    time.Duration
	unspent time.Duration // waiting that was not yet taken off what is left
	given   int64         // bytes given to the kernel
	taken   int64         // of these, as far as known, out of its queue

	// See [web.Response].
	mayPause func() bool
	revoked  <-chan struct{}
}

// NewPatience returns the patience for a client that must take rate bytes a second, and may fall behind
// that by stall.
func NewPatience(rate int64, stall time.Duration) Patience {
	return Patience{Rate: rate, Stall: stall, left: stall}
}

// Begin starts on the next response of a connection, which is not charged with those before it. Rate is the listener's.
func (p *Patience) Begin(rate int64, resp *web.Response) {
	p.Rate, p.left, p.unspent, p.mayPause = max(rate, resp.MinRate), p.Stall, 0, resp.MayPause
	p.revoked = resp.Revoked
}

// Tick returns how often a write that blocks looks at what the client took.
func (p *Patience) Tick() time.Duration { return min(p.Stall/4, time.Second) }

// Sent notes that the kernel took n bytes.
func (p *Patience) Sent(n int64) { p.given += n }

// Waited notes a wait for the client, and reports whether the waits are long enough to ask Exhausted.
func (p *Patience) Waited(d time.Duration) bool {
	p.unspent += d
	return p.unspent >= p.Tick()/8
}

// Revoked reports whether the client may receive no more of the response.
func (p *Patience) Revoked() bool {
	select {
	case <-p.revoked:
		return true
	default:
		return false
	}
}

// Low reports whether half of the patience is used up.
func (p *Patience) Low() bool { return p.left < p.Stall/2 }

// Exhausted takes the time waited off the patience, adds what the client earned, and reports whether the
// patience is used up. Queued is how many of the bytes sent the client has not taken yet.
func (p *Patience) Exhausted(queued int64) bool {
	if p.Revoked() {
		return true
	}
	taken := max(p.taken, p.given-queued)
	earned := time.Duration(float64(taken-p.taken) / float64(p.Rate) * float64(time.Second))
	p.left = min(p.left-p.unspent+earned, p.Stall)
	p.unspent, p.taken = 0, taken
	return p.left <= 0 && (p.left <= -MaxPause || p.mayPause == nil || !p.mayPause())
}
