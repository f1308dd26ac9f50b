package replica

import (
	"slices"
	"time"

	"weir/origin/internal/channel/packager"
	"weir/origin/internal/redundancy/failover"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/redundancy/splice"
)

// servesOwn reports whether a follower that lags answers its viewers itself: either origin still lists its own
// segments of a split, so the leader's playlists contradict what they have seen.
func (ro *Role) servesOwn(now time.Time) bool {
	return now.Before(ro.watchedUntil) || (ro.forked() || ro.peerForked) && !ro.Lags.Load() && now.Sub(ro.updatedAt) < joinWithin
}

// joinsBy returns the deadline for the winner's next update. Until then the loser of a split keeps its own segments.
func (ro *Role) joinsBy(now time.Time) time.Time {
	return now.Add(ro.pub.TargetDuration() + joinWithin)
}

// forked reports whether the channel still lists segments of a split that the other origin does not have.
func (ro *Role) forked() bool {
	return slices.ContainsFunc(ro.pub.Renditions(), func(r *packager.Rendition) bool { return r.Status().Settled > r.Status().ListedFrom })
}

// countsUp reports whether the channel has lost a split, and its discontinuity numbers are still below the winner's.
func (ro *Role) countsUp() bool {
	lost, timeline := !ro.watchedUntil.IsZero(), uint64(0)
	for _, r := range ro.pub.Renditions() {
		lost, timeline = lost || r.Status().Settled > 0, max(timeline, r.Status().Timeline)
	}
	return lost && !ro.Leading && timeline < ro.pub.Status().Lines.Latest.Number
}

// spareFork lets the follower keep the segments that its viewers have seen during a split.
func (s *session) spareFork() {
	pub, sw := s.ro.pub, s.ro.switcher
	w := pair.Winner{Timeline: pub.Status().Lines.Latest.Number, Pace: sw.OnAir.Pace(s.opened), Part: pub.Rule().Part, Unseen: unseenSince(pub.Renditions(), s.opened.Add(-s.holding.Idle))}
	for _, r := range pub.Renditions() {
		w.Renditions = append(w.Renditions, pair.Position{Name: r.Name, Log: r.Whole(), Cursor: s.cursor(r).Cursor, Next: r.Status().Next, Date: r.Status().Date, Average: r.AverageDuration()})
	}
	var floor *pair.Floor
	floor, s.bridge = w.PlanJoin(s.holding)
	if floor != nil {
		sw.Floor = sw.Floor.Raised(*floor)
	}
}

// unseenSince returns the earliest date at which the loser of a split may join, if its last media came at seen by this
// origin's clock; zero: any. That admits the segment that was being encoded a moment later, so viewers see less than
// a segment twice. The loser's dates cannot tell: a failover in the split shifts those of one origin.
func unseenSince(all packager.Renditions, seen time.Time) time.Time {
	if all.Alive() == 0 {
		return time.Time{}
	}
	lead := all.Lead().Status()
	at, begins := lead.Ends().Add(seen.Sub(lead.Last)+failover.Settle), lead.Date
	if next := begins.Add(lead.AverageDuration()); !next.After(at) {
		begins = next
	}
	for _, s := range slices.Backward(lead.Window) {
		if begins.After(at) {
			begins = s.Date
		}
	}
	return begins.Add(-lead.AverageDuration() / 2) // other renditions begin that segment a little earlier or later
}

// awaitsVideo reports whether a rendition without video waits with its join after a split, until those with
// video have joined: see [splice.AudioTrails].
func (s *session) awaitsVideo(r *packager.Rendition, now time.Time) bool {
	pub := s.ro.pub
	return s.cursor(r).Joining() && pub.Rule().Part > 0 && !r.HasVideo() && slices.ContainsFunc(pub.Renditions(), func(x *packager.Rendition) bool {
		delivers := x.HasVideo() && r.Status().Last.Sub(x.Status().Last) < r.TargetDuration()
		return delivers && (s.cursor(x).Joining() || now.Sub(s.cursor(x).Joined()) < splice.AudioTrails)
	})
}

// losesParts reports whether an update would take back parts that this origin has listed.
func losesParts(pub *packager.Publication, x pair.RenditionUpdate) bool {
	r := pub.Renditions().Named(x.Name)
	return r != nil && r.Status().Open != nil && !x.Join && x.Rewind == nil && x.Parts(r.Status().Open.Number) < len(r.Status().Parts)
}
