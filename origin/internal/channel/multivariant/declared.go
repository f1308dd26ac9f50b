package multivariant

import (
	"cmp"
	"slices"

	"weir/internal/format/cmaf"
	"weir/internal/format/language"
	"weir/playlist"
)

// What lies in the video, and has no rendition of its own: closed captions, of which only the
// encoder's own multivariant playlist tells, and the range of brightness and colour.

// closedCaptions is the TYPE of their EXT-X-MEDIA, noCaptions what CLOSED-CAPTIONS says where
// there are none: players then look for none.
const (
	closedCaptions = "CLOSED-CAPTIONS"
	noCaptions     = "NONE"
)

// captionsIn is what the encoder says of closed captions in a rendition's video: the name of a
// group, [noCaptions], or nothing.
func (x *Announced) captionsIn(r *Rendition) string {
	if x == nil {
		return ""
	}
	return x.Variants[r.Path].ClosedCaptions
}

// captioned adds closed captions to the playlist, whose variants are those of renditions.
func (x *Announced) captioned(m *playlist.Multivariant, variants []variant) {
	// "If the value is the enumerated-string value NONE, all EXT-X-STREAM-INF tags MUST have
	// this attribute with a value of NONE" (HLSbis 4.4.6.2).
	if !slices.ContainsFunc(variants, func(v variant) bool { return x.captionsIn(v.r) != noCaptions }) {
		for i := range m.Variants {
			m.Variants[i].ClosedCaptions = noCaptions
		}
		return
	}
	said := map[string]bool{}
	for i, v := range variants {
		group := x.captionsIn(v.r)
		if group == "" || group == noCaptions {
			continue
		}
		if _, ok := said[group]; !ok {
			list := x.captionsOf(group)
			m.Renditions, said[group] = append(m.Renditions, list...), len(list) > 0
		}
		if said[group] {
			m.Variants[i].ClosedCaptions = group
		}
	}
}

// captionsOf returns the closed captions of a group.
func (x *Announced) captionsOf(group string) (list []playlist.Rendition) {
	for _, r := range x.Captions {
		if r.GroupID != group {
			continue
		}
		var name string
		r.Language, name = language.Tag(r.Language)
		if r.Name == r.InstreamID { // FFmpeg has no other
			r.Name = cmp.Or(name, r.Name)
		}
		list = append(list, distinct(r, list, r.InstreamID))
	}
	return list
}

const sdr = "SDR"

// videoRange is that of the rendition's video; "" where there are none.
func (r *Rendition) videoRange() string {
	for _, t := range r.Tracks {
		if t.Kind == cmaf.Video {
			return cmp.Or(t.VideoRange, sdr)
		}
	}
	return ""
}

// statedRanges leaves VIDEO-RANGE out where all is SDR, as "its absence implies" (HLSbis 4.4.6.2).
func statedRanges(m *playlist.Multivariant) {
	if slices.ContainsFunc(m.Variants, func(v playlist.Variant) bool { return v.VideoRange != "" && v.VideoRange != sdr }) {
		return
	}
	for i := range m.Variants {
		m.Variants[i].VideoRange = ""
	}
	for i := range m.IFrames {
		m.IFrames[i].VideoRange = ""
	}
}
