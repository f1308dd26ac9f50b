package origin

import (
	"cmp"
	"slices"
	"time"

	"weir/origin/internal/advice"
	"weir/origin/internal/failover"
	"weir/origin/internal/pair"
	"weir/origin/internal/recording"
)

// A switcher has the encoders of a channel that may have several: one whose encoders have names, or whose origin
// has a peer. The channel's lock guards it.
type switcher struct {
	pub     *publication
	in      *intake // of the channel itself
	role    leadership
	air     recording.Air
	tookPin pair.Taken // when this origin took the operator's last choice of an encoder

	sources   []*source
	remote    []failover.Encoder // that push to the other origin, as they were at remoteAt
	remoteAt  time.Time
	onAir     *splice // nil: none at this origin
	finishing *splice // that was on air when this origin lost a split; nil: none
	since     time.Time
	floor     *pair.Floor      // that the next splice has to begin above; nil: none
	pinned    bool             // the operator has just chosen an encoder, which need not wait for its turn
	audio     bool             // the channel has had audio
	shown     []string         // the encoders that metrics show
	warnings  []advice.Warning // about all encoders, once the channel is spliced
	ladders   string           // what is to be said of encoders with different renditions; "": they are alike
}

// leadership says whether this origin decides about a channel. A lone origin always does.
type leadership interface {
	Paired() bool
	Leads() bool
	Publishes() bool
	AwaitsPeer(now time.Time) bool
	MayHandOver(urgent bool) bool
	HandOver(now time.Time)
	Published()
	Kick()
}

// newSwitcher returns the switcher of the channel that in belongs to. direct: an encoder already pushes to the channel
// itself, and goes on doing so for as long as it is on air. air is what the disk had.
func newSwitcher(in *intake, role leadership, air recording.Air, direct bool, now time.Time) *switcher {
	sw := &switcher{pub: in.pub, in: in, role: role, air: air, since: now}
	sw.pub.env.metrics.Failovers.WithLabelValues(sw.pub.name)
	if !direct {
		sw.stopIntake()
		return sw
	}
	s := &source{in: in, hadAudio: map[*rendition]bool{}}
	sw.sources, sw.onAir = []*source{s}, &splice{from: s}
	sw.air.Why = "it was the first to push"
	sw.watch(s, now)
	return sw
}

// snapshot is [publication.snapshot] with the encoder on air.
func (sw *switcher) snapshot() recording.ChannelState {
	s := sw.pub.snapshot()
	if sw.in.stopped() {
		s.Air = new(sw.air)
	}
	return s
}

// stopIntake leaves the channel to splices: what is pushed from now on goes to hidden channels.
func (sw *switcher) stopIntake() {
	if !sw.in.stopped() {
		sw.keepPreamble(&source{in: sw.in})
	}
	sw.in.stop()
	sw.warnings = sw.in.advisor.warnings
	sw.pub.touch()
	sw.sources = slices.DeleteFunc(sw.sources, func(s *source) bool { return s.in == sw.in })
}

// directChanges calls direct if a source has published anything. It runs before each unlock.
func (sw *switcher) directChanges() {
	for _, s := range sw.sources {
		if rule := s.in.pub.rule; rule != nil && rule.versions != s.versions {
			sw.direct(time.Now())
			return
		}
	}
}

// direct judges the encoders, puts the best one on air, and publishes what that has delivered.
func (sw *switcher) direct(now time.Time) {
	pub := sw.pub
	for _, s := range sw.sources {
		sw.watch(s, now)
	}
	if pub.closed || pub.sealed || pub.State() != StateLive {
		return
	}
	sw.flowFork(now)
	if !sw.role.Publishes() || sw.role.AwaitsPeer(now) {
		return
	}
	if sp := sw.onAir; sp != nil && sp.begun && sp.from.monitor.Encoder("", now).Health == failover.Stalled {
		sw.flow(now) // its end may have come with its last segment
	}
	sw.choose(now)
	if sw.onAir != nil && sw.in.stopped() {
		sw.flow(now)
		if !sw.onAir.until.IsZero() { // its last segments may be complete now
			sw.choose(now)
			sw.flow(now)
		}
	}
	if sw.role.Leads() && sw.endedUnseen(now) && sw.finish(now, now) {
		sw.air.Over = sw.source(sw.air.Encoder).in.final() // else any encoder may go on
		pub.touch()
	}
}

