package splice

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/protocol/seam"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/advice"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/redundancy/failover"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/storage/recording"
)

// A Switcher has the encoders of a channel that may have several: one whose encoders have names, or whose origin
// has a peer. The channel's lock guards it.
type Switcher struct {
	Pub     *packager.Publication
	In      *ingest.Channel // of the channel itself
	Role    Leadership
	Air     recording.Air
	HoleAt  atomic.Pointer[time.Time] // when the channel last went on without segments that the other origin may have
	TookPin pair.Taken                // when this origin took the operator's last choice of an encoder

	Sources   []*Source
	Remote    []failover.Encoder // that push to the other origin, as they were at RemoteAt
	RemoteAt  time.Time
	OnAir     *Splice // nil: none at this origin
	Finishing *Splice // that was on air when this origin lost a split; nil: none
	Since     time.Time
	Floor     *pair.Floor // that the next splice has to begin above; nil: none
	arrival   arrival
	pinned    bool             // the operator has just chosen an encoder, which need not wait for its turn
	audio     bool             // the channel has had audio
	shown     []string         // the encoders that metrics show
	Warnings  []advice.Warning // about all encoders, once the channel is spliced
	ladders   string           // what is to be said of encoders with different renditions; "": they are alike
}

// An arrival is where a channel that has moved here ended at its former origin, until a splice has begun.
type arrival struct {
	edge   seam.Edge
	goesOn bool // its timeline may be continued
}

// Leadership says whether this origin decides about a channel. A lone origin always does.
type Leadership interface {
	Paired() bool
	Leads() bool
	Publishes() bool
	AwaitsPeer(now time.Time) bool
	MayHandOver(urgent bool) bool
	HandOver(now time.Time)
	Published()
	Kick()
}

// New returns the switcher of the channel that in belongs to. direct: an encoder already pushes to the channel
// itself, and goes on doing so for as long as it is on air. air is what the disk had.
func New(in *ingest.Channel, role Leadership, air recording.Air, direct bool, now time.Time) *Switcher {
	sw := &Switcher{Pub: in.Pub, In: in, Role: role, Air: air, Since: now}
	sw.Pub.Env.Metrics.Failovers.WithLabelValues(sw.Pub.Name)
	if !direct {
		sw.divertPushes()
		return sw
	}
	s := &Source{In: in, hadAudio: map[*packager.Rendition]bool{}}
	sw.Sources, sw.OnAir = []*Source{s}, &Splice{from: s}
	sw.Air.Why = "it was the first to push"
	sw.watch(s, now)
	return sw
}

// Snapshot is [ingest.Channel.Snapshot] with the encoder on air.
func (sw *Switcher) Snapshot() recording.ChannelState {
	s := sw.In.Snapshot()
	if sw.In.Stopped() {
		s.Air = new(sw.Air)
	}
	if at := sw.HoleAt.Load(); at != nil {
		s.HoleAt = *at
	}
	return s
}

// divertPushes leaves the channel to splices: what is pushed from now on goes to hidden channels.
func (sw *Switcher) divertPushes() {
	if !sw.In.Stopped() {
		sw.keepPreamble(&Source{In: sw.In})
	}
	sw.In.Stop()
	sw.Warnings = sw.In.Advisor.Warnings
	sw.In.Touch()
	sw.Sources = slices.DeleteFunc(sw.Sources, func(s *Source) bool { return s.In == sw.In })
}

// EndDirect takes an encoder that pushes to the channel itself off the air, if there is one. Its next upload makes it a
// source like any other.
func (sw *Switcher) EndDirect() {
	if !sw.In.Stopped() {
		sw.OnAir = nil
		sw.divertPushes()
	}
}

// DirectChanges calls Direct if a source has published anything. It runs before each unlock.
func (sw *Switcher) DirectChanges() {
	for _, s := range sw.Sources {
		if s.In.Pub.Rule().Versions != s.versions {
			sw.Direct(time.Now())
			return
		}
	}
}

// Direct judges the encoders, puts the best one on air, and publishes what that has delivered.
func (sw *Switcher) Direct(now time.Time) {
	pub := sw.Pub
	for _, s := range sw.Sources {
		sw.watch(s, now)
	}
	if pub.Status().Closed || pub.Status().Sealed || sw.In.State() != ingest.StateLive {
		return
	}
	if t := sw.In.Tenure(); t != nil && t.Yielded { // a follower that does not know of the move yet must not take over
		return
	}
	sw.flowFork(now)
	if !sw.Role.Publishes() || sw.Role.AwaitsPeer(now) {
		return
	}
	if sp := sw.OnAir; sp != nil && sp.begun && sp.from.monitor.Encoder("", now).Health == failover.Stalled {
		sw.flow(now) // its end may have come with its last segment
	}
	sw.choose(now)
	if sw.OnAir != nil && sw.In.Stopped() {
		sw.flow(now)
		if !sw.OnAir.until.IsZero() { // its last segments may be complete now
			sw.choose(now)
			sw.flow(now)
		}
	}
	if sw.Role.Leads() && sw.endedUnseen(now) && sw.Finish(now, now) {
		sw.Air.Over = sw.Source(sw.Air.Encoder).In.Final() // else any encoder may go on
		sw.In.Touch()
	}
}

