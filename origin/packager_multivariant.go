package origin

import (
	"cmp"
	"reflect"
	"slices"

	"weir/internal/cmaf"
	"weir/origin/internal/live"
	"weir/origin/internal/multivariant"
	"weir/origin/internal/playback"
	"weir/origin/internal/pushed"
)

// announce takes what the encoder's own multivariant playlist says.
func (pub *publication) announce(x *multivariant.Announced) {
	pub.expected = x
	pub.touch()
}

// describe publishes a new multivariant playlist if its content has changed.
func (pub *publication) describe() {
	old := pub.view.Multivariant()
	if old != nil && !pub.described.outdated(pub) {
		return
	}
	all := pub.renditions.facts()
	if old != nil && pub.described.builtFrom(all, pub.expected) {
		return
	}
	pub.described.renditions, pub.described.announced = all, pub.expected
	pub.described.times++
	pub.renditions.rankUrgency(all)
	m := multivariant.Describe(all, pub.expected)
	if old != nil && reflect.DeepEqual(old, m) {
		return
	}
	pub.view.Publish(m)
	pub.mirror.gate.Touch()
}

// described is what the multivariant playlist was built from. describe compares it when a segment
// has begun or ended, not for each upload, chunk or part, and rebuilds the playlist if it differs.
type described struct {
	renditions []multivariant.Rendition
	announced  *multivariant.Announced
	progress   progress
	times      int // how often the playlist was built
}

// progress changes with each segment that begins or ends, and with each rendition that comes or goes.
type progress struct {
	announced                       *multivariant.Announced
	renditions, alive, filled, open int
	next                            uint64 // sum of the renditions' next numbers
}

// outdated reports whether anything has happened since its last call that may change the multivariant
// playlist.
func (d *described) outdated(pub *publication) bool {
	is := progress{announced: pub.expected, renditions: len(pub.renditions), alive: pub.renditions.alive()}
	for _, r := range pub.renditions {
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

// facts describes the renditions that have segments, for the multivariant playlist.
func (all renditions) facts() []multivariant.Rendition {
	list := make([]multivariant.Rendition, 0, len(all))
	for _, r := range all {
		if len(r.log) == 0 {
			continue
		}
		x := multivariant.Rendition{Name: r.name, Path: r.path, Gone: r.gone, Format: r.format, Tracks: r.tracks, FrameRate: r.rate, Independent: r.independent}
		x.Language = r.language
		x.BitRates.Peak, x.BitRates.Average = r.bw.State()
		if r.newest.Framed() {
			x.IFrames = r.name + "/" + live.IFramesName
			x.IFrameBitRates.Peak, x.IFrameBitRates.Average = r.iframeBandwidth.State()
		}
		list = append(list, x)
	}
	return list
}

// rankUrgency sets the urgency (RFC 9218) of the renditions' media: video by bit rate, the lowest first.
func (all renditions) rankUrgency(facts []multivariant.Rendition) {
	var video []*multivariant.Rendition
	for i := range facts {
		switch r := &facts[i]; {
		case r.Gone || r.Format == pushed.WebVTT:
		case r.Kind() == cmaf.Audio:
			all.named(r.Name).view.Urgency.Store(playback.UrgentAudio)
		case r.Kind() == cmaf.Video:
			video = append(video, r)
		}
	}
	slices.SortStableFunc(video, func(a, b *multivariant.Rendition) int { return cmp.Compare(b.BitRates.Peak, a.BitRates.Peak) })
	for i := range video {
		all.named(video[len(video)-1-i].Name).view.Urgency.Store(int32(min(playback.UrgentVideo+i, playback.LeastUrgent)))
	}
}
