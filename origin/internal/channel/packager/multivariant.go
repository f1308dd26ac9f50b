package packager

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/multivariant"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/output/hls"
)

// Describe notes when the channel started to publish, and publishes a new multivariant playlist if its content has changed.
// announced is the encoder's own, if it has one. The first one waits while awaitsRenditions says so.
func (pub *Publication) Describe(announced *multivariant.Announced, awaitsRenditions func(now time.Time) bool, now time.Time) {
	if pub.rule == nil {
		return
	}
	if pub.renditions.Alive() == 0 {
		pub.describePast(announced)
		return
	}
	pub.status.First = cmp.Or(pub.status.First, now)
	old := pub.View.Multivariant()
	if old == nil && awaitsRenditions(now) || old != nil && !pub.described.outdated(pub.renditions, announced) {
		return
	}
	pub.View.PublishRate(pub.renditions.bestRate())
	all := pub.renditions.facts()
	if old != nil && pub.described.builtFrom(all, announced) {
		return
	}
	pub.described.renditions, pub.described.announced = all, announced
	pub.status.Described++
	pub.renditions.rankUrgency(all)
	m := multivariant.Describe(all, announced)
	if old != nil && reflect.DeepEqual(old, m) {
		return
	}
	if pub.View.Withdrawn() { // its encoder is back; a follower would drop the playlist of a withdrawn channel
		pub.View.Reinstate()
		pub.status.Revision++
	}
	pub.View.Publish(m)
	pub.gate.Touch()
}

// describePast gives catch-up a multivariant playlist if the channel was off the air when it was restored. It has the
// renditions that were there until the end.
func (pub *Publication) describePast(announced *multivariant.Announced) {
	if pub.View.Recorded() != nil {
		return
	}
	var last []multivariant.Rendition
	for _, r := range pub.renditions {
		if r.restored && pub.renditions.Latest().Sub(r.last) <= pub.Config.Window {
			x := r.facts()
			x.Gone = false
			last = append(last, x)
		}
	}
	if len(last) > 0 {
		pub.View.PublishPast(multivariant.Describe(last, announced))
	}
}

// described is what the multivariant playlist was built from. describe compares it when a segment
// has begun or ended, not for each upload, chunk or part, and rebuilds the playlist if it differs.
type described struct {
	renditions []multivariant.Rendition
	announced  *multivariant.Announced
	progress   progress
}

// progress changes with each segment that begins or ends, and with each rendition that comes or goes.
type progress struct {
	announced                       *multivariant.Announced
	renditions, alive, filled, open int
	next                            uint64 // sum of the renditions' next numbers
}

// outdated reports whether anything has happened since its last call that may change the multivariant
// playlist.
func (d *described) outdated(all Renditions, announced *multivariant.Announced) bool {
	is := progress{announced: announced, renditions: len(all), alive: all.Alive()}
	for _, r := range all {
		is.next += r.next
		if len(r.log) > 0 {
			is.filled++
		}
		if r.open != nil {
			is.open++
		}
	}
	was := d.progress
	d.progress = is
	return is != was
}

// builtFrom reports whether the playlist was built from the same.
func (d *described) builtFrom(all []multivariant.Rendition, announced *multivariant.Announced) bool {
	return d.announced == announced && slices.EqualFunc(d.renditions, all, multivariant.Rendition.Equal)
}

// bestRate returns the bits a second that the heaviest video and the heaviest audio take together now.
func (all Renditions) bestRate() int64 {
	var video, audio int64
	for _, r := range all {
		switch {
		case r.gone:
		case cmaf.HasVideo(r.tracks), len(r.tracks) == 0 && r.format != pushed.WebVTT && !r.format.IsPackedAudio():
			video = max(video, r.bandwidth.Recent())
		default:
			audio = max(audio, r.bandwidth.Recent())
		}
	}
	return video + audio
}

// facts describes the renditions that have segments, for the multivariant playlist.
func (all Renditions) facts() []multivariant.Rendition {
	list := make([]multivariant.Rendition, 0, len(all))
	for _, r := range all {
		if len(r.log) > 0 {
			list = append(list, r.facts())
		}
	}
	return list
}

func (r *Rendition) facts() multivariant.Rendition {
	x := multivariant.Rendition{Name: r.Name, Path: r.Path, Gone: r.gone, Format: r.format, Tracks: r.tracks, FrameRate: r.rate, Independent: r.independent}
	x.Language, r.bandwidth.Planned = r.Language, r.BitRate
	x.BitRates.Peak, x.BitRates.Average = r.bandwidth.State()
	if r.newest.Framed() {
		x.IFrames = r.Name + "/" + hls.IFrames
		x.IFrameBitRates.Peak, x.IFrameBitRates.Average = r.iframeBandwidth.State()
	}
	return x
}

// rankUrgency sets the urgency (RFC 9218) of the renditions' media: video by bit rate, the lowest first.
func (all Renditions) rankUrgency(facts []multivariant.Rendition) {
	var video []*multivariant.Rendition
	for i := range facts {
		switch r := &facts[i]; {
		case r.Gone || r.Format == pushed.WebVTT:
		case r.Kind() == cmaf.Audio:
			all.Named(r.Name).View.Urgency.Store(live.UrgentAudio)
		case r.Kind() == cmaf.Video:
			video = append(video, r)
		}
	}
	slices.SortStableFunc(video, func(a, b *multivariant.Rendition) int { return cmp.Compare(b.BitRates.Peak, a.BitRates.Peak) })
	for i := range video {
		all.Named(video[len(video)-1-i].Name).View.Urgency.Store(int32(min(live.UrgentVideo+i, live.LeastUrgent)))
	}
}
