package splice

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/preamble"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/failover"
)

// A Source is one encoder's push to this origin. A hidden channel takes it in, under the lock of the published one.
type Source struct {
	name     string
	In       *ingest.Channel // that of the published channel itself, if a plain push began that and is still on air
	channel  HiddenChannel   // nil then
	monitor  failover.Monitor
	versions uint64 // of in's playlists, when it was last watched
	usual    int    // see [ingest.Channel.FollowParent]
	ladder   string
	hadAudio map[*packager.Rendition]bool // those that have had an audio track

	preamble preamble.Preamble
	inits    map[string]pushed.Digest // of the preamble
	seeded   uint64                   // one more than the revision of the preambles that it was seeded from
}

// A HiddenChannel takes in one encoder's push. Viewers cannot reach it.
type HiddenChannel interface {
	// Due reports whether it is time for Maintain.
	Due(now time.Time) bool
	// Maintain does what is due by time alone, and reports whether nothing is left of the channel. short: memory is scarce.
	Maintain(now time.Time, short bool) (over bool)
	// Release frees all its media.
	Release()
}

// Source returns the source of that name; nil: there is none.
func (sw *Switcher) Source(name string) *Source {
	if sw != nil {
		for _, s := range sw.Sources {
			if s.name == name {
				return s
			}
		}
	}
	return nil
}

// Add adds an encoder, whose uploads a hidden channel takes in.
func (sw *Switcher) Add(name string, in *ingest.Channel, channel HiddenChannel, now time.Time) {
	s := &Source{name: name, In: in, channel: channel, hadAudio: map[*packager.Rendition]bool{}}
	sw.Sources = append(sw.Sources, s)
	s.seed(now)
	sw.watch(s, now)
	sw.Role.Kick()
}

// dropSources forgets the sources for which gone is true, and releases their media. sw may be nil.
func (sw *Switcher) dropSources(gone func(*Source) bool) {
	if sw == nil {
		return
	}
	sw.Sources = slices.DeleteFunc(sw.Sources, func(s *Source) bool {
		if s.In == sw.In || !gone(s) {
			return false
		}
		if sw.OnAir != nil && sw.OnAir.from == s {
			sw.OnAir = nil
		}
		if sw.Finishing != nil && sw.Finishing.from == s {
			sw.Finishing = nil
		}
		s.channel.Release()
		return true
	})
}

// Close forgets all encoders. sw may be nil.
func (sw *Switcher) Close() { sw.dropSources(func(*Source) bool { return true }) }

// Uploading reports whether any encoder has an upload under way. sw may be nil.
func (sw *Switcher) Uploading() bool {
	return sw != nil && slices.ContainsFunc(sw.Sources, func(s *Source) bool { return s.In.Pub.Store.Uploading > 0 })
}

// Unfed reports whether the switcher has no encoder at either origin, so that there is nothing to direct.
func (sw *Switcher) Unfed() bool {
	return len(sw.Sources)+len(sw.Remote) == 0 && sw.OnAir == nil && sw.Finishing == nil && sw.In.Stopped()
}

// TickSources does for the sources what is due by time alone.
func (sw *Switcher) TickSources(now time.Time, short bool) {
	sw.dropSources(func(s *Source) bool {
		if !s.channel.Due(now) {
			return false
		}
		s.seed(now)
		sw.keepPreamble(s)
		if s.In.Advisor.FailedToStart && sw.Pub.Status().First.IsZero() {
			sw.Pub.Env.Metrics.PublishedAt(sw.Pub.Name, sw.Pub.Status().Since) // so that the alert on stalled channels sees it
		}
		return s.channel.Maintain(now, short)
	})
	if now.Sub(sw.RemoteAt) > packager.IdleFor {
		sw.Remote = nil
	}
	sw.Direct(now)
}

// keepPreamble stores what a source has pushed once, if that has changed.
func (sw *Switcher) keepPreamble(s *Source) {
	in, sums := s.In.Pub, s.In.InitsInUse()
	if maps.Equal(sums, s.inits) && s.In.Expected == s.preamble.Announced {
		return
	}
	s.inits, s.preamble = sums, preamble.Preamble{Inits: map[string][]byte{}, Announced: s.In.Expected}
	room := int64(preamble.MaxBytes)
	for path := range sums {
		if raw, err := web.ReadAll(context.Background(), in.Store.Complete(path).Buffer, room); err == nil {
			s.preamble.Inits[path], room = raw, room-int64(len(raw))
		} else {
			sw.Pub.Env.Faults.Of("preamble", sw.Pub.Name).Warn(s.In.Pub.Log, "init segments are too large to be kept: restart the encoder after a restart of the origin", "file", path, "limit", preamble.MaxBytes)
		}
	}
	sw.In.KeepPreamble(s.name, s.preamble)
}

// seed gives a source what its encoder pushed before the source began.
func (s *Source) seed(now time.Time) {
	in := s.In.Pub
	revision := in.Env.Preambles.Revision() + 1
	if s.seeded == revision || len(s.inits) > 0 {
		return
	}
	s.seeded = revision
	p := in.Env.Preambles.Get(in.Name, s.name)
	s.In.Expected = cmp.Or(s.In.Expected, p.Announced)
	for path, raw := range p.Inits {
		s.In.SeedInit(path, raw, now)
	}
}

// DefaultSilent is the default of [packager.Config.Silent].
const DefaultSilent = 30 * time.Second

