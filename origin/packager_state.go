package origin

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"weir/origin/internal/pair"
	"weir/origin/internal/sequence"
)

// State is the state of a channel, as its operator has set it.
type State uint8

// The states. From each but StateRemoved a channel can go to every other.
const (
	StateLive    State = iota // published as its encoder pushes it
	StateEnded                // EXT-X-ENDLIST; uploads are refused until it is resumed
	StateRemoved              // its playlists are 410, its media expire; uploads are refused until they are gone
)

func (s State) String() string { return [...]string{"live", "ended", "removed"}[s] }

// MarshalText implements [encoding.TextMarshaler].
func (s State) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler], for states restored from disk. An unknown
// one, which a later version wrote, becomes StateEnded, so that the channel is not live.
func (s *State) UnmarshalText(text []byte) error {
	for *s = StateLive; *s <= StateRemoved; *s++ {
		if s.String() == string(text) {
			return nil
		}
	}
	*s = StateEnded
	return nil
}

// parseState returns the state that a log names; "" is that of a live channel.
func parseState(text string) (s State) {
	if text != "" {
		_ = s.UnmarshalText([]byte(text)) // it accepts any text
	}
	return s
}

// A decision is the state that the operator has given a channel.
type decision struct {
	state     atomic.Uint32 // a [State]
	stateAt   time.Time     // when state was set last; zero: never
	tookState pair.Taken    // when this origin took that decision
	stored    bool          // state is as the disk had it
}

// State returns the state that the operator gave the channel. It takes no lock.
func (pub *publication) State() State { return State(pub.state.Load()) }

func (pub *publication) setState(s State, now time.Time) {
	pub.state.Store(uint32(s))
	pub.stateAt, pub.stored = after(pub.stateAt, now), false
	pub.tookState = pair.Taken{Date: pub.stateAt, At: now}
	if s == StateRemoved {
		pub.view.Remove()
	}
	pub.env.metrics.SetState(pub.name, s.String())
	pub.touch()
}

// after returns now, or a moment after the last decision if the clock that dated that one is ahead.
func after(last, now time.Time) time.Time { return sequence.Later(now, last.Add(time.Millisecond)) }

// start notes when the channel started to publish, and reports whether it does.
func (pub *publication) start(now time.Time) bool {
	if pub.rule == nil || pub.renditions.alive() == 0 {
		return false
	}
	pub.first = cmp.Or(pub.first, now)
	return true
}

// maintain drops dead renditions and expired date ranges, and warns if the channel has stalled.
func (pub *publication) maintain(now time.Time) {
	pub.dropDeadRenditions(now)
	pub.warnIfStalled(now)
	pub.ranges.expire()
}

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
	window := pub.rule.window
	if pub.hidden() {
		window = max(window, pub.target.parent.config.Window)
	}
	for _, x := range pub.renditions {
		r := pub.writer(x)
		since := sequence.Later(r.last, pub.resumed) // after all were away they come back one by one, and each has the same time for it
		if r.gone && r.newWindow || r.ended || r.last.IsZero() || now.Sub(since) <= r.deadAfter() {
			continue
		}
		// While the others still list segments from before it stopped, a rendition that comes back
		// continues its playlist. Later it begins a new window.
		long := now.Sub(since) > window
		if r.gone && !long {
			continue
		}
		if !r.gone {
			pub.log.Warn("rendition is dead: it publishes nothing while others do, and its playlist is 410", "rendition", r.name, "age", now.Sub(r.last))
		}
		r.beginBatch()
		r.close(now)
		r.gone, r.newWindow = true, long
		r.publishVersion()
		r.endBatch()
		r.record(0, now)
	}
}

// deadAfter is how long a rendition may publish nothing, while others do, before it counts as dead.
// If its encoder cuts segments longer than the target duration, it has the time of three of them
// (Patience is two). A lost segment, for which those after it wait, never makes a rendition dead.
func (r *rendition) deadAfter() time.Duration {
	return max(6*r.targetDuration(), 2*r.targetDuration()+r.rule.hold, r.in.Patience*3/2, minDeadAfter)
}

// warnIfStalled logs once that the channel has stalled: the encoder cannot report it, and players
// wait.
func (pub *publication) warnIfStalled(now time.Time) {
	if pub.rule == nil || pub.stalled || pub.first.IsZero() {
		return
	}
	if slices.ContainsFunc(pub.renditions, func(r *rendition) bool { return r.ended }) {
		return // it has ended
	}
	last := pub.renditions.latest()
	if now.Sub(sequence.Later(last, pub.resumed)) > pub.rule.silence() { // after a restart of the origin the encoder has as long to come back
		if pub.stalled = true; pub.hidden() {
			return // its health is logged
		}
		pub.log.Warn("channel has stalled: its encoder pushes nothing that can be published",
			"age", now.Sub(sequence.Later(last, pub.since)).Round(time.Second), "last_push", now.Sub(pub.lastPush).Round(time.Second))
	}
}

// noteResumed is called when a segment is about to be published. It notes when publishing resumes after
// all renditions had stalled.
func (pub *publication) noteResumed(now time.Time) {
	for _, r := range pub.renditions {
		if now.Sub(r.last) <= pub.rule.silence() {
			return
		}
	}
	pub.resumed = now
	if pub.stalled {
		pub.stalled = false
		if !pub.hidden() {
			pub.log.Info("channel publishes again")
		}
	}
}

// idleFor is how long a channel is kept after its encoder's last upload.
const idleFor = time.Hour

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
	return pub.stateAt.Before(pub.env.clock.Ago(patience))
}

// withdraw takes all playlists out of service. Segments stay for as long as players that loaded a
// playlist may request them.
func (pub *publication) withdraw(now time.Time) {
	pub.view.Withdraw()
	pub.touch()
	pub.first = time.Time{} // if the encoder comes back, the multivariant playlist waits for its renditions again
	for _, x := range pub.renditions {
		r := pub.writer(x)
		r.beginBatch()
		r.close(now)
		r.gone, r.newWindow = true, true
		r.record(0, now)
		r.delist(len(r.log), now)
		r.publishVersion()
		r.endBatch()
	}
}

// reinstate serves the playlists of a withdrawn channel again.
func (pub *publication) reinstate() {
	pub.view.Reinstate()
	pub.touch()
}

// rest prepares a withdrawn channel for an encoder that starts on demand.
func (pub *publication) rest() {
	pub.first, pub.stalled = time.Time{}, true
	for _, r := range pub.renditions {
		r.skipNumbers(r.next + r.skippedNumbers) // the new window needs no gaps for what a restart has lost
	}
}

// close releases all published media.
func (pub *publication) close() {
	if pub.closed = true; pub.mirror.gate != nil {
		pub.mirror.gate.Drop()
	}
	for _, r := range pub.renditions {
		pub.writer(r).dropOpen() // a feed releases its own
		for _, s := range r.log {
			if s.Upload != nil {
				pub.store.Release(s.Upload)
			}
		}
		for _, i := range r.inits {
			pub.store.Release(i.Upload)
		}
		r.log, r.inits, r.delisted, r.from, r.open, r.parts, r.gone = nil, nil, nil, 0, nil, nil, true
		r.publishVersion()
	}
	pub.mirror.gate.Touch() // a session ends
}
