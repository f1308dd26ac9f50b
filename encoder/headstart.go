package encoder

import (
	"context"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/media/tap"
)

const (
	// gatherFor is how long the first viewer waits for more of a backlog that they could start with.
	gatherFor = 500 * time.Millisecond
	// maxHeadStartBytes is less than what may wait for an origin.
	maxHeadStartBytes = 14 << 20
	// closesSegment is how much media must follow a key frame so that the segment before it is complete in all tracks.
	closesSegment = 700 * time.Millisecond
	// burstsShowWithin is how soon a source that delivers in bursts makes its first pause.
	burstsShowWithin = 30 * time.Second
)

// A headStart says how much the first viewer of an on-demand channel receives of the backlog, which is the media that a
// provider sends at once when weir connects. The pacer keeps the rest as its own buffer.
type headStart struct {
	segment   time.Duration
	whole     bool // the viewer starts with the first segment; a player of HLS starts three before the last
	hasBackup bool // another input can take over if this one stalls
}

// A backlog describes the chunks that wait for the pacer. Its times count from the start of the first.
type backlog struct {
	length time.Duration
	cuts   []time.Duration // the key frames that will end segments
}

// plays reports whether it has a whole segment.
func (b backlog) plays() bool { return len(b.cuts) > 0 && b.length >= b.cuts[0]+closesSegment }

// offerHeadStart has the inputs pass their backlog on, until one of them is on air.
func (c *channel) offerHeadStart(whole bool) {
	h := &headStart{segment: c.Segment, whole: whole && c.Ladder.Copies(), hasBackup: len(c.sources) > 1}
	for _, s := range c.sources {
		s.offerHeadStart(h)
	}
}

// endHeadStart undoes offerHeadStart.
func (c *channel) endHeadStart() {
	for _, s := range c.sources {
		s.offerHeadStart(nil)
	}
}

// giveHeadStart advances a new pacer by the part of the backlog that the first viewer receives.
func (r *reading) giveHeadStart(ctx context.Context, p *pacer, first *arrival) {
	f := r.feed
	h := f.offeredHeadStart()
	if h == nil || p.pace != buffered {
		return
	}
	b := r.gather(ctx, h, first)
	given := h.share(b, r.segmented)
	if given <= f.lead {
		return
	}
	p.began = time.Now()
	p.gain, p.lent = given-f.lead, given-f.lead
	if h.hasBackup {
		p.lentUntil = p.began.Add(burstsShowWithin)
	}
	f.expectBacklog(first.Start+given, b.plays())
}

// gather waits while the source sends much faster than it plays. The first frame's date depends on how much follows it.
func (r *reading) gather(ctx context.Context, h *headStart, first *arrival) backlog {
	step := 120 * time.Millisecond
	if r.segmented { // each file takes a round trip
		step = gatherFor / 2
	}
	b := backlog{length: first.Duration}
	for began := time.Now(); backoff.Sleep(ctx, step); {
		before := b.length
		b = h.measure(first, r.queue.waiting())
		if b.length-before < 2*step || b.plays() && time.Since(began) >= gatherFor {
			break
		}
	}
	return b
}

// measure describes as many chunks as can be published at once.
func (h *headStart) measure(first *arrival, rest []arrival) backlog {
	most := min(13*h.segment/2, 20*time.Second) // the playlists that are pushed list eight segments
	b := backlog{length: first.Duration}
	bytes, cut := 0, time.Duration(0)
	for i := range rest {
		c := &rest[i]
		bytes += len(c.Bytes)
		if c.header != first.header || bytes > maxHeadStartBytes || c.End()-first.Start > most {
			break
		}
		if c.Track != max(0, c.header.Video()) {
			continue
		}
		b.length = c.End() - first.Start
		if at := c.Start - first.Start; c.Key && at-cut >= h.segment*9/10 {
			cut = at
			b.cuts = append(b.cuts, at)
		}
	}
	return b
}

// share returns how much of a backlog the viewer receives.
func (h *headStart) share(b backlog, segmented bool) time.Duration {
	given := b.length
	if !h.whole && len(b.cuts) >= 3 {
		given = min(given, b.cuts[2]+closesSegment)
	}
	if segmented { // the pacer has to bridge the wait for each further file
		half := b.length / 2
		if len(b.cuts) > 0 {
			half = max(half, b.cuts[0]+closesSegment)
		}
		given = min(given, half)
	}
	return given
}

func (f *feed) offerHeadStart(h *headStart) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fanout.offerHeadStart(h)
}

func (f *feed) offeredHeadStart() *headStart {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fanout.offeredHeadStart()
}

func (f *feed) expectBacklog(end time.Duration, plays bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fanout.expectBacklog(end, plays)
}

// needsTap reports whether a first viewer waits, and the source has yet to send the rest of their segment.
func (f *feed) needsTap() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fanout.lacksFirstSegment() && !f.in.Paced()
}

// Tap returns the media of an on-demand channel that has opened without a backlog; nil: it has none.
func (e *Encoder) Tap(channel string) *tap.Tap {
	c := e.demanded(channel)
	if c == nil || c.demand.openedAt().IsZero() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.out.Tap()
}

// isTapped reports whether the origin can respond to a request from the channel's tap.
func (e *Encoder) isTapped(channel string, r Request) bool {
	t := e.Tap(channel)
	return r.Batch && t.Runs() || r.Stream && t.Offers(r.Track)
}