// encoders returns those of both origins.
func (sw *switcher) encoders(now time.Time) []failover.Encoder {
	all := sw.localEncoders(now)
	for _, e := range sw.remote {
		all = append(all, e.Later(now.Sub(sw.remoteAt)))
	}
	return all
}

// localEncoders returns those that push to this origin.
func (sw *switcher) localEncoders(now time.Time) []failover.Encoder {
	all := make([]failover.Encoder, len(sw.sources), len(sw.sources)+len(sw.remote))
	for i, s := range sw.sources {
		all[i] = s.monitor.Encoder(s.name, now)
		all[i].Ladder = s.ladder
	}
	if sw.role.Paired() && sw.pub.env.shuttingDown.Load() { // the peer takes over before uploads are cut
		return failover.Lost(all)
	}
	return all
}

// preference returns what the operator prefers.
func (sw *switcher) preference() *failover.Rule {
	config := sw.pub.env.config(sw.pub.name)
	return &failover.Rule{Order: config.Encoders, Pinned: sw.air.Pinned, ReturnAfter: cmp.Or(config.ReturnAfter, 30*time.Second), Now: sw.pinned}
}

// choose changes the encoder on air if another one is better.
func (sw *switcher) choose(now time.Time) {
	pub := sw.pub
	all := sw.encoders(now)
	// A follower that catches up takes over only from an encoder that fails: it would lack the rest of the past.
	if !sw.role.MayHandOver(sw.onAir == nil || all[slices.Index(sw.sources, sw.onAir.from)].Health != failover.Healthy) {
		all = all[:len(sw.sources)]
	}
	air := failover.Air{Last: sw.air.Encoder, Idle: now.Sub(pub.renditions.latest()), Over: sw.air.Over}
	if sw.onAir != nil {
		air.Over = air.Over || sw.onAir.from.in.final()
		air.Encoder = &all[slices.Index(sw.sources, sw.onAir.from)]
	}
	choice, ok := failover.Choose(air, all, sw.preference())
	if sw.onAir != nil {
		sw.onAir.backed = slices.ContainsFunc(all, func(e failover.Encoder) bool { return e.Health == failover.Healthy && e.Name != air.Last })
		sw.pinned = sw.pinned && air.Last != sw.air.Pinned
	}
	if !ok && sw.floor != nil && sw.onAir != nil && sw.onAir.begun {
		choice, ok = failover.Choice{Next: *air.Encoder, Planned: true}, true // the same one begins a new timeline
	}
	if sw.onAir != nil && !sw.onAir.finishes(ok && choice.Planned, now) || !ok {
		return
	}
	if next := &choice.Next; choice.Why != "" || next.Name != sw.air.Encoder || sw.air.Why == "" {
		if choice.Why == "" {
			choice.Why = sw.whyFirst(all)
		}
		sw.air.Encoder, sw.air.Why, sw.since = next.Name, choice.Why, now
		pub.touch()
		sw.pub.log.Info(next.String()+" goes on air", "reason", choice.Why)
	}
	sw.onAir, sw.pinned = nil, sw.pinned && choice.Next.Name != sw.air.Pinned
	if choice.Next.Remote {
		sw.role.HandOver(now)
		return
	}
	if !sw.in.stopped() {
		sw.stopIntake()
	}
	sw.onAir = &splice{from: sw.source(choice.Next.Name), again: choice.Next.Name == air.Last}
}

// whyFirst says why an encoder goes on air where none is at this origin.
func (sw *switcher) whyFirst(all []failover.Encoder) string {
	was := failover.Encoder{Name: sw.air.Encoder, Fault: "its origin is away"}
	if sw.pub.first.IsZero() {
		return "it was the first to deliver"
	}
	if i := slices.IndexFunc(all, func(e failover.Encoder) bool { return e.Name == was.Name }); i >= 0 {
		was = all[i]
	}
	return was.Trouble()
}

