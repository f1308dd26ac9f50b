package origin

import (
	"slices"
	"time"

	"weir/origin/internal/failover"
	"weir/origin/internal/live"
	"weir/origin/internal/pair"
	"weir/origin/internal/pushed"
)

// How a split ends: the loser keeps what its viewers have seen, and joins the winner.

// A fork limits the splice that was on air when this origin lost a split. Until a rendition joins the winner, the splice
// completes its open segment, and goes on as far as the winner's bridge allows.
type fork struct {
	epoch  string            // of its segments, while the channel has the winner's
	open   map[string]uint64 // by rendition: the segment that was open when the winner's session began
	bridge *pair.Bridge
}

// beginFork lets the splice on air go on as a fork.
func (c *channel) beginFork() {
	if sp := c.switcher.onAir; sp != nil && sp.begun {
		sp.tracks = slices.DeleteFunc(sp.tracks, func(t *track) bool { return t.next == 0 })
		sp.resetFork(c.pub.rule.epoch)
		c.switcher.finishing = sp
	}
}

// resetFork limits the splice to the segments that are open now.
func (sp *splice) resetFork(epoch string) {
	sp.fork = &fork{epoch: epoch, open: map[string]uint64{}}
	for _, t := range sp.tracks {
		if t.owns {
			sp.fork.open[t.to.name] = t.to.next
		}
	}
}

// flowFork publishes what the source of the fork has delivered, if there is one.
func (c *channel) flowFork(now time.Time) {
	sp, pub := c.switcher.finishing, c.pub
	if sp == nil {
		return
	}
	winnerEpoch := pub.rule.epoch
	pub.rule.epoch = sp.fork.epoch
	for _, t := range sp.tracks {
		if t.owns || sp.fork.bridge != nil {
			sp.copyTrack(pub, t, now)
		}
	}
	pub.rule.epoch = winnerEpoch
}

// exceedsFork reports whether the splice is a fork that must not list these parts of s. A fork lists neither gaps nor
// discontinuities, for which the winner has left no numbers.
func (sp *splice) exceedsFork(t *track, s *live.Segment, parts []live.Part) bool {
	r := t.to
	if sp.fork == nil || r.next == sp.fork.open[r.name] {
		return false
	}
	follows := s.Upload != nil && !r.newWindow && sp.timeline(t, s) == r.timeline && s.Date.Add(t.shift).Sub(r.date).Abs() <= pushed.Continuity
	return !follows || !sp.fork.bridge.Allows(r.name, r.next, r.date.Add(max(s.Duration, live.Total(parts))))
}

// pace returns where the splice's encoder is, if a bridge helps: it delivers parts, and its sound is not muxed with
// pictures. A bridge ends in mid-segment, where muxed sound makes hls.js hold a picture until the next key frame.
func (sp *splice) pace(now time.Time) pair.Pace {
	for _, t := range sp.tracks {
		delivers := t.to.whole().HasParts() && now.Sub(t.from.last) < t.to.rule.part+maxLag
		muxed := t.to.hasPictures() && pushed.HasAudio(t.to.tracks)
		if delivers && !muxed && t.from == sp.from.in.pub.renditions.lead() {
			return pair.Pace{Reached: t.to.ends().Add(now.Sub(t.to.last)), Segment: t.from.usualDuration()}
		}
	}
	return pair.Pace{}
}

// servesOwn reports whether a follower that lags answers its viewers itself: either origin still lists its own
// segments of a split, so the leader's playlists contradict what they have seen.
func (c *channel) servesOwn(now time.Time) bool {
	return now.Before(c.role.watchedUntil) || (c.forked() || c.role.peerForked) && !c.role.behind.Load() && now.Sub(c.role.updatedAt) < joinWithin
}

// joinsBy returns the deadline for the winner's next update. Until then the loser of a split keeps its own segments.
func (c *channel) joinsBy(now time.Time) time.Time { return now.Add(c.targetDuration() + joinWithin) }

// forked reports whether the channel still lists segments of a split that the other origin does not have.
func (c *channel) forked() bool {
	return slices.ContainsFunc(c.pub.renditions, func(r *rendition) bool { return r.settled > r.listedFrom() })
}

