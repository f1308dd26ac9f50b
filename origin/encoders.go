package origin

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"weir/internal/cmaf"
	"weir/internal/web"
	"weir/origin/internal/advice"
	"weir/origin/internal/failover"
	"weir/origin/internal/pair"
	"weir/origin/internal/preamble"
	"weir/origin/internal/pushed"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
)

const defaultSilent = 30 * time.Second

// A switcher has the encoders of a channel that may have several: one whose encoders have names, or whose origin
// has a peer. The channel's lock guards it.
type switcher struct {
	sources   []*source
	remote    []failover.Encoder // that push to the other origin, as they were at remoteAt
	remoteAt  time.Time
	onAir     *splice // nil: none at this origin
	finishing *splice // that was on air when this origin lost a split; nil: none
	since     time.Time
	floor     *pair.Floor // that the next splice has to begin above; nil: none
	pinned    bool        // the operator has just chosen an encoder, which need not wait for its turn
	sound     bool        // the channel has had sound
	shown     []string    // the encoders that metrics show
	ladders   string      // what is to be said of encoders with different renditions; "": they are alike
}

// A source is one encoder's push to this origin. A hidden channel takes it in, under the lock of the published one.
type source struct {
	name     string
	in       *channel // the published channel itself, if a plain push began that and is still on air
	monitor  failover.Monitor
	versions uint64 // of in's playlists, when it was last watched
	ladder   string

	preamble preamble.Preamble
	inits    map[string]pushed.Digest // of the preamble
	seeded   uint64                   // one more than the revision of the preambles that it was seeded from
}

