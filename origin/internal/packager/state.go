package packager

import (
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

// ParseState returns the state that a log names; "" is that of a live channel.
func ParseState(text string) (s State) {
	if text != "" {
		_ = s.UnmarshalText([]byte(text)) // it accepts any text
	}
	return s
}

// A decision is the state that the operator has given a channel.
type decision struct {
	state     atomic.Uint32 // a [State]
	StateAt   time.Time     // when state was set last; zero: never
	TookState pair.Taken    // when this origin took that decision
	Stored    bool          // state is as the disk had it
}

// State returns the state that the operator gave the channel. It takes no lock.
func (pub *Publication) State() State { return State(pub.state.Load()) }

// SetState sets the state that the operator has given the channel.
func (pub *Publication) SetState(s State, now time.Time) {
	pub.state.Store(uint32(s))
	pub.StateAt, pub.Stored = After(pub.StateAt, now), false
	pub.TookState = pair.Taken{Date: pub.StateAt, At: now}
	if s == StateRemoved {
		pub.View.Remove()
	}
	pub.Env.Metrics.SetState(pub.Name, s.String())
	pub.Touch()
}

// After returns now, or a moment after the last decision if the clock that dated that one is ahead.
func After(last, now time.Time) time.Time { return sequence.Later(now, last.Add(time.Millisecond)) }

// Maintain drops dead renditions and expired date ranges, and warns if the channel has stalled.
func (pub *Publication) Maintain(now time.Time) {
	pub.dropDeadRenditions(now)
	pub.warnIfStalled(now)
	pub.Ranges.expire()
}

// minDeadAfter is the least that deadAfter returns, however short the segments are: an encoder that
// makes this rendition alone takes as long to restart.
const minDeadAfter = 15 * time.Second

// dropDeadRenditions drops renditions that stopped while others continue. Their playlists become
// 410, on which hls.js and others switch to another rendition at once; with a playlist that no
// longer changes they would wait for ever.
func (pub *Publication) dropDeadRenditions(now time.Time) {
	if pub.Rule == nil || len(pub.Renditions) < 2 {
		return
	}
	if !slices.ContainsFunc(pub.Renditions, func(r *Rendition) bool { return now.Sub(r.Last) <= pub.Rule.silence() }) {
		return // all have stopped: their encoder is away, and may come back
	}
	window := pub.Rule.window
	if pub.Hidden() {
		window = max(window, pub.Target.parent.Config.Window)
	}
	for _, x := range pub.Renditions {
		r := pub.Writer(x)
		since := sequence.Later(r.Last, pub.Resumed) // after all were away they come back one by one, and each has the same time for it
		if r.Gone && r.NewWindow || r.Ended || r.Last.IsZero() || now.Sub(since) <= r.deadAfter() {
			continue
		}
		// While the others still list segments from before it stopped, a rendition that comes back
		// continues its playlist. Later it begins a new window.
		long := now.Sub(since) > window
		if r.Gone && !long {
			continue
		}
		if !r.Gone {
			pub.Log.Warn("rendition is dead: it publishes nothing while others do, and its playlist is 410", "rendition", r.Name, "age", now.Sub(r.Last))
		}
		r.BeginBatch()
		r.Close(now)
		r.Gone, r.NewWindow = true, long
		r.publishVersion()
		r.EndBatch()
		r.record(0, now)
	}
}

// deadAfter is how long a rendition may publish nothing, while others do, before it counts as dead.
// If its encoder cuts segments longer than the target duration, it has the time of three of them
// (Patience is two). A lost segment, for which those after it wait, never makes a rendition dead.
func (r *Rendition) deadAfter() time.Duration {
	return max(6*r.TargetDuration(), 2*r.TargetDuration()+r.Rule.Hold, r.Intake.Patience*3/2, minDeadAfter)
}

// warnIfStalled logs once that the channel has stalled: the encoder cannot report it, and players
// wait.
func (pub *Publication) warnIfStalled(now time.Time) {
	if pub.Rule == nil || pub.Stalled || pub.First.IsZero() {
		return
	}
	if slices.ContainsFunc(pub.Renditions, func(r *Rendition) bool { return r.Ended }) {
		return // it has ended
	}
	last := pub.Renditions.Latest()
	if now.Sub(sequence.Later(last, pub.Resumed)) > pub.Rule.silence() { // after a restart of the origin the encoder has as long to come back
		if pub.Stalled = true; pub.Hidden() {
			return // its health is logged
		}
		pub.Log.Warn("channel has stalled: its encoder pushes nothing that can be published",
			"age", now.Sub(sequence.Later(last, pub.Since)).Round(time.Second), "last_push", now.Sub(pub.LastPush).Round(time.Second))
	}
}

// noteResumed is called when a segment is about to be published. It notes when publishing resumes after
// all renditions had stalled.
func (pub *Publication) noteResumed(now time.Time) {
	for _, r := range pub.Renditions {
		if now.Sub(r.Last) <= pub.Rule.silence() {
			return
		}
	}
	pub.Resumed = now
	if pub.Stalled {
		pub.Stalled = false
		if !pub.Hidden() {
			pub.Log.Info("channel publishes again")
		}
	}
}

// IdleFor is how long a channel is kept after its encoder's last upload.
const IdleFor = time.Hour

// Finished reports whether a channel that its operator did not end has been without uploads for so
// long that it can be withdrawn. short: memory is scarce.
func (pub *Publication) Finished(now time.Time, short bool) bool {
	quiet := now.Sub(sequence.Later(pub.LastPush, pub.Resumed)) // the origin may have been down for longer than IdleFor
	if pub.Store.Uploading > 0 {
		return false
	}
	if pub.Rule == nil || pub.First.IsZero() { // nothing was ever published
		return quiet > sequence.StaleAfter
	}
	ended := len(pub.Renditions) > 0
	var longest time.Duration
	for _, r := range pub.Renditions {
		ended = ended && (r.Ended || r.Gone)
		longest = max(longest, r.longest)
	}
	if ended {
		return quiet > max(pub.Rule.retention, 2*longest)
	}
	if short {
		return quiet > IdleFor/6
	}
	return quiet > IdleFor
}

// Expired reports whether the channel's playlists can be withdrawn.
func (pub *Publication) Expired(now time.Time, short bool) bool {
	if pub.State() != StateEnded {
		return pub.Finished(now, short)
	}
	patience := IdleFor
	if short {
		patience /= 6
	}
	return pub.StateAt.Before(pub.Env.Clock.Ago(patience))
}

// Withdraw takes all playlists out of service. Segments stay for as long as players that loaded a
// playlist may request them.
func (pub *Publication) Withdraw(now time.Time) {
	pub.View.Withdraw()
	pub.Touch()
	pub.First = time.Time{} // if the encoder comes back, the multivariant playlist waits for its renditions again
	for _, x := range pub.Renditions {
		r := pub.Writer(x)
		r.BeginBatch()
		r.Close(now)
		r.Gone, r.NewWindow = true, true
		r.record(0, now)
		r.delist(len(r.Log), now)
		r.publishVersion()
		r.EndBatch()
	}
}

// Reinstate serves the playlists of a withdrawn channel again.
func (pub *Publication) Reinstate() {
	pub.View.Reinstate()
	pub.Touch()
}

// Rest prepares a withdrawn channel for an encoder that starts on demand.
func (pub *Publication) Rest() {
	pub.First, pub.Stalled = time.Time{}, true
	for _, r := range pub.Renditions {
		r.skipNumbers(r.Next + r.SkippedNumbers) // the new window needs no gaps for what a restart has lost
	}
}

// Close releases all published media.
func (pub *Publication) Close() {
	if pub.Closed = true; pub.Mirror.Gate != nil {
		pub.Mirror.Gate.Drop()
	}
	for _, r := range pub.Renditions {
		pub.Writer(r).dropOpen() // a feed releases its own
		for _, s := range r.Log {
			if s.Upload != nil {
				pub.Store.Release(s.Upload)
			}
		}
		for _, i := range r.inits {
			pub.Store.Release(i.Upload)
		}
		r.Log, r.inits, r.delisted, r.From, r.Open, r.Parts, r.Gone = nil, nil, nil, 0, nil, nil, true
		r.publishVersion()
	}
	pub.Mirror.Gate.Touch() // a session ends
}
