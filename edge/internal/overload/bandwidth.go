package overload

import (
	"slices"
	"sync/atomic"
	"time"
)

// Uplink is what a node has found out about the link to its viewers.
type Uplink struct {
	At       time.Time `json:"-"`        // when Sent was read
	Sent     int64     `json:"sent"`     // bytes of all programs since the start, without loopback
	Speed    int64     `json:"speed"`    // bytes a second; 0: not known
	Learned  bool      `json:"learned"`  // Speed is inferred from viewers' connections, and may be wrong
	Behind   float64   `json:"behind"`   // the share of those that fall behind together; 0: the link is not full
	Starting float64   `json:"starting"` // the share of the last seconds' bytes that only filled new viewers' buffers
}

const (
	// longWindow is whole segments of the durations for which rateWindow is not.
	longWindow = 6 * time.Second
	// othersShare bounds how much of the uplink's other traffic counts, as a share of the edge's own. A backup takes
	// all that is free, but yields to viewers.
	othersShare = 0.25
)

// A sample is how many bytes had been counted at one time.
type sample struct {
	at    time.Time
	bytes int64
}

// A history has the samples of a counter, from the last one before longWindow on.
type history []sample

func (h *history) add(at time.Time, bytes int64) {
	if n := len(*h); at.IsZero() || n > 0 && (*h)[n-1] == (sample{at, bytes}) {
		return
	}
	*h = append(*h, sample{at, bytes}).since(longWindow)
}

func (h history) since(window time.Duration) history {
	for len(h) > 1 && h[len(h)-1].at.Sub(h[1].at) >= window-measureInterval/4 { // tickers jitter
		h = h[1:]
	}
	return h
}

// rate returns the mean over a window, in bytes a second.
func (h history) rate(window time.Duration) float64 {
	if len(h) == 0 {
		return 0
	}
	first, last := h.since(window)[0], h[len(h)-1]
	return float64(max(0, last.bytes-first.bytes)) / max(window, last.at.Sub(first.at)).Seconds()
}

// A bandwidthMeter finds how much of the bandwidth viewers need.
type bandwidthMeter struct{ written, carried, yielding history }

// step returns the bytes a second that cannot give way. Yielding is how many bytes since the start could have.
func (m *bandwidthMeter) step(now time.Time, u Usage, yielding int64) float64 {
	m.written.add(now, u.Sent)
	m.carried.add(u.Uplink.At, u.Uplink.Sent)
	m.yielding.add(now, yielding)
	firm := func(h history, window time.Duration) float64 { return max(0, h.rate(window)-m.yielding.rate(window)) }
	if u.MaxRate > 0 {
		return firm(m.written, rateWindow)
	}
	carried := min(firm(m.carried, rateWindow), firm(m.carried, longWindow))
	if u.Uplink.Behind > 0 {
		return carried
	}
	return min(carried, (1+othersShare)*max(firm(m.written, rateWindow), firm(m.written, longWindow)))
}

// steadyWithin is by how many times a steady rate varies.
const steadyWithin = 1.15

// A spikeFilter has the last rates, the newest first. All endless streams get a segment at once, so for a moment a window
// may have one such burst too many, which at most doubles its rate.
type spikeFilter [5]float64

// add returns the rate that counts. Such a leap from a steady rate does so from its third measurement on.
func (f *spikeFilter) add(rate float64) float64 {
	copy(f[1:], f[:])
	f[0] = rate
	low, high := slices.Min(f[2:]), slices.Max(f[2:])
	if high < steadyWithin*low && rate > steadyWithin*high && rate < 2*steadyWithin*high {
		return high
	}
	return rate
}

const (
	firstProbe = 10 * time.Second
	lastProbe  = 5 * time.Minute
)

// A probe admits one new viewer now and then while a learned limit refuses them. If that is the limit of a line which
// only the present viewers share, the newcomer exceeds it. The pauses double, so that a full link gets few more.
type probe struct {
	open  atomic.Bool
	pause time.Duration
	next  time.Time // zero: no viewer is refused for a learned limit
}

func (p *probe) step(now time.Time, refusing bool) {
	switch {
	case !refusing:
		p.open.Store(false)
		p.next = time.Time{}
	case p.next.IsZero():
		p.pause = firstProbe
		p.next = now.Add(p.pause)
	case !now.Before(p.next):
		p.open.Store(true)
		p.pause = min(2*p.pause, lastProbe)
		p.next = now.Add(p.pause)
	}
}

func (p *probe) take() bool { return p.open.CompareAndSwap(true, false) }