// intake returns the channel that takes in what t's encoder pushes to c; nil if there is none and create is false.
func (reg *registry) intake(c *channel, t target, create bool) (*channel, error) {
	if c == nil || t.source == "" && !c.switched.Load() {
		return c, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.switcher.source(t.source); s != nil {
		return s.in, nil
	}
	now := time.Now()
	switch {
	case !create:
		return nil, nil
	case c.pub.closed || c.pub.State() != StateLive:
		return c, nil // which takes nothing
	case c.switcher == nil:
		c.beginSwitching(len(c.pub.store.ByPath)+c.pub.store.Uploading+len(c.pub.renditions) > 0, now)
	case len(c.switcher.sources) >= preamble.MaxEncoders:
		return nil, response.Errorf(http.StatusServiceUnavailable, reasonChannels, "channel %s: it has %d encoders already: the name of one is free an hour after its last push", c.name, preamble.MaxEncoders)
	}
	s := &source{name: t.source, in: reg.newHidden(c, t.source, now)}
	c.switcher.sources = append(c.switcher.sources, s)
	c.seed(s, now)
	c.watch(s, now)
	s.in.log.Info("encoder begins to push", "publisher", t.publisher)
	c.role.kick()
	return s.in, nil
}

// source returns the source of that name; nil: there is none.
func (sw *switcher) source(name string) *source {
	if sw != nil {
		for _, s := range sw.sources {
			if s.name == name {
				return s
			}
		}
	}
	return nil
}

// beginSwitching gives the channel a switcher. direct: an encoder already pushes to the channel itself, and goes
// on doing so for as long as it is on air.
func (c *channel) beginSwitching(direct bool, now time.Time) {
	c.switcher = &switcher{since: now}
	c.mu.beforeUnlock = c.directChanges
	c.switched.Store(true)
	c.env.metrics.Failovers.WithLabelValues(c.name)
	if !direct {
		c.stopIntake()
		return
	}
	s := &source{in: c}
	c.switcher.sources, c.switcher.onAir = []*source{s}, &splice{from: s}
	c.pub.air.Why = "it was the first to push"
	c.watch(s, now)
}

// stopIntake leaves the channel to splices: what is pushed from now on goes to hidden channels.
func (c *channel) stopIntake() {
	if !c.pub.spliced {
		c.keepPreamble(&source{in: c})
	}
	c.pub.stopIntake()
	c.streams.close()
	c.texts.Clear()
	c.switcher.sources = slices.DeleteFunc(c.switcher.sources, func(s *source) bool { return s.in == c })
}

// dropSources forgets the sources for which gone is true, and releases their media.
func (c *channel) dropSources(gone func(*source) bool) {
	sw := c.switcher
	if sw == nil {
		return
	}
	sw.sources = slices.DeleteFunc(sw.sources, func(s *source) bool {
		if s.in == c || !gone(s) {
			return false
		}
		if sw.onAir != nil && sw.onAir.from == s {
			sw.onAir = nil
		}
		if sw.finishing != nil && sw.finishing.from == s {
			sw.finishing = nil
		}
		s.in.release()
		return true
	})
}

// tickSources does for the sources what is due by time alone.
func (c *channel) tickSources(now time.Time, short bool) {
	c.dropSources(func(s *source) bool {
		if now.UnixNano() < s.in.nextDue.Load() {
			return false
		}
		c.seed(s, now)
		c.keepPreamble(s)
		if s.in.startup.logged && c.pub.first.IsZero() {
			c.env.metrics.PublishedAt(c.name, c.pub.since) // as in logStartupProblem
		}
		return s.in.maintain(now, short)
	})
	if now.Sub(c.switcher.remoteAt) > idleFor {
		c.switcher.remote = nil
	}
	c.direct(now)
}

// keepPreamble stores what a source has pushed once, if that has changed.
func (c *channel) keepPreamble(s *source) {
	in, sums := s.in.pub, map[string]pushed.Digest{}
	for path, u := range in.store.ByPath {
		// Before the first playlist it is not known which are in use.
		if u.Format == pushed.InitSegment && (len(in.renditions) == 0 || in.renditions.inUse(u)) {
			sums[path] = u.Digest
		}
	}
	if maps.Equal(sums, s.inits) && in.expected == s.preamble.Announced {
		return
	}
	s.inits, s.preamble = sums, preamble.Preamble{Inits: map[string][]byte{}, Announced: in.expected}
	room := int64(preamble.MaxBytes)
	for path := range sums {
		if raw, err := web.ReadAll(context.Background(), in.store.Complete(path).Buffer, room); err == nil {
			s.preamble.Inits[path], room = raw, room-int64(len(raw))
		} else {
			c.env.faults.Of("preamble", c.name).Warn(s.in.log, "init segments are too large to be kept: restart the encoder after a restart of the origin", "file", path, "limit", preamble.MaxBytes)
		}
	}
	c.pub.preambles = c.env.preambles.Put(c.name, s.name, s.preamble)
	c.pub.recordChannel()
}

// seed gives a source what its encoder pushed before the source began.
func (c *channel) seed(s *source, now time.Time) {
	revision, in := c.env.preambles.Revision()+1, s.in.pub
	if s.seeded == revision || len(s.inits) > 0 {
		return
	}
	s.seeded = revision
	p := c.env.preambles.Get(c.name, s.name)
	in.expected = cmp.Or(in.expected, p.Announced)
	for path, raw := range p.Inits {
		if in.store.Complete(path) == nil && !in.store.Arriving(path) {
			u := in.uploadOf(raw)
			in.store.Generation++
			u.Path, u.Generation, u.Begun, u.Done = path, in.store.Generation, now, now
			in.store.Put(u)
		}
	}
}

// directChanges calls direct if a source has published anything. It runs before each unlock.
func (c *channel) directChanges() {
	for _, s := range c.switcher.sources {
		if rule := s.in.pub.rule; rule != nil && rule.versions != s.versions {
			c.direct(time.Now())
			return
		}
	}
}

// direct judges the encoders, puts the best one on air, and publishes what that has delivered.
func (c *channel) direct(now time.Time) {
	sw, pub := c.switcher, c.pub
	for _, s := range sw.sources {
		c.watch(s, now)
	}
	if pub.closed || pub.sealed || pub.State() != StateLive {
		return
	}
	c.flowFork(now)
	if !c.role.publishes() || c.awaitsPeer(now) {
		return
	}
	if sp := sw.onAir; sp != nil && sp.begun && sp.from.monitor.Encoder("", now).Health == failover.Stalled {
		c.flow(now) // its end may have come with its last segment
	}
	c.choose(now)
	if sw.onAir != nil && pub.spliced {
		c.flow(now)
		if !sw.onAir.until.IsZero() { // its last segments may be complete now
			c.choose(now)
			c.flow(now)
		}
	}
	if c.role.leads() && c.endedUnseen(now) && c.finish(now, now) {
		pub.air.Over = sw.source(pub.air.Encoder).in.pub.renditions.final() // else any encoder may go on
		pub.recordChannel()
	}
}

// watch updates the health of a source.
func (c *channel) watch(s *source, now time.Time) {
	in := s.in.pub
	c.pub.lastPush = sequence.Later(c.pub.lastPush, in.lastPush)
	if in.rule != nil {
		s.versions = in.rule.versions
	}
	if c.pub.rule != nil && in.hidden {
		if in.usualTarget = c.pub.rule.target; c.pub.hasEndedAll() {
			in.usualTarget = 0
		}
		if in.rule != nil && in.rule.target < in.usualTarget {
			in.retarget(in.usualTarget)
		}
		in.env.metrics.ShowGaps(c.env.metrics, c.switcher.onAir != nil && c.switcher.onAir.from == s)
	}
	if part := c.pub.partTarget(); in.partTarget() == 0 && part > 0 && s.in != c {
		in.config.PartTarget = part // parts of all encoders have to fit one playlist
	}
	c.switcher.sound = c.switcher.sound || c.pub.renditions.haveSound()
	facts := in.health(c.pub.renditions, c.switcher.sound)
	if !s.monitor.Observe(&facts, cmp.Or(c.env.config(c.name).Silent, defaultSilent), now) || facts.Newest.IsZero() {
		return
	}
	if e := s.monitor.Encoder(s.name, now); e.Health == failover.Healthy {
		s.ladder = in.renditions.ladder()
		c.env.faults.Of("healthy "+s.name, c.name).Info(s.in.log, "encoder is healthy")
	} else {
		c.env.faults.Of("unhealthy "+s.name, c.name).Warn(s.in.log, "encoder is not healthy", "state", string(e.Health), "reason", e.Fault)
	}
	c.role.kick()
}

// health returns what a monitor needs to know of a source. published are the channel's renditions; sound: these
// have had sound.
func (pub *publication) health(published renditions, sound bool) failover.Facts {
	if pub.view.Multivariant() == nil { // it waits until all renditions have begun
		return failover.Facts{}
	}
	f := failover.Facts{Target: time.Duration(min(pub.rule.target, pub.usualTarget)) * time.Second, Part: pub.rule.part, Reports: pub.fault, Stopped: true}
	audible, silent, lost, apart := 0, 0, false, false // apart: sound has a rendition of its own
	for _, r := range pub.renditions {
		if r.format == pushed.WebVTT && len(pub.renditions) > 1 { // subtitles come late, and only where there are any
			continue
		}
		// One that has died counts for as long as another encoder has it on air.
		if f.Gaps += r.gapCount; r.last.IsZero() || r.gone && cmp.Or(published.named(r.name), r).gone {
			continue
		}
		if f.Newest = sequence.Later(f.Newest, r.last); f.Oldest.IsZero() || r.last.Before(f.Oldest) {
			f.Oldest, f.Slowest = r.last, r.name
		}
		if !r.comesByChunks() {
			f.Part = 0
		}
		f.Target = max(f.Target, time.Duration(sequence.Seconds(r.usualDuration()))*time.Second)
		f.Stopped = f.Stopped && (r.ended || r.drained() && r.open == nil)
		if !pushed.HasAudio(r.tracks) {
			lost = lost || r.hadSound
			continue
		}
		r.hadSound, apart = true, apart || pushed.Height(r.tracks) == 0
		audible++
		switch r.sound() {
		case pushed.SoundMissing:
			f.Mute = true
		case pushed.SoundSilent:
			silent++
		}
	}
	if pub.usualTarget == 0 {
		f.Target = pub.rule.targetDuration()
	}
	f.NoVideo = slices.ContainsFunc(published, func(r *rendition) bool { return !r.gone && r.hasPictures() }) && !slices.ContainsFunc(pub.renditions, (*rendition).hasPictures)
	f.Mute, f.Silent = f.Mute || lost && !apart || sound && audible == 0, audible > 0 && silent == audible
	return f
}

func (r *rendition) hasPictures() bool { return cmaf.HasVideo(r.tracks) }

// sound returns what can be heard of the newest segments. When FFmpeg's sound ends, its last frames come a segment
// or two later; and a tiny segment may have none by chance.
func (r *rendition) sound() (sound pushed.Sound) {
	for _, s := range r.log[max(r.from, len(r.log)-3):] {
		if s.Upload != nil && s.Duration >= 300*time.Millisecond && sound != pushed.SoundMissing {
			sound = s.Upload.Sound
		}
	}
	return sound
}

// encoders returns those of both origins.
func (c *channel) encoders(now time.Time) []failover.Encoder {
	sw, all := c.switcher, c.localEncoders(now)
	for _, e := range sw.remote {
		all = append(all, e.Later(now.Sub(sw.remoteAt)))
	}
	return all
}

// localEncoders returns those that push to this origin.
func (c *channel) localEncoders(now time.Time) []failover.Encoder {
	sw := c.switcher
	all := make([]failover.Encoder, len(sw.sources), len(sw.sources)+len(sw.remote))
	for i, s := range sw.sources {
		all[i] = s.monitor.Encoder(s.name, now)
		all[i].Ladder = s.ladder
	}
	if c.role != nil && c.env.shuttingDown.Load() { // the peer takes over before uploads are cut
		return failover.Lost(all)
	}
	return all
}

// preference returns what the operator prefers.
func (c *channel) preference() *failover.Rule {
	config := c.env.config(c.name)
	return &failover.Rule{Order: config.Encoders, Pinned: c.pub.air.Pinned, ReturnAfter: cmp.Or(config.ReturnAfter, 30*time.Second), Now: c.switcher.pinned}
}

// choose changes the encoder on air if another one is better.
func (c *channel) choose(now time.Time) {
	sw, pub := c.switcher, c.pub
	all := c.encoders(now)
	// A follower that catches up takes over only from an encoder that fails: it would lack the rest of the past.
	if !c.role.mayHandOver(sw.onAir == nil || all[slices.Index(sw.sources, sw.onAir.from)].Health != failover.Healthy) {
		all = all[:len(sw.sources)]
	}
	air := failover.Air{Last: pub.air.Encoder, Idle: now.Sub(pub.renditions.latest()), Over: pub.air.Over}
	if sw.onAir != nil {
		air.Over = air.Over || sw.onAir.from.in.pub.renditions.final()
		air.Encoder = &all[slices.Index(sw.sources, sw.onAir.from)]
	}
	choice, ok := failover.Choose(air, all, c.preference())
	if sw.onAir != nil {
		sw.onAir.backed = slices.ContainsFunc(all, func(e failover.Encoder) bool { return e.Health == failover.Healthy && e.Name != air.Last })
		sw.pinned = sw.pinned && air.Last != pub.air.Pinned
	}
	if !ok && sw.floor != nil && sw.onAir != nil && sw.onAir.begun {
		choice, ok = failover.Choice{Next: *air.Encoder, Planned: true}, true // the same one begins a new timeline
	}
	if sw.onAir != nil && !sw.onAir.finishes(ok && choice.Planned, now) || !ok {
		return
	}
	if next := &choice.Next; choice.Why != "" || next.Name != pub.air.Encoder || pub.air.Why == "" {
		if choice.Why == "" {
			choice.Why = c.whyFirst(all)
		}
		pub.air.Encoder, pub.air.Why, sw.since = next.Name, choice.Why, now
		pub.recordChannel()
		c.log.Info(next.String()+" goes on air", "reason", choice.Why)
	}
	sw.onAir, sw.pinned = nil, sw.pinned && choice.Next.Name != pub.air.Pinned
	if choice.Next.Remote {
		c.handOver(now)
		return
	}
	if !pub.spliced {
		c.stopIntake()
	}
	sw.onAir = &splice{from: sw.source(choice.Next.Name), again: choice.Next.Name == air.Last}
}

// whyFirst says why an encoder goes on air where none is at this origin.
func (c *channel) whyFirst(all []failover.Encoder) string {
	was := failover.Encoder{Name: c.pub.air.Encoder, Fault: "its origin is away"}
	if c.pub.first.IsZero() {
		return "it was the first to deliver"
	}
	if i := slices.IndexFunc(all, func(e failover.Encoder) bool { return e.Name == was.Name }); i >= 0 {
		was = all[i]
	}
	return was.Trouble()
}

// pin is [Origin.Switch].
func (c *channel) pin(name string, now time.Time) (changed bool, err error) {
	known, healthy := false, false
	for _, e := range c.encoderInfos(now) {
		if e.Name == name {
			known, healthy = true, healthy || e.Health == failover.Healthy
		}
	}
	switch {
	case name != "" && !known:
		return false, response.Errorf(http.StatusNotFound, "no_such_encoder", "channel %s: no encoder pushes to %s@%s (weir channel show %s lists its encoders)", c.name, c.name, name, c.name)
	case name != "" && !healthy:
		return false, response.Errorf(http.StatusConflict, "encoder_unhealthy", "channel %s: encoder %s is not healthy (weir channel show %s says why)", c.name, name, c.name)
	case c.switcher == nil || name == "" && c.pub.air.Pinned == "":
		return false, nil
	}
	c.pub.air.Pinned, c.pub.air.PinnedAt, c.switcher.pinned = name, after(c.pub.air.PinnedAt, now), name != ""
	c.pub.tookPin = pair.Taken{Date: c.pub.air.PinnedAt, At: now}
	c.pub.recordChannel()
	c.direct(now)
	return true, nil
}

// encoderInfos returns the channel's encoders for operators, with those that the config names and that never came.
func (c *channel) encoderInfos(now time.Time) (list []failover.Info) {
	sw := c.switcher
	if sw == nil || c.pub.State() != StateLive {
		return nil
	}
	rule, elsewhere := c.preference(), !c.role.leads()
	for _, e := range c.encoders(now) {
		onAir := e.Name == c.pub.air.Encoder && c.pub.air.Why != "" && (e.Remote && elsewhere || !e.Remote && sw.onAir != nil)
		list = append(list, failover.Info{Name: e.Name, Remote: e.Remote, OnAir: onAir, Health: e.Health, Fault: e.Fault, Since: now.Add(-e.For)})
	}
	for _, name := range rule.Order {
		if !slices.ContainsFunc(list, func(e failover.Info) bool { return e.Name == name }) {
			list = append(list, failover.Info{Name: name, Health: failover.Stalled, Fault: "it does not push", Since: c.pub.since})
		}
	}
	for i := range list {
		list[i].Preferred = list[i].Name != "" && list[i].Name == rule.Preferred()
	}
	slices.SortStableFunc(list, func(a, b failover.Info) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// reviewEncoders updates the metrics and warnings about the encoders.
func (c *channel) reviewEncoders(now time.Time) {
	sw := c.switcher
	for _, s := range sw.sources {
		if s.monitor.Encoder(s.name, now).Health == failover.Healthy { // a fault is no setting
			s.ladder = s.in.pub.renditions.ladder()
		}
	}
	sw.shown = c.env.metrics.SetEncoders(c.name, sw.shown, c.encoderInfos(now))
	if c.role != nil {
		c.env.metrics.SetLeader(c.name, c.role.leads(), c.pub.State() == StateLive)
	}
	if !c.pub.spliced {
		return // examine has the warnings
	}
	c.warnings = nil
	for _, s := range sw.sources {
		for _, w := range s.in.warnings {
			if s.name != "" {
				w.Text = "encoder " + s.name + ": " + w.Text
			}
			c.warnings = append(c.warnings, w)
		}
	}
	ladders := failover.CompareLadders(c.encoders(now))
	if ladders != "" {
		c.warnings = append(c.warnings, advice.Warning{Code: "ladders_differ", Text: ladders})
	}
	if ladders != "" && ladders != sw.ladders {
		c.env.faults.Of("ladders", c.name).Warn(c.log, "encoder: "+ladders, "reason", "ladders_differ")
	}
	sw.ladders = ladders
	c.env.metrics.Warnings.WithLabelValues(c.name).Set(float64(len(c.warnings)))
}
