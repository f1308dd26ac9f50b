package pair

import (
	"cmp"
	"context"
	"path"
	"slices"
	"time"

	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
)

// A Cursor is how far a leader has sent a rendition. The channel's lock guards it.
type Cursor struct {
	next    uint64  // number of the next segment to send
	rewind  *uint64 // that the follower has not received yet
	joins   bool    // nothing is sent before the first segment that is above line and after ends
	line    uint64
	ends    time.Time
	unseen  time.Time // the leader's date before which the follower does not join
	joined  time.Time
	version *live.Version // that the follower has whole; nil: none

	open string // name of the open segment of which the follower has bytes
	sent int64  // how many
}

// NewCursor returns the cursor for a follower that holds h of the rendition, and keeps segments for depth. The
// follower drops what differs from the leader.
func NewCursor(l Log, h *RenditionHolding, depth time.Duration) *Cursor {
	c := &Cursor{next: h.Next}
	if number, ok := l.diverges(h); ok {
		c.next, c.rewind = number, new(l.overlapsFrom(h, number))
		if l.partedLongAgo(h, number) { // a missing number makes a discontinuity in playlists over the past
			c.rewind = new(min(*c.rewind, number-1))
		}
	} else if l.skipped(h) > maxReplaced && l.lacks(h.Next-1) {
		c.next = l.firstMedia(h.Next) // the leader's gaps are dated like the follower's media
	} else if number, ok := l.lacksParts(h); ok {
		c.next = number
	}
	c.next = max(c.next, l.since(depth))
	return c
}

// keep has the follower keep the segments that it published in a split, because viewers have seen them. It
// reports false if the leader's next segments cannot follow these without a discontinuity: see join.
func (c *Cursor) keep(l Log, h *RenditionHolding) bool {
	if c.rewind == nil {
		return !l.partsAtOpen(h)
	}
	c.next, c.rewind = h.Next, nil
	return l.continues(h) && !l.partsAtOpen(h)
}

// join holds the rendition back until the leader has a segment above that timeline, and behind all that the
// follower has published. The follower continues there, though not before the leader's date unseen.
func (c *Cursor) join(timeline uint64, h *RenditionHolding, unseen time.Time) {
	c.joins, c.line, c.next, c.ends, c.unseen, c.rewind = true, timeline, h.Behind(), h.Ends, unseen, nil
}

// Joining reports whether the rendition is still held back by join.
func (c *Cursor) Joining() bool { return c.joins }

// Joined returns when join let the rendition go on; zero: it has not.
func (c *Cursor) Joined() time.Time { return c.joined }

// Hurry skips the segments that only the leader's disk has, because the follower has to take over. It reports
// whether there were any. A rendition that has not joined yet goes on from its own segments.
func (c *Cursor) Hurry(l Log) (skips bool) {
	if c.joins {
		return false
	}
	_, skips = l.Index.From(c.next)
	if skips && len(l.Memory) > 0 {
		c.next = max(c.next, l.Memory[0].Number)
	}
	return skips
}

// A Reading is what [Cursor.Advance] needs besides the log.
type Reading struct {
	Update *Update                        // gets the init segments
	Budget int64                          // bytes of media
	Load   func(seglog.Ref) *spool.Buffer // reads media from the disk, later; nil where it fails
	Now    time.Time
}

// Advance returns what the follower lacks of a rendition, without its name and state, and takes it for sent. It
// returns nil if there is nothing. more: the budget did not suffice.
func (c *Cursor) Advance(l Log, in Reading) (u *RenditionUpdate, more bool) {
	v := l.Live
	if c.version == v {
		return nil, false
	}
	u = &RenditionUpdate{Rewind: c.rewind, Join: c.joins}
	if c.joins && !c.reachJoin(l) {
		return nil, false
	}
	c.rewind, c.version = nil, nil
	if u.Join {
		c.joined = in.Now
	}
	for {
		s, ok := c.segment(l, &in)
		if !ok {
			break
		}
		s.Idle = in.Now.Sub(l.Last)
		u.Segments, c.next = append(u.Segments, s), s.Number+1
		in.Budget -= s.Size - s.Offset
		if (in.Budget <= 0 || len(u.Segments) == MaxSegments) && c.next < v.Next {
			return u, true
		}
	}
	if v.Open != nil && len(v.Parts) > 0 && v.Open.Number >= c.next {
		s := c.describe(v.Open, &in, v.Parts)
		u.Open, c.open, c.sent = &s, v.Open.Name, s.Size
	}
	c.version = v
	return u, false
}

