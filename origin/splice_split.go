package origin

import (
	"slices"
	"time"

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
func (sw *switcher) beginFork() {
	if sp := sw.onAir; sp != nil && sp.begun {
		sp.tracks = slices.DeleteFunc(sp.tracks, func(t *track) bool { return t.next == 0 })
		sp.resetFork(sw.pub.rule.epoch)
		sw.finishing = sp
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

// replan limits a fork to its open segments, since the winner plans anew, and returns its pace.
func (sp *splice) replan(now time.Time) pair.Pace {
	sp.resetFork(sp.fork.epoch)
	return sp.pace(now)
}

// joined takes a rendition out of a fork, since the winner's segments follow.
func (sp *splice) joined(name string) {
	sp.tracks = slices.DeleteFunc(sp.tracks, func(t *track) bool { return t.to.name == name })
}

// bridge lets the fork go on as far as the winner allows, if there is one.
func (sw *switcher) bridge(b *pair.Bridge, now time.Time) {
	if sw.finishing != nil && sw.pub.State() == StateLive {
		sw.finishing.fork.bridge = b
		sw.flowFork(now)
	}
}

// flowFork publishes what the source of the fork has delivered, if there is one.
func (sw *switcher) flowFork(now time.Time) {
	sp, pub := sw.finishing, sw.pub
	if sp == nil {
		return
	}
	pub.mirror.inEpoch(sp.fork.epoch, func() {
		for _, t := range sp.tracks {
			if t.owns || sp.fork.bridge != nil {
				sp.copyTrack(pub, t, now)
			}
		}
	})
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

// maxLag is how far the follower of a pair may lag before it passes its viewers to the leader.
const maxLag = time.Second

// pace returns where the splice's encoder is, if a bridge helps: it delivers parts, and its audio is not muxed with
// video. A bridge ends in mid-segment, where muxed audio makes hls.js hold a frame until the next key frame.
func (sp *splice) pace(now time.Time) pair.Pace {
	for _, t := range sp.tracks {
		delivers := t.to.whole().HasParts() && now.Sub(t.from.last) < t.to.rule.part+maxLag
		muxed := t.to.hasVideo() && pushed.HasAudio(t.to.tracks)
		if delivers && !muxed && t.from == sp.from.in.pub.renditions.lead() {
			return pair.Pace{Reached: t.to.ends().Add(now.Sub(t.to.last)), Segment: t.from.usualDuration()}
		}
	}
	return pair.Pace{}
}
