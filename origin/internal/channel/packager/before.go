package packager

import (
	"maps"
	"slices"
	"time"

	"weir/internal/media"
	"weir/internal/protocol/seam"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/pushed"
)

// A farewell is what a channel listed when it was withdrawn.
type farewell struct {
	edge    seam.Edge
	windows map[string]*live.Before
}

// Windows returns what the channel's next origin has to know of the renditions that DASH can carry, by name: their
// present windows, or else the last ones.
func (pub *Publication) Windows() map[string]*live.Before {
	all := map[string]*live.Before{}
	for _, r := range pub.renditions {
		if b := r.describeWindow(); b != nil {
			all[r.Name] = b
		}
	}
	if len(all) == 0 {
		return pub.left.windows
	}
	return all
}

// describeWindow returns the segments that are listed; nil: there are none, or DASH cannot carry them.
func (r *Rendition) describeWindow() *live.Before {
	if r.gone || r.from == len(r.log) || r.began.Number != r.log[r.from].Number {
		return nil
	}
	b := &live.Before{Began: r.began}
	for _, seg := range r.log[r.from:] {
		s := seg.Past()
		switch {
		case s.Gap || r.format == pushed.WebVTT:
		case s.Init == nil || s.Init.Raw == nil || !seg.Timed || s.Tags.Encrypted():
			return nil
		default:
			s.SetTimes(media.Timescale(s.Init.Tracks), seg.Start, endOf(seg))
		}
		b.Segments = append(b.Segments, s)
	}
	return b
}

// InheritWindows takes the windows of the channel's former origin. The channel is withdrawn, or has gone on from them.
// Those that have long stood still are left out: new viewers would look for their segments in vain.
func (pub *Publication) InheritWindows(all map[string]*live.Before, now time.Time) {
	maps.DeleteFunc(all, func(_ string, b *live.Before) bool { return now.Sub(b.Last().End()) > seam.MaxHole })
	pub.left = farewell{windows: all}
	pub.before = all
	for _, r := range pub.renditions {
		r.before = all[r.Name]
		if r.from < len(r.log) {
			r.publishVersion()
		}
	}
}

// forgetBefore forgets the windows of the former origin once one of them has left. A rendition that begins after that
// begins as a new one does.
func (pub *Publication) forgetBefore() {
	if !slices.ContainsFunc(pub.renditions, func(r *Rendition) bool { return r.before == nil && pub.before[r.Name] != nil }) {
		return
	}
	pub.before, pub.left = nil, farewell{}
	for _, r := range pub.renditions {
		if r.awaitsFirst() {
			r.before = nil
		}
	}
}

// slideBefore removes the segments of the former origin that a window with the rendition's own would no longer list.
func (r *Rendition) slideBefore() {
	if r.before == nil || r.from == len(r.log) {
		return
	}
	left := r.rule.least()
	for _, s := range r.log[r.from:] {
		left -= s.Duration
	}
	if r.before.Last().Number >= r.log[r.from].Number {
		left = 0
	}
	r.before = r.before.Shortened(left, r.rule.rotation)
}

// awaitsFirst reports whether the newest segment of the rendition is still that of the former origin.
func (r *Rendition) awaitsFirst() bool {
	return r.before != nil && r.open == nil && r.BehindLast() <= r.before.Last().Number+1
}

// takeOver has a rendition of that format go on right behind the last segment of the former origin, which has stopped.
// Players switch by number among video renditions, so those begin with the same.
func (r Writer) takeOver(format pushed.Format, now time.Time) {
	last := r.before.Last()
	isVideo := func(s *media.Segment) bool { return s.Init != nil && s.HasVideo() }
	r.startWindow(now)
	r.next, r.skippedNumbers = last.Number+1, 0
	for _, b := range r.pub.before {
		if isVideo(b.Last()) && isVideo(last) {
			r.next = max(r.next, b.Last().Number+1)
		}
	}
	r.timeline, r.format, r.placed = last.Timeline, format, true
	r.date, r.slew = last.End(), last.Slew
}
