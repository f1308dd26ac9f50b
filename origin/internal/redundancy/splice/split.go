package splice

import (
	"slices"
	"time"

	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/redundancy/pair"
)

// How a split ends: the loser keeps what its viewers have seen, and joins the winner.

// A fork limits the splice that was on air when this origin lost a split. Until a rendition joins the winner, the splice
// completes its open segment, and goes on as far as the winner's bridge allows.
type fork struct {
	epoch  string            // of its segments, while the channel has the winner's
	open   map[string]uint64 // by rendition: the segment that was open when the winner's session began
	bridge *pair.Bridge
}

// BeginFork lets the splice on air go on as a fork.
func (sw *Switcher) BeginFork() {
	if sp := sw.OnAir; sp != nil && sp.begun {
		sp.tracks = slices.DeleteFunc(sp.tracks, func(t *track) bool { return t.next == 0 })
		sp.resetFork(sw.Pub.Rule().Epoch)
		sw.Finishing = sp
	}
}

// resetFork limits the splice to the segments that are open now.
func (sp *Splice) resetFork(epoch string) {
	sp.fork = &fork{epoch: epoch, open: map[string]uint64{}}
	for _, t := range sp.tracks {
		if t.owns {
			sp.fork.open[t.to.Name] = t.to.Status().Next
		}
	}
}

// Replan limits a fork to its open segments, since the winner plans anew, and returns its pace.
func (sp *Splice) Replan(now time.Time) pair.Pace {
	sp.resetFork(sp.fork.epoch)
	return sp.Pace(now)
}

// Joined takes a rendition out of a fork, since the winner's segments follow.
func (sw *Switcher) Joined(name string) {
	if sp := sw.Finishing; sp != nil {
		sp.tracks = slices.DeleteFunc(sp.tracks, func(t *track) bool { return t.to.Name == name })
	}
}

// Bridge lets the fork go on as far as the winner allows, if there is one.
func (sw *Switcher) Bridge(b *pair.Bridge, now time.Time) {
	if sw.Finishing != nil && sw.In.State() == ingest.StateLive {
		sw.Finishing.fork.bridge = b
		sw.flowFork(now)
	}
}

// flowFork publishes what the source of the fork has delivered, if there is one.
func (sw *Switcher) flowFork(now time.Time) {
	sp, pub := sw.Finishing, sw.Pub
	if sp == nil {
		return
	}
	pub.InEpoch(sp.fork.epoch, func() {
		for _, t := range sp.tracks {
			if t.owns || sp.fork.bridge != nil {
				sp.copyTrack(pub, t, now)
			}
		}
	})
}

// exceedsFork reports whether the splice is a fork that must not list these parts of s. A fork lists neither gaps nor
// discontinuities, for which the winner has left no numbers.
func (sp *Splice) exceedsFork(t *track, s *live.Segment, parts []live.Part) bool {
	r := t.to.Status()
	if sp.fork == nil || r.Next == sp.fork.open[r.Name] {
		return false
	}
	follows := s.Upload != nil && !r.NewWindow && sp.timeline(t, s) == r.Timeline && s.Date.Add(t.shift).Sub(r.Date).Abs() <= pushed.Continuity
	return !follows || !sp.fork.bridge.Allows(r.Name, r.Next, r.Date.Add(max(s.Duration, live.Total(parts))))
}

// MaxLag is how far the follower of a pair may lag before it passes its viewers to the leader.
const MaxLag = time.Second

// Pace returns where the splice's encoder is, if a bridge helps: it delivers parts, and its audio is not muxed with
// video. A bridge ends in mid-segment, where muxed audio makes hls.js hold a frame until the next key frame.
func (sp *Splice) Pace(now time.Time) pair.Pace {
	for _, t := range sp.tracks {
		delivers := t.to.Whole().HasParts() && now.Sub(t.from.Status().Last) < t.to.Rule().Part+MaxLag
		muxed := t.to.HasVideo() && pushed.HasAudio(t.to.Status().Tracks)
		if delivers && !muxed && t.from == sp.from.In.Pub.Renditions().Lead() {
			return pair.Pace{Reached: t.to.Ends().Add(now.Sub(t.to.Status().Last)), Segment: t.from.UsualDuration()}
		}
	}
	return pair.Pace{}
}
