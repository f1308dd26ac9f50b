package packager

import (
	"slices"
	"time"

	"weir/internal/protocol/seam"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/timeline"
	"weir/origin/internal/input/pushed"
)

// Dates follow the clock in steps, whose sum is a segment's slew (docs/internals/decisions/live-channels.md). The first
// rendition to begin a segment decides on a step. The others find it in that rendition's segments, so the origin keeps
// nothing else for it.

// sameCut is how far apart renditions may begin the same segment.
const sameCut = 2 * pushed.Continuity

// followClock moves the date of a segment that directly follows the one before towards the clock. stated is when the
// segment began by its encoder's clock; zero: the encoder does not say. A second call for one segment changes nothing.
func (r Writer) followClock(stated, now time.Time) {
	if len(r.log) == 0 {
		return
	}
	last := r.log[len(r.log)-1]
	slew, decided := r.slewOfOthers(last)
	if !decided && r.format != pushed.WebVTT {
		step := seam.Limit(seam.Step(r.offClock(slew, stated, now)), last.Duration)
		if step != 0 {
			r.pub.Env.Metrics.Slewed.WithLabelValues(r.pub.Name).Add(step.Abs().Seconds())
		}
		slew += step
	}
	slew = last.Slew + seam.Limit(slew-last.Slew, last.Duration)
	r.date, r.slew = r.mediaDate().Add(slew), slew
}

// offClock returns how much later the next segment should be dated than it is with that slew. The encoder's clock decides
// if it agrees with the origin's or with the channel's dates, and otherwise the arrivals do.
func (r Writer) offClock(slew time.Duration, stated, now time.Time) time.Duration {
	off, late := stated.Sub(r.mediaDate().Add(slew)), now.Sub(stated)-r.TargetDuration()
	if plausibleDate(stated, now) && min(off.Abs(), late) < timeline.ClocksAgree {
		return off
	}
	return r.pub.arrivals.Off(slew, now)
}

// slewOfOthers returns the slew of the segment that began last before the rendition's next one, or with it. last is its
// own. decided says that another rendition has begun that segment, or a later one.
func (r Writer) slewOfOthers(last *live.Segment) (slew time.Duration, decided bool) {
	next, newest := r.mediaDate(), last
	consider := func(s *live.Segment) (further bool) {
		if s.Timeline != r.timeline {
			return s.Timeline > r.timeline
		}
		after := s.MediaDate().Sub(next)
		decided = decided || after > -sameCut
		if after <= sameCut && s.MediaDate().After(newest.MediaDate()) {
			newest = s
		}
		return after > sameCut
	}
	for _, other := range r.pub.renditions {
		if other == r.Rendition || other.gone || other.format == pushed.WebVTT || other.open != nil && !consider(other.open) {
			continue
		}
		for _, s := range slices.Backward(other.log) {
			if !consider(s) {
				break
			}
		}
	}
	return newest.Slew, decided
}

// mediaDate returns the date of the next segment without its slew.
func (r *Rendition) mediaDate() time.Time { return r.date.Add(-r.slew) }

// noteArrival notes when a segment of video or audio has come in.
func (pub *Publication) noteArrival(s *live.Segment, now time.Time) {
	if s.Upload.Format == pushed.WebVTT || s.Timeline != pub.status.Lines.Latest.Number {
		return
	}
	end := s.MediaDate().Add(s.Duration)
	if s.Upload.Done.IsZero() {
		pub.arrivals.NoteListed(end, s.Slew, now)
		return
	}
	pub.arrivals.Note(end, s.Slew, s.Upload.Done) // it may have waited for others, or for the channel's leader
}

// slewOn returns the present slew of a timeline, for a rendition that joins it.
func (pub *Publication) slewOn(number uint64) time.Duration {
	if r := pub.renditions.foremost(func(r *Rendition) bool { return r.timeline == number }); r != nil {
		return r.slew
	}
	if l := &pub.status.Lines.Latest; l.Number == number {
		return l.Slew
	}
	return 0
}

// slewAt returns the slew of a timeline that begins at a date. While viewers may still be waiting, that is the slew so far.
// After a longer outage the media dates get as near to the dates as they can without going back.
func (pub *Publication) slewAt(date time.Time) time.Duration {
	var ends time.Time
	var slew time.Duration
	if r := pub.renditions.foremost(func(*Rendition) bool { return true }); r != nil {
		ends, slew = r.date, r.slew
	}
	for _, b := range pub.before { // the channel's former origin
		if last := b.Last(); last.End().After(ends) {
			ends, slew = last.End(), last.Slew
		}
	}
	switch outage := date.Sub(ends); {
	case ends.IsZero(), outage < -timeline.ClocksAgree: // the dates themselves go back
		return 0
	case outage > seam.MaxHole:
		return min(0, slew+outage).Truncate(time.Millisecond)
	}
	return slew
}

// foremost returns the rendition with the latest date among those that count; nil: none has a date.
func (all Renditions) foremost(counts func(*Rendition) bool) (first *Rendition) {
	for _, r := range all {
		if r.placed && counts(r) && (first == nil || r.date.After(first.date)) {
			first = r
		}
	}
	return first
}