// countsUp reports whether the channel has lost a split, and its discontinuity numbers are still below the winner's.
func (c *channel) countsUp() bool {
	lost := !c.role.watchedUntil.IsZero() || slices.ContainsFunc(c.pub.renditions, func(r *rendition) bool { return r.settled > 0 })
	return lost && !c.role.leading && c.pub.renditions.timeline() < c.pub.lines.Latest.Number
}

// unseenSince returns the earliest date at which the loser of a split may join, if its last media came at seen by this
// origin's clock; zero: any. That admits the segment that was being encoded a moment later, so viewers see less than
// a segment twice. The loser's dates cannot tell: a failover in the split shifts those of one origin.
func (all renditions) unseenSince(seen time.Time) time.Time {
	if all.alive() == 0 {
		return time.Time{}
	}
	lead := all.lead()
	at, begins := lead.ends().Add(seen.Sub(lead.last)+failover.Settle), lead.date
	if next := begins.Add(lead.averageDuration()); !next.After(at) {
		begins = next
	}
	for _, s := range slices.Backward(lead.log[lead.from:]) {
		if begins.After(at) {
			begins = s.Date
		}
	}
	return begins.Add(-lead.averageDuration() / 2) // other renditions begin that segment a little earlier or later
}

// awaitsPictures reports whether a rendition without pictures waits with its join after a split, until those with
// pictures have joined: see [soundTrails].
func (s *session) awaitsPictures(r *rendition, now time.Time) bool {
	pub := s.c.pub
	return s.cursor(r).Joining() && pub.partTarget() > 0 && !r.hasPictures() && slices.ContainsFunc(pub.renditions, func(x *rendition) bool {
		delivers := x.hasPictures() && r.last.Sub(x.last) < r.targetDuration()
		return delivers && (s.cursor(x).Joining() || now.Sub(s.cursor(x).Joined()) < soundTrails)
	})
}

// losesParts reports whether an update would take back parts that this origin has listed.
func (pub *publication) losesParts(x pair.RenditionUpdate) bool {
	r := pub.renditions.named(x.Name)
	return r != nil && r.open != nil && !x.Join && x.Rewind == nil && x.Parts(r.open.Number) < len(r.parts)
}

// spareFork lets the follower keep the segments that its viewers have seen during a split.
func (s *session) spareFork() {
	pub, sw := s.c.pub, s.c.switcher
	w := pair.Winner{Timeline: pub.lines.Latest.Number, Pace: sw.onAir.pace(s.opened), Part: pub.partTarget(), Unseen: pub.renditions.unseenSince(s.opened.Add(-s.holding.Idle))}
	for _, r := range pub.renditions {
		w.Renditions = append(w.Renditions, pair.Position{Name: r.name, Log: r.whole(), Cursor: s.cursor(r).Cursor, Next: r.next, Date: r.date, Average: r.averageDuration()})
	}
	var floor *pair.Floor
	if floor, s.bridge = w.PlanJoin(s.holding); floor != nil {
		sw.floor = sw.floor.Raised(*floor)
	}
}

// join fills the numbers between what the rendition published in a split and the leader's segment with gaps.
func (pub *publication) join(r *rendition, x *pair.Segment, now time.Time) {
	if r.open != nil && x.Number > r.open.Number {
		pub.closeFork(r, now)
	}
	r.settled, r.next = x.Number, r.behindLast()
	switch {
	case len(r.log) == r.from || x.Number < r.next:
	case x.Number-r.next > maxGaps || r.date.Sub(x.Date) > r.targetDuration():
		r.delist(len(r.log), now)
	default:
		r.skippedNumbers = x.Number - r.next
		pub.fillSkipped(r, r.log[len(r.log)-1].Epoch, x.Date, now)
	}
}

// closeFork completes the segment that a rendition has left open in a split.
func (pub *publication) closeFork(r *rendition, now time.Time) {
	winnerEpoch := pub.rule.epoch
	pub.closeOpen(r, now)
	pub.rule.epoch, pub.borrowed = winnerEpoch, true
}
