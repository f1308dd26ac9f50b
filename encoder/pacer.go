package encoder

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/base/loop"
)

// A pace says when the chunks of a source are passed on.
type pace int

const (
	asItComes pace = iota // a live source never waits
	capped                // likewise, but it may as well be a generator that is read as fast as the machine allows
	buffered              // a live source that delivers in bursts is passed on evenly
	played                // a file or a generator is played in real time
	paused                // likewise, but only while it is on air
)

// A pacer slows an input down to real time that can be read faster than it plays.
type pacer struct {
	pace  pace
	began time.Time
	start time.Duration // media time at which the source starts
	end   time.Duration // of the newest chunk, from the start
	gain  time.Duration // how far a live source is played ahead of the local clock; negative: behind

	lent      time.Duration // the part of its buffer that viewers have received as a head start
	lentUntil time.Time     // from then on a quick failover matters more than that; zero: never

	arrived time.Time // the last chunk
	stalled time.Time // when the source last paused for longer than the channel waits
}

// probeBacklog is how much of a live source FFmpeg may collect while it probes, and then write at once.
const probeBacklog = 5 * time.Second

// driftRatio bounds how far the clock of a live source is off: one part in so many, or 200 ppm.
const driftRatio = 5000

// wait blocks until a chunk is due, and while a file is paused. That time does not count against the stall timer.
func (p *pacer) wait(ctx context.Context, f *feed, c *arrival, stalled *time.Timer) error {
	due := c.End() - p.start
	if p.pace < buffered && p.isBursty(c.at, f.gap) {
		p.pace, p.gain = buffered, due-f.lead-time.Since(p.began)
		f.journal.warn("input delivers in bursts: it gets a buffer, and viewers see it that much later", "it has paused for longer than stall")
	}
	switch p.pace {
	case asItComes:
		return nil
	case capped:
		due -= due/driftRatio + probeBacklog
	case buffered:
		if late := p.followDrift(due, f.lead); late > time.Second {
			f.delay(&c.Chunk)
		}
		due -= p.gain
	}
	ahead := time.Until(p.began.Add(due - f.lead))
	if ahead > 0 && p.pace == paused {
		stalled.Stop()
		if at := f.pause(ctx); !at.IsZero() {
			p.began = at.Add(f.lead + p.start - fragment.Zero)
			ahead = time.Until(at.Add(c.End() - fragment.Zero))
		}
		stalled.Reset(f.stall)
	}
	if ahead <= 0 {
		return nil
	}
	stalled.Reset(f.stall + ahead + p.lent)
	f.expect(time.Now().Add(ahead + p.lent))
	select {
	case <-time.After(ahead):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// allowPause keeps a pause after a frame from counting as a stall for as long as the viewers' head start bridges it.
func (p *pacer) allowPause(f *feed, stalled *time.Timer) {
	if !p.lentUntil.IsZero() && time.Now().After(p.lentUntil) {
		p.lent = 0
	}
	if p.lent > 0 {
		stalled.Reset(f.stall + p.lent)
		f.expect(time.Now().Add(p.lent))
	}
}

// isBursty reports whether a source that is passed on at once has stalled twice within a minute. A single stall should
// not cost its viewers their low latency.
func (p *pacer) isBursty(arrived time.Time, gap time.Duration) bool {
	last := p.arrived
	p.arrived = arrived
	if last.IsZero() || gap == 0 || arrived.Sub(last) <= gap {
		return false
	}
	again := arrived.Sub(p.stalled) < time.Minute
	p.stalled = arrived
	return again || p.pace == capped
}

// followDrift adjusts the gain to a live source whose next chunk ends at end. The gain grows steadily, in case the source's
// clock is fast. When a chunk is late, all that follow are delayed as much, which it returns. Otherwise the source would be
// passed on in bursts once the buffer is used up, and the pauses between them would count as stalls.
func (p *pacer) followDrift(end, lead time.Duration) (late time.Duration) {
	if end <= p.end {
		return 0
	}
	const (
		jitter  = 100 * time.Millisecond
		startup = time.Second // the lead is passed on at once, and so is late by design
	)
	p.gain += (end - p.end) / driftRatio
	p.end = end
	late = time.Since(p.began.Add(end - p.gain - lead))
	if late <= jitter || time.Since(p.began) <= startup {
		return 0
	}
	p.gain -= late
	p.lent = max(0, p.lent-late)
	return late
}

// An arrival is a chunk that waits for the pacer.
type arrival struct {
	fragment.Chunk
	header *fragment.Header
	at     time.Time
}

// A readAhead holds the chunks of a source until the pacer releases them. The reading thus stays at the source's live
// edge however far the pacer is behind it, and a pause of the network is bridged. One goroutine puts, and one takes.
type readAhead struct {
	most time.Duration // media above which the source has to wait; only the goroutine that puts uses it

	mu            sync.Mutex
	chunks        []arrival
	bytes         int
	closed        bool
	filled, taken chan struct{}
}

func newReadAhead() *readAhead {
	return &readAhead{most: time.Minute, filled: make(chan struct{}, 1), taken: make(chan struct{}, 1)}
}

func (a *readAhead) isFull() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := len(a.chunks)
	return n > 0 && (a.bytes >= maxBehind || n >= 1<<16 || a.most == 0 || a.chunks[n-1].Start-a.chunks[0].Start >= a.most)
}

// put adds a chunk as soon as there is room. It drops the chunk if ctx is done.
func (a *readAhead) put(ctx context.Context, h *fragment.Header, c fragment.Chunk) {
	arrived := time.Now()
	for a.isFull() {
		select {
		case <-a.taken:
		case <-ctx.Done():
			return
		}
	}
	a.mu.Lock()
	a.chunks, a.bytes = append(a.chunks, arrival{c, h, arrived}), a.bytes+len(c.Bytes)
	a.mu.Unlock()
	loop.Wake(a.filled)
}

// waiting returns the chunks that have not been taken.
func (a *readAhead) waiting() []arrival {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.chunks)
}

// close says that no more chunks will come.
func (a *readAhead) close() {
	a.mu.Lock()
	a.closed = true
	a.mu.Unlock()
	loop.Wake(a.filled)
}

// next waits for a chunk; [io.EOF] after the last.
func (a *readAhead) next(ctx context.Context) (c arrival, err error) {
	for ctx.Err() == nil {
		a.mu.Lock()
		if len(a.chunks) > 0 {
			c, a.chunks[0] = a.chunks[0], arrival{} // so that its bytes can be freed
			a.chunks, a.bytes = a.chunks[1:], a.bytes-len(c.Bytes)
			a.mu.Unlock()
			loop.Wake(a.taken)
			return c, nil
		}
		closed := a.closed
		a.mu.Unlock()
		if closed {
			return c, io.EOF
		}
		select {
		case <-a.filled:
		case <-ctx.Done():
		}
	}
	return c, context.Cause(ctx)
}