// reachJoin moves the cursor to the segment that join waits for; false: there is none yet.
func (c *Cursor) reachJoin(l Log) bool {
	v := l.Live
	fits := func(s *live.Segment) bool {
		early := c.ends.Sub(s.Date) // by more than a segment or two, the clocks differ: waiting does not help
		return s.Timeline > c.line && s.Number >= c.next && !s.Date.Before(c.unseen) && (early < MaxOverlap || early > 2*v.TargetDuration())
	}
	if i := slices.IndexFunc(l.Memory, fits); i >= 0 {
		c.next, c.joins = l.Memory[i].Number, false
	} else if v.Open != nil && len(v.Parts) > 0 && fits(v.Open) {
		c.next, c.joins = v.Open.Number, false
	} else if v.Ended || v.Gone {
		c.joins = false
	}
	return !c.joins
}

// segment returns the first complete segment at or behind the cursor.
func (c *Cursor) segment(l Log, in *Reading) (Segment, bool) {
	log := l.Memory
	if len(log) == 0 || c.next < log[0].Number {
		if s, ok := l.Index.From(c.next); ok && (len(log) == 0 || s.Number < log[0].Number) {
			x := Segment{Number: s.Number, Timeline: s.Timeline, Epoch: s.Epoch, Ext: s.Ext, Date: s.Date, Slew: s.Slew, Duration: s.Duration,
				Age: max(0, in.Now.Sub(s.Published)), Tags: s.Tags, Gap: s.Gap}
			if s.Init != nil && len(s.Init.Raw) > 0 {
				x.Init = in.needs(s.Init.Name, s.Init.Raw)
			}
			if load := in.Load; !s.Gap {
				x.Size, x.Load = s.Body.Size, func() *spool.Buffer { return load(s.Body) }
			}
			return x, true
		}
	}
	if i := l.position(c.next); i < len(log) {
		return c.describe(log[i], in, nil), true
	}
	return Segment{}, false
}

// describe returns a segment of Log.Memory, with a reference on its media or a way to load them.
// open are its parts if it is not complete.
func (c *Cursor) describe(s *live.Segment, in *Reading, open []live.Part) Segment {
	x := Segment{Number: s.Number, Timeline: s.Timeline, Epoch: s.Epoch, Ext: path.Ext(s.Name), Date: s.Date, Slew: s.Slew, Duration: s.Duration,
		Age: in.Now.Sub(s.Listed), Start: s.Start, Timed: s.Timed, KeyFrame: s.KeyFrame, Parts: s.Parts, Tags: s.Tags}
	switch at, load := s.Disk.Load(), in.Load; {
	case s.Upload != nil && s.Upload.Buffer.TryRef():
		x.Media, x.Size = s.Upload.Buffer, s.Upload.Buffer.Size()
	case at != nil:
		x.Size, x.Load = at.Size, func() *spool.Buffer { return load(*at) }
	default:
		x.Gap, x.Parts = true, nil
	}
	if open != nil && !x.Gap {
		x.Parts, x.Size, x.Age = open, open[len(open)-1].To, 0
	}
	if s.Name == c.open && !x.Gap {
		x.Offset = c.sent
	}
	if s.Init != nil && x.Offset == 0 {
		raw := s.Init.Raw
		if raw == nil { // too large for the disk
			raw, _ = web.ReadAll(context.Background(), s.Init.Upload.Buffer, maxHead) // it is complete
		}
		x.Init = in.needs(s.Init.Name, raw)
	}
	return x
}

// needs adds an init segment to the update, and returns its name.
func (in *Reading) needs(name string, raw []byte) string {
	if in.Update.Init(name) == nil {
		in.Update.Inits = append(in.Update.Inits, Init{name, raw})
	}
	return name
}

// position returns the index in memory of the first segment at or above a number.
func (l Log) position(number uint64) int {
	i, _ := slices.BinarySearchFunc(l.Memory, number, func(s *live.Segment, n uint64) int { return cmp.Compare(s.Number, n) })
	return i
}

// inMemory returns the segment of that number; nil: memory lacks it.
func (l Log) inMemory(number uint64) *live.Segment {
	if i := l.position(number); i < len(l.Memory) && l.Memory[i].Number == number {
		return l.Memory[i]
	}
	return nil
}