// pin makes an encoder the preferred one; "": none. It reports whether that changes anything.
func (sw *switcher) pin(name string, now time.Time) bool {
	if sw == nil || name == "" && sw.air.Pinned == "" {
		return false
	}
	sw.air.Pinned, sw.air.PinnedAt, sw.pinned = name, after(sw.air.PinnedAt, now), name != ""
	sw.tookPin = pair.Taken{Date: sw.air.PinnedAt, At: now}
	sw.pub.touch()
	sw.direct(now)
	return true
}

// adoptPin takes the encoder that the operator has chosen at the other origin, if that choice is the later one.
func (sw *switcher) adoptPin(peer *pair.Standing, now time.Time) {
	pair.Order(&sw.air.PinnedAt, &peer.PinnedAt, sw.tookPin.Age(sw.air.PinnedAt, now), peer.PinnedAge)
	if peer.PinnedAt.After(sw.air.PinnedAt) {
		sw.air.Pinned, sw.air.PinnedAt, sw.pinned = peer.Pinned, peer.PinnedAt, peer.Pinned != ""
		sw.pub.touch()
	}
}

// awaitsSplice reports whether the first multivariant playlist of a spliced channel has to wait: for that of the
// source on air, which waits for its renditions, and until viewers can have the playlists that it names.
func (sw *switcher) awaitsSplice() bool {
	sp := sw.onAir
	return sp != nil && sp.from.in.pub.view.Multivariant() == nil ||
		slices.ContainsFunc(sw.pub.renditions, func(r *rendition) bool { return len(r.newest.Window) > 0 && len(r.live.Latest().Window) == 0 })
}

// rest forgets an encoder that has stopped for lack of viewers, and reports whether no other one is on air. sw may be nil.
func (sw *switcher) rest(encoder string, now time.Time) bool {
	sw.dropSources(func(s *source) bool { return s.name == encoder })
	return sw == nil || sw.onAir == nil || sw.onAir.from.name == encoder || sw.onAir.from.monitor.Encoder("", now).Health == failover.Stalled
}

// drain publishes what the encoder on air has listed and uploaded, and forgets all encoders. The first one may not
// be on air yet.
func (sw *switcher) drain(now time.Time) {
	for _, s := range sw.sources {
		if sw.onAir == nil && sw.pub.first.IsZero() && s.in.pub.renditions.alive() > 0 {
			sw.onAir = &splice{from: s}
		}
	}
	if sp := sw.onAir; sp != nil {
		sp.from.in.end(now)
		sp.from.in.settle(now)
		sw.flow(now)
	}
	sw.close()
}

// endedUnseen reports whether the encoder that was chosen last has ended the stream before it had anything to add, and
// no other delivers. That happens when encoders are stopped together: each hands over to the next.
func (sw *switcher) endedUnseen(now time.Time) bool {
	s := sw.source(sw.air.Encoder)
	if s == nil || sw.onAir != nil && sw.onAir.begun {
		return false
	}
	its := s.in.pub.renditions
	return its.stopped() && slices.ContainsFunc(its, func(r *rendition) bool { return r.ended }) &&
		sw.pub.renditions.latest().Sub(its.latest()) < sw.pub.target.duration() &&
		!slices.ContainsFunc(sw.encoders(now), func(e failover.Encoder) bool { return e.Health != failover.Stalled })
}

// finish ends an event that was over at end for the viewers of a spliced channel, unless an encoder has gone on since.
func (sw *switcher) finish(end, now time.Time) (changed bool) {
	pub := sw.pub
	if !sw.in.stopped() || pub.State() != StateLive || pub.renditions.latest().After(end.Add(endMargin)) {
		return false
	}
	for _, r := range pub.renditions {
		if !r.ended && !r.gone {
			pub.writer(r).close(now)
			sw.in.endRendition(r, now)
			changed = true
		}
	}
	if changed {
		sw.onAir, sw.air.Over = nil, true
		pub.touch()
		sw.in.settle(now)
	}
	return changed
}