// encoders returns those of both origins.
func (sw *Switcher) encoders(now time.Time) []failover.Encoder {
	all := sw.LocalEncoders(now)
	for _, e := range sw.Remote {
		all = append(all, e.Later(now.Sub(sw.RemoteAt)))
	}
	return all
}

// LocalEncoders returns those that push to this origin.
func (sw *Switcher) LocalEncoders(now time.Time) []failover.Encoder {
	all := make([]failover.Encoder, len(sw.Sources), len(sw.Sources)+len(sw.Remote))
	for i, s := range sw.Sources {
		all[i] = s.monitor.Encoder(s.name, now)
		all[i].Ladder = s.ladder
	}
	if sw.Role.Paired() && sw.Pub.Env.ShuttingDown.Load() { // the peer takes over before uploads are cut
		return failover.Lost(all)
	}
	return all
}

// Preference returns what the operator prefers.
func (sw *Switcher) Preference() *failover.Rule {
	config := sw.Pub.Env.Config(sw.Pub.Name)
	return &failover.Rule{Order: config.Encoders, Pinned: sw.Air.Pinned, ReturnAfter: cmp.Or(config.ReturnAfter, 30*time.Second), Now: sw.pinned}
}

// choose changes the encoder on air if another one is better.
func (sw *Switcher) choose(now time.Time) {
	pub := sw.Pub
	if sw.Floor != nil { // only a splice can begin above it
		sw.EndDirect()
	}
	all := sw.encoders(now)
	// A follower that catches up takes over only from an encoder that fails: it would lack the rest of the past.
	if !sw.Role.MayHandOver(sw.OnAir == nil || all[slices.Index(sw.Sources, sw.OnAir.from)].Health != failover.Healthy) {
		all = all[:len(sw.Sources)]
	}
	air := failover.Air{Last: sw.Air.Encoder, Idle: now.Sub(pub.Renditions().Latest()), Over: sw.Air.Over}
	if sw.OnAir != nil {
		air.Over = air.Over || sw.OnAir.from.In.Final()
		air.Encoder = &all[slices.Index(sw.Sources, sw.OnAir.from)]
	}
	choice, ok := failover.Choose(air, all, sw.Preference())
	if sw.OnAir != nil {
		sw.OnAir.backed = slices.ContainsFunc(all, func(e failover.Encoder) bool { return e.Health == failover.Healthy && e.Name != air.Last })
		sw.pinned = sw.pinned && air.Last != sw.Air.Pinned
	}
	if !ok && sw.Floor != nil && sw.OnAir != nil && sw.OnAir.begun {
		choice, ok = failover.Choice{Next: *air.Encoder, Planned: true}, true // the same one begins a new timeline
	}
	if sw.OnAir != nil && !sw.OnAir.finishes(ok && choice.Planned, now) || !ok {
		return
	}
	if next := &choice.Next; choice.Why != "" || next.Name != sw.Air.Encoder || sw.Air.Why == "" {
		if choice.Why == "" {
			choice.Why = sw.whyFirst(all)
		}
		sw.Air.Encoder, sw.Air.Why, sw.Since = next.Name, choice.Why, now
		sw.In.Touch()
		pub.Log.Info(next.String()+" goes on air", "reason", choice.Why)
	}
	sw.OnAir, sw.pinned = nil, sw.pinned && choice.Next.Name != sw.Air.Pinned
	sw.EndDirect()
	if choice.Next.Remote {
		sw.Role.HandOver(now)
		return
	}
	sw.OnAir = &Splice{from: sw.Source(choice.Next.Name), again: choice.Next.Name == air.Last}
}

// whyFirst says why an encoder goes on air where none is at this origin.
func (sw *Switcher) whyFirst(all []failover.Encoder) string {
	was := failover.Encoder{Name: sw.Air.Encoder, Fault: "its origin is away"}
	if sw.Pub.Status().First.IsZero() {
		return "it was the first to deliver"
	}
	if i := slices.IndexFunc(all, func(e failover.Encoder) bool { return e.Name == was.Name }); i >= 0 {
		was = all[i]
	}
	return was.Trouble()
}

