package origin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/web"
	"weir/origin/internal/failover"
	"weir/origin/internal/preamble"
	"weir/origin/internal/pushed"
	"weir/origin/internal/sequence"
)

// A source is one encoder's push to this origin. A hidden channel takes it in, under the lock of the published one.
type source struct {
	name     string
	in       *intake       // that of the published channel itself, if a plain push began that and is still on air
	channel  hiddenChannel // nil then
	monitor  failover.Monitor
	versions uint64 // of in's playlists, when it was last watched
	ladder   string
	hadAudio map[*rendition]bool // those that have had an audio track

	preamble preamble.Preamble
	inits    map[string]pushed.Digest // of the preamble
	seeded   uint64                   // one more than the revision of the preambles that it was seeded from
}

// A hiddenChannel takes in one encoder's push. Viewers cannot reach it.
type hiddenChannel interface {
	// Due reports whether it is time for Maintain.
	Due(now time.Time) bool
	// Maintain does what is due by time alone, and reports whether nothing is left of the channel. short: memory is scarce.
	Maintain(now time.Time, short bool) (over bool)
	// Release frees all its media.
	Release()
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

// add adds an encoder, whose uploads a hidden channel takes in.
func (sw *switcher) add(name string, in *intake, channel hiddenChannel, now time.Time) {
	s := &source{name: name, in: in, channel: channel, hadAudio: map[*rendition]bool{}}
	sw.sources = append(sw.sources, s)
	s.seed(now)
	sw.watch(s, now)
	sw.role.Kick()
}

// dropSources forgets the sources for which gone is true, and releases their media. sw may be nil.
func (sw *switcher) dropSources(gone func(*source) bool) {
	if sw == nil {
		return
	}
	sw.sources = slices.DeleteFunc(sw.sources, func(s *source) bool {
		if s.in == sw.in || !gone(s) {
			return false
		}
		if sw.onAir != nil && sw.onAir.from == s {
			sw.onAir = nil
		}
		if sw.finishing != nil && sw.finishing.from == s {
			sw.finishing = nil
		}
		s.channel.Release()
		return true
	})
}

// close forgets all encoders. sw may be nil.
func (sw *switcher) close() { sw.dropSources(func(*source) bool { return true }) }

// uploading reports whether any encoder has an upload under way. sw may be nil.
func (sw *switcher) uploading() bool {
	return sw != nil && slices.ContainsFunc(sw.sources, func(s *source) bool { return s.in.pub.store.Uploading > 0 })
}

// tickSources does for the sources what is due by time alone.
func (sw *switcher) tickSources(now time.Time, short bool) {
	sw.dropSources(func(s *source) bool {
		if !s.channel.Due(now) {
			return false
		}
		s.seed(now)
		sw.keepPreamble(s)
		if s.in.advisor.failedToStart() && sw.pub.first.IsZero() {
			sw.pub.env.metrics.PublishedAt(sw.pub.name, sw.pub.since) // so that the alert on stalled channels sees it
		}
		return s.channel.Maintain(now, short)
	})
	if now.Sub(sw.remoteAt) > idleFor {
		sw.remote = nil
	}
	sw.direct(now)
}

// keepPreamble stores what a source has pushed once, if that has changed.
func (sw *switcher) keepPreamble(s *source) {
	in, sums := s.in.pub, s.in.initsInUse()
	if maps.Equal(sums, s.inits) && in.expected == s.preamble.Announced {
		return
	}
	s.inits, s.preamble = sums, preamble.Preamble{Inits: map[string][]byte{}, Announced: in.expected}
	room := int64(preamble.MaxBytes)
	for path := range sums {
		if raw, err := web.ReadAll(context.Background(), in.store.Complete(path).Buffer, room); err == nil {
			s.preamble.Inits[path], room = raw, room-int64(len(raw))
		} else {
			sw.pub.env.faults.Of("preamble", sw.pub.name).Warn(s.in.pub.log, "init segments are too large to be kept: restart the encoder after a restart of the origin", "file", path, "limit", preamble.MaxBytes)
		}
	}
	sw.pub.disk.keepPreamble(s.name, s.preamble)
}

// seed gives a source what its encoder pushed before the source began.
func (s *source) seed(now time.Time) {
	in := s.in.pub
	revision := in.env.preambles.Revision() + 1
	if s.seeded == revision || len(s.inits) > 0 {
		return
	}
	s.seeded = revision
	p := in.env.preambles.Get(in.name, s.name)
	in.announce(cmp.Or(in.expected, p.Announced))
	for path, raw := range p.Inits {
		if in.store.Complete(path) == nil && !in.store.Arriving(path) {
			u := in.uploadOf(raw)
			in.store.Generation++
			u.Path, u.Generation, u.Begun, u.Done = path, in.store.Generation, now, now
			in.store.Put(u)
		}
	}
}

const defaultSilent = 30 * time.Second

// watch updates the health of a source.
func (sw *switcher) watch(s *source, now time.Time) {
	in := s.in.pub
	sw.pub.notePush(in.lastPush)
	if in.rule != nil {
		s.versions = in.rule.versions
	}
	if sw.pub.rule != nil && in.hidden() {
		in.target.followParent()
		in.env.metrics.ShowGaps(sw.pub.env.metrics, sw.onAir != nil && sw.onAir.from == s)
	}
	sw.audio = sw.audio || haveAudio(sw.pub.renditions)
	facts := s.health(sw.pub.renditions, sw.audio)
	if !s.monitor.Observe(&facts, cmp.Or(sw.pub.env.config(sw.pub.name).Silent, defaultSilent), now) || facts.Newest.IsZero() {
		return
	}
	if e := s.monitor.Encoder(s.name, now); e.Health == failover.Healthy {
		s.ladder = describeLadder(in.renditions)
		sw.pub.env.faults.Of("healthy "+s.name, sw.pub.name).Info(s.in.pub.log, "encoder is healthy")
	} else {
		sw.pub.env.faults.Of("unhealthy "+s.name, sw.pub.name).Warn(s.in.pub.log, "encoder is not healthy", "state", string(e.Health), "reason", e.Fault)
	}
	sw.role.Kick()
}

// health returns what a monitor needs to know of a source. published are the channel's renditions; audio: these
// have had audio.
func (s *source) health(published renditions, audio bool) failover.Facts {
	pub := s.in.pub
	if pub.view.Multivariant() == nil { // it waits until all renditions have begun
		return failover.Facts{}
	}
	f := failover.Facts{Target: time.Duration(min(pub.rule.target, pub.target.usual)) * time.Second, Part: pub.rule.part, Reports: s.in.fault, Stopped: true}
	audible, silent, lost, apart := 0, 0, false, false // apart: audio has a rendition of its own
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
		if !s.in.input(r).comesByChunks() {
			f.Part = 0
		}
		f.Target = max(f.Target, time.Duration(sequence.Seconds(r.usualDuration()))*time.Second)
		f.Stopped = f.Stopped && (r.ended || s.in.input(r).drained() && r.open == nil)
		if !pushed.HasAudio(r.tracks) {
			lost = lost || s.hadAudio[r]
			continue
		}
		s.hadAudio[r], apart = true, apart || pushed.Height(r.tracks) == 0
		audible++
		switch lastSound(r) {
		case pushed.SoundMissing:
			f.Mute = true
		case pushed.SoundSilent:
			silent++
		}
	}
	if pub.target.usual == 0 {
		f.Target = pub.rule.targetDuration()
	}
	f.NoVideo = slices.ContainsFunc(published, func(r *rendition) bool { return !r.gone && r.hasVideo() }) && !slices.ContainsFunc(pub.renditions, (*rendition).hasVideo)
	f.Mute, f.Silent = f.Mute || lost && !apart || audio && audible == 0, audible > 0 && silent == audible
	return f
}

// lastSound returns what can be heard of the newest segments. When FFmpeg's audio ends, its last frames come a segment
// or two later; and a tiny segment may have none by chance.
func lastSound(r *rendition) (sound pushed.Sound) {
	for _, s := range r.log[max(r.from, len(r.log)-3):] {
		if s.Upload != nil && s.Duration >= 300*time.Millisecond && sound != pushed.SoundMissing {
			sound = s.Upload.Sound
		}
	}
	return sound
}

// haveAudio reports whether any of them has an audio track.
func haveAudio(all renditions) bool {
	return slices.ContainsFunc(all, func(r *rendition) bool { return !r.gone && pushed.HasAudio(r.tracks) })
}

// describeLadder describes the renditions that publish, so that those of two encoders can be compared.
func describeLadder(all renditions) string {
	var list []string
	for _, r := range all {
		if !r.gone && len(r.log) > 0 {
			kind := strings.TrimPrefix(r.format.Extension(""), ".")
			if h := pushed.Height(r.tracks); h > 0 {
				kind = fmt.Sprintf("%dp %s", h, kind)
			}
			list = append(list, r.name+" ("+kind+")")
		}
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}
