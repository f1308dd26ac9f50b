package packager

import (
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/input/sequence"
	"weir/playlist"
)

// EditRanges lets edit change the date ranges; listed says where the playlists begin. If edit reports a change that
// viewers need at once, each playlist gets a new version. Otherwise they list the ranges with their next one.
func (pub *Publication) EditRanges(edit func(set *daterange.Set, listed daterange.Listed) (changed bool)) {
	pub.expireRanges()
	had := len(pub.status.Ranges.List()) > 0
	changed := edit(pub.status.Ranges, pub.renditions.listedSince())
	if changed || had || len(pub.status.Ranges.List()) > 0 {
		pub.distributeRanges()
	}
	pub.changes.Ranges = pub.changes.Ranges || changed
	for _, r := range pub.renditions {
		if changed && len(r.log) > r.from && !r.gone {
			r.publishVersion()
		}
	}
}

// distributeRanges gives the date ranges to the renditions, which list them with the next change of
// their playlists.
func (pub *Publication) distributeRanges() {
	list := pub.status.Ranges.List()
	pub.status.RangesRevision++
	pub.Env.Metrics.Ranges.WithLabelValues(pub.Name).Set(float64(len(list)))
	for _, r := range pub.renditions {
		r.ranges = list
	}
}

// expireRanges removes the date ranges that no rendition lists any more. Their IDs cannot be used
// again.
func (pub *Publication) expireRanges() {
	if pub.status.Ranges.Expire(pub.renditions.listedSince()) {
		pub.distributeRanges() // each playlist has left them out since its window moved on
		pub.changes.Ranges = true
	}
}

// viewerTags returns the tags of a segment that viewers receive unchanged, with its ad markers where
// the channel is configured so.
func (pub *Publication) viewerTags(s *sequence.Step) *playlist.SegmentTags {
	if pub.Config.AdMarkers == AdDateRanges || len(s.Marks) == 0 {
		return s.Tags
	}
	var x playlist.SegmentTags
	if s.Tags != nil {
		x = *s.Tags
	}
	x.Marks = s.Marks
	return &x
}
