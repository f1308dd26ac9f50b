package origin

import (
	"slices"
	"time"

	"weir/origin/internal/failover"
	"weir/origin/internal/pair"
)

// servesOwn reports whether a follower that lags answers its viewers itself: either origin still lists its own
// segments of a split, so the leader's playlists contradict what they have seen.
func (ro *role) servesOwn(now time.Time) bool {
	return now.Before(ro.watchedUntil) || (ro.forked() || ro.peerForked) && !ro.behind.Load() && now.Sub(ro.updatedAt) < joinWithin
}

// joinsBy returns the deadline for the winner's next update. Until then the loser of a split keeps its own segments.
func (ro *role) joinsBy(now time.Time) time.Time {
	return now.Add(ro.pub.target.duration() + joinWithin)
}

// forked reports whether the channel still lists segments of a split that the other origin does not have.
func (ro *role) forked() bool {
	return slices.ContainsFunc(ro.pub.renditions, func(r *rendition) bool { return r.settled > r.listedFrom() })
}

// countsUp reports whether the channel has lost a split, and its discontinuity numbers are still below the winner's.
func (ro *role) countsUp() bool {
	lost := !ro.watchedUntil.IsZero() || slices.ContainsFunc(ro.pub.renditions, func(r *rendition) bool { return r.settled > 0 })
	return lost && !ro.leading && ro.pub.renditions.timeline() < ro.pub.lines.Latest.Number
}

// spareFork lets the follower keep the segments that its viewers have seen during a split.
func (s *session) spareFork() {
	pub, sw := s.ro.pub, s.ro.switcher
	w := pair.Winner{Timeline: pub.lines.Latest.Number, Pace: sw.onAir.pace(s.opened), Part: pub.target.part(), Unseen: unseenSince(pub.renditions, s.opened.Add(-s.holding.Idle))}
	for _, r := range pub.renditions {
		w.Renditions = append(w.Renditions, pair.Position{Name: r.name, Log: r.whole(), Cursor: s.cursor(r).Cursor, Next: r.next, Date: r.date, Average: r.averageDuration()})
	}
	var floor *pair.Floor
	if floor, s.bridge = w.PlanJoin(s.holding); floor != nil {
		sw.floor = sw.floor.Raised(*floor)
	}
}

// unseenSince returns the earliest date at which the loser of a split may join, if its last media came at seen by this
// origin's clock; zero: any. That admits the segment that was being encoded a moment later, so viewers see less than
// a segment twice. The loser's dates cannot tell: a failover in the split shifts those of one origin.
func unseenSince(all renditions, seen time.Time) time.Time {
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

// awaitsVideo reports whether a rendition without video waits with its join after a split, until those with
// video have joined: see [audioTrails].
func (s *session) awaitsVideo(r *rendition, now time.Time) bool {
	pub := s.ro.pub
	return s.cursor(r).Joining() && pub.target.part() > 0 && !r.hasVideo() && slices.ContainsFunc(pub.renditions, func(x *rendition) bool {
		delivers := x.hasVideo() && r.last.Sub(x.last) < r.targetDuration()
		return delivers && (s.cursor(x).Joining() || now.Sub(s.cursor(x).Joined()) < audioTrails)
	})
}

// losesParts reports whether an update would take back parts that this origin has listed.
func losesParts(pub *publication, x pair.RenditionUpdate) bool {
	r := pub.renditions.named(x.Name)
	return r != nil && r.open != nil && !x.Join && x.Rewind == nil && x.Parts(r.open.Number) < len(r.parts)
}
