package origin

import (
	"slices"
	"time"

	"weir/origin/internal/sequence"
)

// idleFor is how long a channel is kept after its encoder's last upload.
const idleFor = time.Hour

// minDeadAfter is the least that deadAfter returns, however short the segments are: an encoder that
// makes this rendition alone takes as long to restart.
const minDeadAfter = 15 * time.Second

// dropDeadRenditions drops renditions that stopped while others continue. Their playlists become
// 410, on which hls.js and others switch to another rendition at once; with a playlist that no
// longer changes they would wait for ever.
func (pub *publication) dropDeadRenditions(now time.Time) {
	if pub.rule == nil || len(pub.renditions) < 2 {
		return
	}
	if !slices.ContainsFunc(pub.renditions, func(r *rendition) bool { return now.Sub(r.last) <= pub.rule.silence() }) {
		return // all have stopped: their encoder is away, and may come back
	}
	for _, r := range pub.renditions {
		since := sequence.Later(r.last, pub.resumed) // after all were away they come back one by one, and each has the same time for it
		if r.gone && r.newWindow || r.ended || r.last.IsZero() || now.Sub(since) <= r.deadAfter() {
			continue
		}
		// While the others still list segments from before it stopped, a rendition that comes back
		// continues its playlist. Later it begins a new window.
		long := now.Sub(since) > r.rule.window
		if r.gone && !long {
			continue
		}
		if !r.gone {
			pub.log.Warn("rendition is dead: it publishes nothing while others do, and its playlist is 410", "rendition", r.name, "age", now.Sub(r.last))
		}
		r.beginBatch()
		pub.closeFeed(r, now)
		r.gone, r.newWindow = true, long
		r.publishVersion()
		r.endBatch()
		pub.recordRendition(r, 0, now)
	}
}

// deadAfter is how long a rendition may publish nothing, while others do, before it counts as dead.
// If its encoder cuts segments longer than the target duration, it has the time of three of them
// (Patience is two). A lost segment, for which those after it wait, never makes a rendition dead.
func (r *rendition) deadAfter() time.Duration {
	return max(6*r.targetDuration(), 2*r.targetDuration()+r.rule.hold, r.in.Patience*3/2, minDeadAfter)
}

// warnIfSilent logs once that the channel stands still: the encoder cannot report it, and players
// wait.
func (pub *publication) warnIfSilent(now time.Time) {
	if pub.rule == nil || pub.silent || pub.first.IsZero() {
		return
	}
	if slices.ContainsFunc(pub.renditions, func(r *rendition) bool { return r.ended }) {
		return // it has ended
	}
	last := pub.renditions.latest()
	if now.Sub(sequence.Later(last, pub.resumed)) > pub.rule.silence() { // after a restart of the origin the encoder has as long to come back
		pub.silent = true
		pub.log.Warn("channel stands still: its encoder pushes nothing that can be published",
			"age", now.Sub(sequence.Later(last, pub.since)).Round(time.Second), "last_push", now.Sub(pub.lastPush).Round(time.Second))
	}
}

// noteIgnoredMPD logs once that MPDs keep coming for a channel of HLS playlists that stands still. The first few say
// nothing: an encoder that pushes both begins with its MPD.
func (pub *publication) noteIgnoredMPD() {
	if !pub.silent {
		return
	}
	if pub.ignoredMPDs++; pub.ignoredMPDs == 5 {
		pub.log.Warn("DASH push is ignored, since the channel came by HLS, RTMP or SRT before: push under another name, or remove the channel first (weir channel remove)")
	}
}

// noteResumed is called when a segment is about to be published. It notes when publishing resumes after
// all renditions were silent.
func (pub *publication) noteResumed(now time.Time) {
	for _, r := range pub.renditions {
		if now.Sub(r.last) <= pub.rule.silence() {
			return
		}
	}
	pub.resumed = now
	if pub.silent {
		pub.silent, pub.ignoredMPDs = false, 0
		pub.log.Info("channel publishes again")
	}
}

// finished reports whether a channel that its operator did not end has been without uploads for so
// long that it can be withdrawn. short: memory is scarce.
func (pub *publication) finished(now time.Time, short bool) bool {
	quiet := now.Sub(sequence.Later(pub.lastPush, pub.resumed)) // the origin may have been down for longer than idleFor
	if pub.store.Uploading > 0 {
		return false
	}
	if pub.rule == nil || pub.first.IsZero() { // nothing was ever published
		return quiet > sequence.StaleAfter
	}
	ended := len(pub.renditions) > 0
	var longest time.Duration
	for _, r := range pub.renditions {
		ended = ended && (r.ended || r.gone)
		longest = max(longest, r.longest)
	}
	if ended {
		return quiet > max(pub.rule.retention, 2*longest)
	}
	if short {
		return quiet > idleFor/6
	}
	return quiet > idleFor
}

// expired reports whether the channel's playlists can be withdrawn.
func (pub *publication) expired(now time.Time, short bool) bool {
	if pub.State() != StateEnded {
		return pub.finished(now, short)
	}
	patience := idleFor
	if short {
		patience /= 6
	}
	return now.Sub(pub.stateAt) > patience
}
