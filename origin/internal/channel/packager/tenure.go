package packager

import (
	"time"

	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// A channel that moves within a fleet begins a new window at its next origin, above all numbers that earlier
// generations can have used. Its playlists cannot list their last segments: it may not know them, and players stop if a
// number that they have seen gets another URI.

const (
	// maxSkew is by how much the clocks of two origins may differ.
	maxSkew = 5 * time.Second
	// burst is how many numbers an origin may use at once, for segments that have waited for a lost one.
	burst = 3
	// maxMoves bounds the generations that are taken to have published since a floor.
	maxMoves = 1 << 12
)

// Inherit takes the target durations of an earlier generation, unless the operator has configured another since.
func (pub *Publication) Inherit(from *recording.ChannelState, now time.Time) {
	t := &pub.target
	if pub.rule == nil {
		t.setRule(from.Target, 1)
	}
	pub.rule.Chosen, pub.rule.configured = from.TargetChosen, from.TargetConfigured
	pub.rule.Part = from.Part
	if pub.Config.NoParts {
		pub.rule.Part = 0
	}
	t.change(from.Target)
	t.applyConfigured(now)
}

// ClockFloor returns the floor of a channel of which nothing is known: that of one which starts now.
func ClockFloor(now time.Time) recording.Floor {
	return recording.Floor{Reservation: recording.FirstReservation(secondsSince2025(now), now), Timeline: FirstTimeline(now) - 1}
}

// AheadOfClock returns how long it takes until a channel that starts anew gets numbers above next.
func AheadOfClock(next uint64, now time.Time) time.Duration {
	return time.Duration(int64(next)+1-int64(secondsSince2025(now))) * time.Second
}

// Floor returns how far the channel has published.
func (pub *Publication) Floor(t *recording.Tenure, now time.Time) recording.Floor {
	if t.Floor != nil {
		return *t.Floor
	}
	// The other origin of a pair may still publish.
	f := recording.Floor{Generation: t.Generation, Timeline: max(pub.status.Lines.Latest.Number, pub.renditions.timeline()), Final: t.Yielded && pub.gate == nil}
	f.Edge = pub.Edge()
	if pub.renditions.Alive() == 0 && !pub.left.edge.Date.IsZero() {
		f.Edge = pub.left.edge
	}
	each := pub.TargetDuration()
	for _, r := range pub.renditions {
		f.Date = sequence.Later(f.Date, r.date)
		if !r.gone {
			each = min(each, r.AverageDuration())
		}
	}
	f.Reservation = recording.LastReservation(pub.unusedFrom(), each, now)
	return f
}

// unusedFrom returns the first number that no rendition has used.
func (pub *Publication) unusedFrom() (next uint64) {
	if pub.rule != nil {
		next = pub.rule.first
	}
	for _, r := range pub.renditions {
		next = max(next, r.next+r.skippedNumbers)
		if r.open != nil {
			next = max(next, r.next+1)
		}
	}
	return next
}

// Succeed has all renditions go on above what the generations before t may have published until now. It returns their
// first number, and the floor for the splice. goesOn: media of that format continue the timeline, because the generation
// before has told where it stopped.
func (pub *Publication) Succeed(t *recording.Tenure, format string, now time.Time) (next uint64, _ pair.Floor, goesOn bool) {
	was := t.Floor
	next, line := was.Until, was.Timeline
	goesOn = was.Final && t.Generation == was.Generation+1 && len(pub.before) > 0 && was.Edge.Takes(format, now)
	// Each generation in between has reckoned like this, perhaps by a clock that is ahead, and has begun a timeline.
	if moves := min(t.Generation-min(t.Generation, was.Generation), maxMoves); !was.Final || moves != 1 {
		moves = max(1, moves)
		next = was.Ceiling(now.Add(time.Duration(moves)*2*maxSkew)) + moves*burst
		line += moves - 1 + uint64(max(0, now.Sub(was.At))/time.Minute) // as in [FirstTimeline]
	}
	next, line = max(next, pub.unusedFrom()), max(line, pub.status.Lines.Latest.Number, pub.renditions.timeline())
	goesOn = goesOn && next == was.Until && line == was.Timeline
	if pub.rule.Part > 0 && was.Generation > 0 && line > 0 && !goesOn {
		// hls.js places a new window by its numbers and mean duration, which the gap halves. It seeks to it only if that
		// is beyond all that it has buffered, and else stalls at the seam.
		next += uint64(pub.rule.least()/pub.rule.targetDuration()) + MinWindow
		pub.rule.bridged = next
	}
	pub.rule.first, pub.rule.Epoch, pub.status.Lines.Latest.Number = next, pub.Env.NewEpoch(now), line
	pub.firstUnused = nil // no rendition that the disk has lost was above the floor
	for _, r := range pub.renditions {
		r.newWindow = true
		r.skipNumbers(next)
	}
	pub.Log.Info("channel continues on this origin", "generation", t.Generation, "segment", next)
	return next, pair.Floor{Timeline: line, Next: map[string]uint64{}, Date: was.Date, NewWindow: true}, goesOn
}

// bridge lists a gap on the former timeline if first is the first segment after a move in low latency. Once its parts have
// stalled, hls.js 1.7 goes on only in a playlist that has the date or the timeline of its last segment.
func (r Writer) bridge(first *live.Segment, now time.Time) {
	if r.next != r.rule.bridged || r.BehindLast() == r.next || first.Upload == nil {
		return
	}
	gap := &live.Segment{Epoch: first.Epoch, Duration: time.Millisecond, Init: first.Init}
	r.next, r.timeline, r.date = r.next-1, r.timeline-1, r.date.Add(-gap.Duration)
	r.appendSegment(gap, now)
	gap.Name = dvr.SegmentName(gap.Epoch, gap.Number, first.Upload.Format.Extension(first.Upload.Path)) // FFmpeg checks it
	r.timeline++
}
