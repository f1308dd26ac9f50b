package packager

import (
	"slices"
	"time"

	"weir/origin/internal/input/sequence"
)

// After returns now, or a moment after the last decision if the clock that dated that one is ahead.
func After(last, now time.Time) time.Time { return sequence.Later(now, last.Add(time.Millisecond)) }

// Maintain drops dead renditions and expired date ranges, and notes if the channel has stalled.
func (pub *Publication) Maintain(now time.Time) {
	if pub.rule != nil {
		pub.dropDeadRenditions(now)
		// After a restart of the origin the encoder has as long to come back.
		silent := !pub.status.First.IsZero() && now.Sub(sequence.Later(pub.renditions.Latest(), pub.status.Resumed)) > pub.rule.silence()
		pub.status.Stalled = pub.status.Stalled || silent && !slices.ContainsFunc(pub.renditions, func(r *Rendition) bool { return r.ended })
	}
	for _, r := range pub.renditions {
		r.forgetOutrun(now)
	}
	pub.expireRanges()
	pub.forgetBefore()
}

// minDeadAfter is the least that deadAfter returns, however short the segments are: an encoder that
// makes this rendition alone takes as long to restart.
const minDeadAfter = 15 * time.Second

// dropDeadRenditions drops renditions that stopped while others continue. Their playlists become
// 410, on which hls.js and others switch to another rendition at once; with a playlist that no
// longer changes they would wait for ever.
func (pub *Publication) dropDeadRenditions(now time.Time) {
	if len(pub.renditions) < 2 {
		return
	}
	if pub.allSilent(now) {
		return // their encoder is away, and may come back
	}
	for _, x := range pub.renditions {
		r := pub.Writer(x)
		since := sequence.Later(r.last, pub.status.Resumed) // after all were away they come back one by one, and each has the same time for it
		if r.gone && r.newWindow || r.ended || r.last.IsZero() || now.Sub(since) <= r.deadAfter() {
			continue
		}
		// While the others still list segments from before it stopped, a rendition that comes back
		// continues its playlist. Later it begins a new window.
		long := now.Sub(since) > max(pub.rule.window, pub.Rejoin)
		if r.gone && !long {
			continue
		}
		if !r.gone {
			pub.Log.Warn("rendition is dead: it publishes nothing while others do, and its playlist is 410", "rendition", r.Name, "age", now.Sub(r.last))
		}
		pub.Batch(now, func() {
			r.CloseSegment(now)
			r.gone, r.newWindow = true, long
			r.publishVersion()
		}, x)
		r.record(0, now)
	}
}

// deadAfter is how long a rendition may publish nothing, while others do, before it counts as dead.
// If its encoder cuts segments longer than the target duration, it has the time of three of them
// (Patience is two). A lost segment, for which those after it wait, never makes a rendition dead.
func (r *Rendition) deadAfter() time.Duration {
	return max(6*r.TargetDuration(), 2*r.TargetDuration()+r.rule.Hold, r.Reorder.Patience*3/2, minDeadAfter)
}

// noteResumed is called when a segment or a part is about to be published. It notes when publishing resumes after
// all renditions had stalled.
func (pub *Publication) noteResumed(now time.Time) {
	if pub.status.Stalled || pub.allSilent(now) {
		pub.status.Resumed, pub.status.Stalled = now, false
	}
}

// allSilent reports whether all renditions have been silent for longer than the rule allows.
func (pub *Publication) allSilent(now time.Time) bool {
	return !slices.ContainsFunc(pub.renditions, func(r *Rendition) bool { return now.Sub(r.last) <= pub.rule.silence() })
}

// IdleFor is how long a channel is kept after its encoder's last upload.
const IdleFor = time.Hour

// Withdraw takes all playlists out of service. Segments stay for as long as players that loaded a
// playlist may request them.
func (pub *Publication) Withdraw(now time.Time) {
	edge := pub.Edge()
	pub.View.Withdraw()
	pub.status.Revision++
	pub.status.First = time.Time{} // if the encoder comes back, the multivariant playlist waits for its renditions again
	pub.Batch(now, func() {
		for _, r := range pub.renditions {
			pub.Writer(r).CloseSegment(now)
		}
		if pub.renditions.Alive() > 0 {
			pub.left, pub.before = farewell{edge, pub.Windows()}, nil
		}
		for _, r := range pub.renditions {
			r.gone, r.newWindow, r.before = true, true, pub.before[r.Name]
			pub.Writer(r).record(0, now)
			r.delist(len(r.log), now)
			r.publishVersion()
		}
	}, pub.renditions...)
}

// Rest prepares a withdrawn channel for an encoder that starts on demand.
func (pub *Publication) Rest() {
	pub.target.onDemand = true
	pub.status.First, pub.status.Stalled = time.Time{}, true
	for _, r := range pub.renditions {
		r.skipNumbers(r.next + r.skippedNumbers) // the new window needs no gaps for what a restart has lost
	}
}

// Rests reports whether a channel that starts on demand lists nothing.
func (pub *Publication) Rests() bool { return pub.target.onDemand && pub.renditions.Alive() == 0 }

// Close releases all published media.
func (pub *Publication) Close() {
	pub.status.Closed = true
	if pub.gate != nil {
		pub.gate.Drop()
	}
	for _, r := range pub.renditions {
		pub.Writer(r).dropOpen() // a feed releases its own
		for _, s := range r.log {
			if s.Upload != nil {
				pub.Store.Release(s.Upload)
			}
		}
		for _, i := range r.inits {
			pub.Store.Release(i.Upload)
		}
		r.log, r.inits, r.delisted, r.from, r.open, r.parts, r.gone = nil, nil, nil, 0, nil, nil, true
		r.publishVersion()
	}
	pub.gate.Touch() // a session ends
}
