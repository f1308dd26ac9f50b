package packager

import (
	"time"

	"weir/origin/internal/pair"
	"weir/origin/internal/recording"
	"weir/origin/internal/sequence"
)

// A channel that moves within a fleet begins a new window at its next origin, above all numbers that earlier
// generations can have used. It cannot list their last segments: it does not know them, and players stop if a number
// that they have seen gets another URI.

const (
	// maxSkew is by how much the clocks of two origins may differ.
	maxSkew = 5 * time.Second
	// burst is how many numbers an origin may use at once, for segments that have waited for a lost one.
	burst = 3
	// maxMoves bounds the generations that are taken to have published since a floor.
	maxMoves = 1 << 12
)

// Tenure returns the channel's placement; nil: the origin is in no fleet. It takes no lock.
func (pub *Publication) Tenure() *recording.Tenure { return pub.tenure.Load() }

// Placed reports whether a fleet expects this origin to publish the channel.
func (pub *Publication) Placed() bool {
	t := pub.Tenure()
	return t != nil && !t.Yielded && pub.State() != StateRemoved
}

// SetTenure replaces the channel's placement.
func (pub *Publication) SetTenure(t recording.Tenure) {
	pub.tenure.Store(&t)
	pub.Touch()
}

// adoptTenure takes the placement that the disk or the other origin of a pair has, unless this origin knows a later one.
func (pub *Publication) adoptTenure(t *recording.Tenure) {
	if own := pub.Tenure(); t != nil && (own == nil || t.Generation >= own.Generation) {
		next := *t
		next.Yielded = own != nil && own.Yielded && own.Generation == t.Generation
		pub.tenure.Store(&next)
	}
}

// Inherit takes the target durations of an earlier generation, unless the operator has configured another since.
func (t *Target) Inherit(from *recording.ChannelState, now time.Time) {
	pub := t.pub
	if pub.Rule == nil {
		t.setRule(from.Target, 1)
	}
	pub.Rule.Chosen, pub.Rule.configured = from.TargetChosen, from.TargetConfigured
	if pub.Rule.Part = from.Part; pub.Config.NoParts {
		pub.Rule.Part = 0
	}
	t.change(from.Target)
	t.ApplyConfigured(now)
}

// ClockFloor returns the floor of a channel of which nothing is known: that of one which starts now.
func ClockFloor(now time.Time) recording.Floor {
	return recording.Floor{Reservation: recording.FirstReservation(secondsSince2025(now), now), Timeline: FirstTimeline(now) - 1}
}

// Floor returns how far the channel has published. The channel must have a tenure.
func (pub *Publication) Floor(now time.Time) recording.Floor {
	t := pub.Tenure()
	if t.Floor != nil {
		return *t.Floor
	}
	// The other origin of a pair may still publish.
	f := recording.Floor{Generation: t.Generation, Timeline: max(pub.Lines.Latest.Number, pub.Renditions.Timeline()), Final: t.Yielded && pub.Mirror.Gate == nil}
	each := pub.Target.Duration()
	for _, r := range pub.Renditions {
		if f.Date = sequence.Later(f.Date, r.Date); !r.Gone {
			each = min(each, r.AverageDuration())
		}
	}
	f.Reservation = recording.LastReservation(pub.unusedFrom(), each, now)
	return f
}

// unusedFrom returns the first number that no rendition has used.
func (pub *Publication) unusedFrom() (next uint64) {
	if pub.Rule != nil {
		next = pub.Rule.first
	}
	for _, r := range pub.Renditions {
		if next = max(next, r.Next+r.SkippedNumbers); r.Open != nil {
			next = max(next, r.Next+1)
		}
	}
	return next
}

// Succeed is called before an encoder goes on air. If that is the first of a tenure, all renditions go on above what
// earlier generations may have published until now, and Succeed returns the floor for its splice. Otherwise it returns f.
func (pub *Publication) Succeed(f *pair.Floor, now time.Time) *pair.Floor {
	t := pub.Tenure()
	if t == nil || t.Floor == nil {
		return f
	}
	was := t.Floor
	next, line := was.Until, was.Timeline
	// Each generation in between has reckoned like this, perhaps by a clock that is ahead, and has begun a timeline.
	if moves := min(t.Generation-min(t.Generation, was.Generation), maxMoves); !was.Final || moves != 1 {
		moves = max(1, moves)
		next = was.Ceiling(now.Add(time.Duration(moves)*2*maxSkew)) + moves*burst
		line += moves - 1 + uint64(max(0, now.Sub(was.At))/time.Minute) // as in [FirstTimeline]
	}
	next, line = max(next, pub.unusedFrom()), max(line, pub.Lines.Latest.Number, pub.Renditions.Timeline())
	pub.Rule.first, pub.Rule.Epoch, pub.Lines.Latest.Number = next, pub.Env.NewEpoch(now), line
	pub.Disk.restored = false // no rendition that the disk has lost was above the floor
	for _, r := range pub.Renditions {
		r.NewWindow = true
		r.skipNumbers(next)
	}
	pub.SetTenure(recording.Tenure{Generation: t.Generation, Since: now, First: next, Stores: t.Stores})
	pub.Log.Info("channel continues on this origin", "generation", t.Generation, "segment", next)
	return f.Raised(pair.Floor{Timeline: line, Next: map[string]uint64{}, Date: was.Date, NewWindow: true})
}