// Pin makes an encoder the preferred one; "": none. It reports whether that changes anything.
func (sw *Switcher) Pin(name string, now time.Time) bool {
	if sw == nil || name == "" && sw.Air.Pinned == "" {
		return false
	}
	sw.Air.Pinned, sw.Air.PinnedAt, sw.pinned = name, packager.After(sw.Air.PinnedAt, now), name != ""
	sw.TookPin = pair.Taken{Date: sw.Air.PinnedAt, At: now}
	sw.In.Touch()
	sw.Direct(now)
	return true
}

// AdoptPin takes the encoder that the operator has chosen at the other origin, if that choice is the later one.
func (sw *Switcher) AdoptPin(peer *pair.Standing, now time.Time) {
	pair.Order(&sw.Air.PinnedAt, &peer.PinnedAt, sw.TookPin.Age(sw.Air.PinnedAt, now), peer.PinnedAge)
	if peer.PinnedAt.After(sw.Air.PinnedAt) {
		sw.Air.Pinned, sw.Air.PinnedAt, sw.pinned = peer.Pinned, peer.PinnedAt, peer.Pinned != ""
		sw.In.Touch()
	}
}

// AwaitsSplice reports whether the first multivariant playlist of a spliced channel has to wait: for that of the
// source on air, which waits for its renditions, and until viewers can have the playlists that it names.
func (sw *Switcher) AwaitsSplice() bool {
	sp := sw.OnAir
	return sp != nil && sp.from.In.Pub.View.Multivariant() == nil ||
		slices.ContainsFunc(sw.Pub.Renditions(), func(r *packager.Rendition) bool {
			return len(r.Status().Newest.Window) > 0 && len(r.View.Live.Latest().Window) == 0
		})
}

// Rest forgets an encoder that has stopped for lack of viewers, and reports whether no other one is on air. sw may be nil.
func (sw *Switcher) Rest(encoder string, now time.Time) bool {
	sw.dropSources(func(s *Source) bool { return s.name == encoder })
	return sw == nil || sw.OnAir == nil || sw.OnAir.from.name == encoder || sw.OnAir.from.monitor.Encoder("", now).Health == failover.Stalled
}

// PeerLingers reports whether the other origin still has an encoder of an earlier viewing. sw may be nil.
func (sw *Switcher) PeerLingers(now time.Time) bool {
	return sw != nil && slices.ContainsFunc(sw.Remote, func(e failover.Encoder) bool {
		return lingers(e.Later(now.Sub(sw.RemoteAt)), sw.Pub.TargetDuration())
	})
}

// opensWithin is how soon the second origin of a pair opens a channel after the first.
const opensWithin = time.Second

// lingers reports whether an encoder is older than the viewing that begins, and may still upload its last media.
func lingers(e failover.Encoder, target time.Duration) bool {
	return e.Age >= opensWithin && (e.Health != failover.Stalled || e.Idle < target)
}

// Drain publishes what the encoder on air has listed and uploaded, and forgets all encoders. The first one may not
// be on air yet.
func (sw *Switcher) Drain(now time.Time) {
	for _, s := range sw.Sources {
		if sw.OnAir == nil && sw.Pub.Status().First.IsZero() && s.In.Pub.Renditions().Alive() > 0 {
			sw.OnAir = &Splice{from: s}
		}
	}
	if sp := sw.OnAir; sp != nil {
		sp.from.In.End(now)
		sp.from.In.Settle(now)
		sw.flow(now)
	}
	sw.Close()
}

// endedUnseen reports whether the encoder that was chosen last has ended the stream before it had anything to add, and
// no other delivers. That happens when encoders are stopped together: each hands over to the next.
func (sw *Switcher) endedUnseen(now time.Time) bool {
	s := sw.Source(sw.Air.Encoder)
	if s == nil || sw.OnAir != nil && sw.OnAir.begun {
		return false
	}
	its := s.In.Pub.Renditions()
	return its.Stopped() && slices.ContainsFunc(its, func(r *packager.Rendition) bool { return r.Status().Ended }) &&
		sw.Pub.Renditions().Latest().Sub(its.Latest()) < sw.Pub.TargetDuration() &&
		!slices.ContainsFunc(sw.encoders(now), func(e failover.Encoder) bool { return e.Health != failover.Stalled })
}

// Finish ends an event that was over at end for the viewers of a spliced channel, unless an encoder has gone on since.
func (sw *Switcher) Finish(end, now time.Time) (changed bool) {
	pub := sw.Pub
	if !sw.In.Stopped() || sw.In.State() != ingest.StateLive || pub.Renditions().Latest().After(end.Add(ingest.EndMargin)) {
		return false
	}
	for _, r := range pub.Renditions() {
		if !r.Status().Ended && !r.Status().Gone {
			sw.In.EndRendition(r, now)
			changed = true
		}
	}
	if changed {
		sw.OnAir, sw.Air.Over = nil, true
		sw.In.Touch()
		sw.In.Settle(now)
	}
	return changed
}
