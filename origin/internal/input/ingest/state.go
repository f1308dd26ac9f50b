package ingest

import (
	"cmp"
	"sync/atomic"
	"time"

	"weir/origin/internal/channel/multivariant"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/preamble"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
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

// standing is what a channel knows beside its publication: the operator's decision, its placement, and what its encoders have pushed
// besides media. The channel's lock guards it.
type standing struct {
	state     atomic.Uint32 // a [State]
	StateAt   time.Time     // when state was set last; zero: never
	TookState pair.Taken    // when this origin took that decision
	Stored    bool          // state is as the disk had it

	tenure atomic.Pointer[recording.Tenure]

	LastPush  time.Time
	Expected  *multivariant.Announced // in the encoder's own multivariant playlist; nil: there is none
	cues      pushed.CueClock
	preambles preamble.Channel
	revision  uint64
}

// State returns the state that the operator gave the channel. It takes no lock.
func (s *standing) State() State { return State(s.state.Load()) }

// NotePush notes that an encoder pushed something at that time.
func (s *standing) NotePush(at time.Time) { s.LastPush = sequence.Later(s.LastPush, at) }

// Touch notes that the recorder and the other origin need a new snapshot of the channel.
func (s *standing) Touch() { s.revision++ }

// Tenure returns the channel's placement; nil: the origin is in no fleet. It takes no lock.
func (s *standing) Tenure() *recording.Tenure { return s.tenure.Load() }

// Placed reports whether a fleet expects this origin to publish the channel.
func (s *standing) Placed() bool {
	t := s.Tenure()
	return t != nil && !t.Yielded && s.State() != StateRemoved
}

// SetTenure replaces the channel's placement.
func (s *standing) SetTenure(t recording.Tenure) {
	s.tenure.Store(&t)
	s.Touch()
}

// adoptTenure takes the placement that the disk or the other origin of a pair has, unless this origin knows a later one.
func (s *standing) adoptTenure(t *recording.Tenure) {
	if own := s.Tenure(); t != nil && (own == nil || t.Generation >= own.Generation) {
		next := *t
		next.Yielded = own != nil && own.Yielded && own.Generation == t.Generation
		s.tenure.Store(&next)
	}
}

// Revision counts the changes of [Channel.Snapshot].
func (c *Channel) Revision() uint64 { return c.revision + c.Pub.Status().Revision }

// SetState notes the state that the operator has given the channel.
func (c *Channel) SetState(s State, now time.Time) {
	c.StateAt, c.Stored = packager.After(c.StateAt, now), false
	c.TookState = pair.Taken{Date: c.StateAt, At: now}
	c.showState(s)
	c.Touch()
}

func (c *Channel) showState(s State) {
	c.state.Store(uint32(s))
	if s == StateRemoved {
		c.Pub.View.Remove()
	}
	c.Pub.Env.Metrics.SetState(c.Pub.Name, s.String())
}

// KeepPreamble has what an encoder pushes only once recorded, and shared with the other origin.
func (c *Channel) KeepPreamble(encoder string, p preamble.Preamble) {
	c.preambles = c.Pub.Env.Preambles.Put(c.Pub.Name, encoder, p)
	c.Touch()
}

// SeedInit stores an init segment that the encoder has pushed earlier, unless it has pushed another. An encoder that did
// not restart does not push it again.
func (c *Channel) SeedInit(path string, raw []byte, now time.Time) {
	if store := c.Pub.Store; store.Complete(path) == nil && !store.Arriving(path) {
		u := store.NewUpload(c.Pub.Env.Slab, c.Pub.Env.Seed, raw)
		store.Generation++
		u.Path, u.Generation, u.Begun, u.Done = path, store.Generation, now, now
		store.Put(u)
	}
}

// Snapshot returns the state of the channel and its publication, as it is recorded and sent to the other origin.
func (c *Channel) Snapshot() recording.ChannelState {
	s := recording.ChannelState{StateAt: c.StateAt, CueDelay: c.cues.Delay, CueKnown: c.cues.Known, Preambles: c.preambles, Tenure: c.Tenure()}
	c.Pub.Snapshot(&s)
	if c.State() != StateLive {
		s.State = c.State().String()
	}
	if x := c.Expected; x != nil {
		s.Expected = &recording.Expected{Paths: x.Paths, Media: x.Renditions, Captions: x.Captions, Variants: x.Variants}
	}
	return s
}

// Follow takes over the operator's decision, the placement and the encoder's multivariant playlist from the leader's snapshot.
func (c *Channel) Follow(s *recording.ChannelState, now time.Time) {
	if state := ParseState(s.State); state != c.State() {
		c.SetState(state, now)
	}
	c.Expected, c.StateAt, c.Stored = announced(s.Expected), s.StateAt, false
	c.adoptTenure(s.Tenure)
}

// Restore continues after a restart, once the publication is restored.
func (c *Channel) Restore(from *recording.Restored, now time.Time) {
	s := &from.Channel
	c.Expected, c.StateAt, c.Stored = announced(s.Expected), s.StateAt, true
	c.adoptTenure(s.Tenure)
	c.cues = pushed.CueClock{Seen: s.CueKnown, Known: s.CueKnown, Delay: s.CueDelay}
	c.LastPush = cmp.Or(c.Pub.Renditions().Latest(), c.LastPush) // the latest push that is known
	c.showState(ParseState(s.State))
	for encoder, p := range s.Preambles {
		c.preambles = c.Pub.Env.Preambles.Put(c.Pub.Name, encoder, p)
	}
	for _, x := range from.Renditions[:len(c.Pub.Renditions())] {
		if raw := from.Inits[x.Init]; raw != nil && x.Map != "" {
			c.SeedInit(x.Map, raw, now)
		}
	}
	for i, r := range c.seq.all() {
		if x := &from.Renditions[i]; x.Stem != "" && r.Rule().Part > 0 {
			c.seq.startFeed(r, x.Stem, x.Map, c.Pub.Store.Generation)
		}
	}
}

// announced returns the encoder's multivariant playlist as a log has it; nil: it has none.
func announced(x *recording.Expected) *multivariant.Announced {
	if x == nil {
		return nil
	}
	a := &multivariant.Announced{Paths: x.Paths, Renditions: x.Media, Captions: x.Captions, Variants: x.Variants}
	if a.Renditions == nil {
		a.Renditions = map[string]playlist.Rendition{}
	}
	return a
}