// watch updates the health of a source.
func (sw *Switcher) watch(s *Source, now time.Time) {
	in := s.In.Pub
	sw.In.NotePush(s.In.LastPush)
	s.versions = in.Rule().Versions
	if sw.Pub.Rule().Target > 0 && s.In != sw.In {
		s.usual = s.In.FollowParent()
		in.Env.Metrics.ShowGaps(sw.Pub.Env.Metrics, sw.OnAir != nil && sw.OnAir.from == s)
	}
	sw.audio = sw.audio || haveAudio(sw.Pub.Renditions())
	facts := s.health(sw.Pub.Renditions(), sw.audio)
	if !s.monitor.Observe(&facts, cmp.Or(sw.Pub.Env.Config(sw.Pub.Name).Silent, DefaultSilent), now) || facts.Newest.IsZero() {
		return
	}
	if e := s.monitor.Encoder(s.name, now); e.Health == failover.Healthy {
		s.ladder = ladder(in.Renditions())
		sw.Pub.Env.Faults.Of("healthy "+s.name, sw.Pub.Name).Info(s.In.Pub.Log, "encoder is healthy")
	} else {
		sw.Pub.Env.Faults.Of("unhealthy "+s.name, sw.Pub.Name).Warn(s.In.Pub.Log, "encoder is not healthy", "state", string(e.Health), "reason", e.Fault)
	}
	sw.Role.Kick()
}

// health returns what a monitor needs to know of a source. published are the channel's renditions; audio: these
// have had audio.
func (s *Source) health(published packager.Renditions, audio bool) failover.Facts {
	pub := s.In.Pub
	if pub.View.Multivariant() == nil { // it waits until all renditions have begun
		return failover.Facts{}
	}
	f := failover.Facts{Target: time.Duration(min(pub.Rule().Target, s.usual)) * time.Second, Part: pub.Rule().Part, Reports: s.In.Fault, Stopped: true}
	audible, silent, lost, apart := 0, 0, false, false // apart: audio has a rendition of its own
	for _, r := range pub.Renditions() {
		r := r.Status()
		if r.Format == pushed.WebVTT && len(pub.Renditions()) > 1 { // subtitles come late, and only where there are any
			continue
		}
		// One that has died counts for as long as another encoder has it on air.
		f.Gaps += r.GapCount
		if r.Last.IsZero() || r.Gone && cmp.Or(published.Named(r.Name), r.Rendition).Status().Gone {
			continue
		}
		f.Newest = sequence.Later(f.Newest, r.Last)
		if f.Oldest.IsZero() || r.Last.Before(f.Oldest) {
			f.Oldest, f.Slowest = r.Last, r.Name
		}
		if !s.In.Input(r.Rendition).ComesByChunks() {
			f.Part = 0
		}
		f.Target = max(f.Target, time.Duration(sequence.Seconds(r.UsualDuration()))*time.Second)
		f.Stopped = f.Stopped && (r.Ended || s.In.Input(r.Rendition).Drained() && r.Open == nil)
		if !pushed.HasAudio(r.Tracks) {
			lost = lost || s.hadAudio[r.Rendition]
			continue
		}
		s.hadAudio[r.Rendition], apart = true, apart || pushed.Height(r.Tracks) == 0
		audible++
		switch lastAudibility(r.Window) {
		case pushed.SoundMissing:
			f.Mute = true
		case pushed.SoundSilent:
			silent++
		}
	}
	if s.usual == 0 {
		f.Target = pub.TargetDuration()
	}
	f.NoVideo = slices.ContainsFunc(published, func(r *packager.Rendition) bool { return !r.Status().Gone && r.HasVideo() }) && !slices.ContainsFunc(pub.Renditions(), (*packager.Rendition).HasVideo)
	f.Mute, f.Silent = f.Mute || lost && !apart || audio && audible == 0, audible > 0 && silent == audible
	return f
}

// lastAudibility returns what can be heard of the newest segments. When FFmpeg's audio ends, its last frames come a segment
// or two later; and a tiny segment may have none by chance.
func lastAudibility(window []*live.Segment) (audio pushed.Sound) {
	for _, s := range window[max(0, len(window)-3):] {
		if s.Upload != nil && s.Duration >= 300*time.Millisecond && audio != pushed.SoundMissing {
			audio = s.Upload.Sound
		}
	}
	return audio
}

// haveAudio reports whether any of them has an audio track.
func haveAudio(all packager.Renditions) bool {
	return slices.ContainsFunc(all, func(r *packager.Rendition) bool { return !r.Status().Gone && pushed.HasAudio(r.Status().Tracks) })
}

// ladder describes the renditions that publish, so that those of two encoders can be compared.
func ladder(all packager.Renditions) string {
	var list []string
	for _, r := range all {
		if r := r.Status(); !r.Gone && len(r.Log) > 0 {
			kind := strings.TrimPrefix(r.Format.Extension(""), ".")
			if h := pushed.Height(r.Tracks); h > 0 {
				kind = fmt.Sprintf("%dp %s", h, kind)
			}
			list = append(list, r.Name+" ("+kind+")")
		}
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

// Hidden returns the ingest of each hidden channel, and of those among them that are not on air. sw may be nil.
func (sw *Switcher) Hidden() (all, standby []*ingest.Channel) {
	if sw == nil {
		return nil, nil
	}
	for _, s := range sw.Sources {
		if s.In == sw.In {
			continue
		}
		all = append(all, s.In)
		if sw.OnAir == nil || sw.OnAir.from != s {
			standby = append(standby, s.In)
		}
	}
	return all, standby
}
