package encoder

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"weir/encoder/input"
)

// onAir returns the index of the input on air; -1: there is none, or it has stalled.
func (c *channel) onAir(state []condition) int {
	r := c.current
	if r == nil || isOver(r) || r.follower.isEnded() {
		return -1
	}
	s := &state[r.index]
	s.ready = s.live // a run that is on air needs no buffered key frame
	if !c.isUsable(*s) {
		return -1
	}
	return r.index
}

// slateFault is the fault of a channel that shows a slate or a test pattern in place of an input that has failed.
const slateFault = "slate"

// faultOf returns the fault that is reported to origins while an input is on air; "": there is none.
func (c *channel) faultOf(on int) string {
	s := c.sources[on]
	if s.in.Kind == input.Slate || s.in.Kind == input.Test {
		now := time.Now()
		if slices.ContainsFunc(c.sources[:on], func(s *source) bool { return !s.condition(now).over }) {
			return slateFault
		}
	}
	return s.fault()
}

// prepare starts a run of the best input, unless that input is on air already.
func (c *channel) prepare(ctx context.Context, now time.Time, on int, state []condition) {
	if c.next != nil && !isOver(c.next) && state[c.next.index].over {
		return // the next run has a whole short file in its queue
	}
	if c.next != nil && isOver(c.next) {
		c.next = nil
	} else if c.next != nil && !c.isUsable(state[c.next.index]) {
		c.sources[c.next.index].fail(now, false) // the input is flapping: another one may be better
		c.cancelNext()
	}
	best := c.choose(on, state, now)
	if best >= 0 && c.next == nil && c.awaitsBackup(best, state, now) {
		return
	}
	if on < 0 && c.current != nil && !isOver(c.current) {
		c.current.finish() // the run drains its queue and ends
	}
	if c.next != nil && c.next.index != best {
		c.cancelNext()
	}
	if on >= 0 && best == on && !c.Ladder.Copies() && c.current.copiesTop() && !c.sources[on].mayCopy(c.Segment) {
		on = -1 // restart the run, this time with the top rendition encoded
		if c.out.Published().IsZero() {
			c.current.finish() // otherwise the first segment is as long as the input's GOP
		}
	}
	if on >= 0 && best == on && c.current.isOutpaced() {
		on = -1 // restart the run at a higher frame rate
	}
	var reviewed *run
	if on >= 0 && best == on && c.needsReview(now) {
		on, reviewed = -1, c.current
	}
	if best >= 0 && best != on && c.next == nil && !now.Before(c.sources[best].retryAt) {
		c.next = c.startRun(ctx, best, reviewed)
		if c.next != nil {
			c.next.why = c.whyChanged(best, state)
		}
	}
}

// whyChanged says why an input takes the place of the one that was on air last; "": it is that one, or the first.
func (c *channel) whyChanged(to int, state []condition) string {
	from := 0
	if c.current != nil {
		from = c.current.index
	}
	s, is := c.sources[from], state[from]
	status := s.status()
	why := fmt.Sprintf("it has sent no frame for %v (stall)", c.Stall)
	switch {
	case from == to:
		return ""
	case is.over:
		why = "it was played to its end"
	case is.fault:
		why = "it is " + status.Fault
	case to < from && c.isUsable(is):
		return "it is preferred, and healthy again"
	case cmp.Or(s.refused, status.Error, s.crash) != "":
		why = cmp.Or(s.refused, status.Error, s.crash)
	case !is.live && c.current == nil:
		why = "it has sent no frame yet"
	case !is.live:
		why = "its stream has ended"
	}
	return fmt.Sprintf("it replaces %s: %s", s.in.String(), why)
}

// cancelNext ends the run that is being prepared. A file has advanced although viewers saw none of it, so cancelNext
// closes it to rewind it.
func (c *channel) cancelNext() {
	c.next.finish()
	index := c.next.index
	c.next = nil
	if s := c.sources[index]; s.in.Waits() && (c.current == nil || c.current.index != index) {
		s.close()
	}
}

// isUsable reports whether an input delivers frames and a run can start from it.
func (c *channel) isUsable(s condition) bool { return s.ready && s.quiet < c.Stall }

// choose returns the input that should be on air; -1: there is none.
func (c *channel) choose(on int, state []condition, now time.Time) int {
	faulty, partial := -1, -1
	for i := range c.sources {
		in := &c.sources[i].in
		slate := in.Kind == input.Slate
		switch {
		case !c.isUsable(state[i]), i != on && c.isBackingOff(i, now):
		case partial >= 0 && (slate || in.Kind == input.Test || in.Waits()): // it would only hide what is left of the programme
		case state[i].partial:
			if partial < 0 || i == on {
				partial = i
			}
		case state[i].fault: // better than nothing
			if faulty < 0 || i == on {
				faulty = i
			}
		case i == on:
			return on
		case i < on && !state[on].fault && state[i].healthy < c.returnAfter(on): // too early to fail back
		case slate && on < 0 && c.canWait(state[:i], now):
			return -1
		case slate && on >= 0 && slices.ContainsFunc(state[:i], func(s condition) bool { return s.fresh && !s.over }):
			return on // a backup is being opened: one change is better than two
		default:
			return i
		}
	}
	if partial >= 0 {
		return partial
	}
	return faulty
}

// isBackingOff reports whether the channel skips an input because its runs failed repeatedly. The channel retries it
// after the backoff, but not while it prepares another input.
func (c *channel) isBackingOff(i int, now time.Time) bool {
	s := c.sources[i]
	return s.fails > 1 && (now.Before(s.retryAt) || c.next != nil && c.next.index != i)
}

// returnAfter is how long a preferred input has to be healthy before the channel fails back to it.
func (c *channel) returnAfter(on int) time.Duration {
	if c.sources[on].in.Kind == input.Slate {
		return min(c.Return, time.Second)
	}
	return c.Return
}

// canWait reports whether the slate can still wait for an input that is being opened: the next segment is due within
// two target durations of the last.
func (c *channel) canWait(state []condition, now time.Time) bool {
	last := c.out.Published()
	limit := last.Add(c.Segment - 500*time.Millisecond) // the input then takes a segment's time to fill one
	if last.IsZero() {
		limit = c.began.Add(openGrace)
	}
	if !now.Before(limit) {
		return false
	}
	for _, s := range state {
		if s.open && !s.live && !s.failing && !s.over {
			return true
		}
	}
	return false
}
