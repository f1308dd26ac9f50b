// Package multivariant describes a channel's renditions to players: which belong together, what a
// player needs to play them, and the bit rates that were measured.
//
// Audio and subtitles that are pushed separately become groups, with the encoder's languages, names and
// defaults. Each audio codec has its own group, AAC first, and each variant is listed with each group,
// because browsers drop a variant if they lack one of its codecs.
//
// Variants are in the order of the encoder's own multivariant playlist. Without one, the middle bit rate comes first.
//
// Codecs, resolution and frame rate are read from the media. Every change makes every player reload, so a
// stated rate changes only when it is below the measured peak, a twentieth below the average, or a third
// too high for ten minutes. The playlist first appears when the expected renditions are there, or after
// three target durations.
//
// A rendition that is silent for at least six target durations while others publish is withdrawn, and its
// playlist becomes 410: only then does hls.js switch to another. If it returns within the window, its
// listed segments stay.
package multivariant

import (
	"cmp"
	"slices"

	"weir/internal/format/cmaf"
	"weir/origin/internal/input/pushed"
	"weir/playlist"
)

const (
	audioGroup    = "audio"
	subtitleGroup = "subs"
)

// A Rendition is what the multivariant playlist says of a rendition.
type Rendition struct {
	Name           string // as viewers see it
	Path           string // of the playlist that is pushed for it
	Gone           bool   // its encoder is: it is not listed, but the names of groups stay as they were with it
	Format         pushed.Format
	Tracks         []cmaf.Track
	FrameRate      float64 // frames a second; 0: not known
	Independent    bool    // all its segments can be decoded without those before them
	Language       string  // as a DASH manifest has it
	BitRates       BitRates
	IFrames        string // URI of its I-frame playlist; "": it has none
	IFrameBitRates BitRates
}

// Equal reports whether the playlist says the same of both.
func (r Rendition) Equal(o Rendition) bool {
	same := func(a, b cmaf.Track) bool {
		return a.Kind == b.Kind && a.Codec == b.Codec && a.Width == b.Width && a.Height == b.Height &&
			a.Channels == b.Channels && (a.Codec != "ec-3" || a.ChannelsAttribute() == b.ChannelsAttribute()) &&
			a.Language == b.Language && a.VideoRange == b.VideoRange
	}
	return r.Name == o.Name && r.Path == o.Path && r.Gone == o.Gone && r.Format == o.Format && r.FrameRate == o.FrameRate &&
		r.Independent == o.Independent && r.Language == o.Language && r.BitRates == o.BitRates &&
		r.IFrames == o.IFrames && r.IFrameBitRates == o.IFrameBitRates && slices.EqualFunc(r.Tracks, o.Tracks, same)
}

// BitRates are bits a second, as they are stated.
type BitRates struct{ Peak, Average int64 }

// Describe returns the multivariant playlist of these renditions. says is what the encoder said of
// them itself; nil: nothing.
func Describe(all []Rendition, says *Announced) *playlist.Multivariant {
	m := &playlist.Multivariant{IndependentSegments: true}
	var video, audio, text []*Rendition
	for i := range all {
		r := &all[i]
		if r.Gone {
			continue
		}
		m.IndependentSegments = m.IndependentSegments && r.Independent
		switch kinds := r.Kind(); {
		case r.Format == pushed.WebVTT || kinds == cmaf.Text:
			text = append(text, r)
		case kinds == cmaf.Audio:
			audio = append(audio, r)
		default:
			video = append(video, r)
		}
	}
	says.orderVideo(video)
	slices.SortStableFunc(audio, says.byRank)
	slices.SortStableFunc(text, says.byRank)
	var groups []*audioSet
	switch {
	case len(video) > 0 && len(audio) > 0 && says.grouped(video, audio), len(video) == 0 && says.hasMenu(audio):
		groups = audioGroups(audio, all)
	default:
		video = append(video, audio...)
	}
	language := ""
	var variants []variant
	for _, s := range groups {
		if len(video) > 0 {
			s.within(video)
		}
		list := says.alternatives("AUDIO", s.group, s.renditions, language, s.inside...)
		chosen := slices.IndexFunc(list, func(x playlist.Rendition) bool { return x.Default })
		language = list[chosen].Language
		if len(video) == 0 { // a player loads one member, so the group's rate is the variant's
			r := &Rendition{Name: s.renditions[chosen].Name, Tracks: s.renditions[chosen].Tracks}
			variants = append(variants, variant{r, s.family, r.variant(s, text)})
		}
		m.Renditions = append(m.Renditions, list...)
	}
	m.Renditions = append(m.Renditions, says.alternatives("SUBTITLES", subtitleGroup, text, "")...)
	for _, r := range video {
		for i, s := range r.choices(groups) {
			v := r.variant(s, text)
			if len(r.Tracks) == 0 {
				says.describe(&v, r.Path)
			}
			if i > 0 && v.Codecs == "" { // nothing would tell it from the first
				continue
			}
			variants = append(variants, variant{r, s.family, v})
		}
		if r.IFrames != "" {
			m.IFrames = append(m.IFrames, r.iframeVariant())
		}
	}
	slices.SortStableFunc(variants, func(a, b variant) int { return pushed.CompareFamilies(a.family, b.family) })
	for _, v := range variants {
		m.Variants = append(m.Variants, v.Variant)
	}
	says.captioned(m, variants)
	statedRanges(m)
	return m
}

// A variant is a rendition with a family of audio.
type variant struct {
	r      *Rendition
	family string
	playlist.Variant
}

// variant describes the rendition, played with an audio set.
func (r *Rendition) variant(s *audioSet, text []*Rendition) playlist.Variant {
	v := playlist.Variant{
		URI: r.Name + "/index.m3u8", Bandwidth: roundUp(r.BitRates.Peak + s.peak), AverageBandwidth: roundUp(r.BitRates.Average + s.average),
		FrameRate: r.FrameRate, VideoRange: r.videoRange(), Audio: s.group,
	}
	v.Width, v.Height = r.resolution()
	codecs := pushed.Merge(pushed.Merge(pushed.Codecs(r.Tracks, cmaf.Video), s.codecs), pushed.Codecs(r.Tracks, cmaf.Text))
	if len(text) > 0 {
		v.Subtitles = subtitleGroup
	}
	for _, t := range text {
		codecs = pushed.Merge(codecs, pushed.Codecs(t.Tracks, cmaf.Text))
	}
	if len(r.Tracks) > 0 { // else nothing is known of them
		v.Codecs = pushed.CodecsAttribute(codecs)
	}
	return v
}

func (r *Rendition) resolution() (width, height int) {
	for _, t := range r.Tracks {
		if t.Kind == cmaf.Video {
			width, height = t.Width, t.Height
		}
	}
	return width, height
}

// Kind is cmaf.Audio or cmaf.Text where all tracks are, else cmaf.Video.
func (r *Rendition) Kind() string {
	if r.Format.IsPackedAudio() {
		return cmaf.Audio
	}
	if len(r.Tracks) == 0 {
		return cmaf.Video
	}
	for _, t := range r.Tracks {
		if t.Kind != r.Tracks[0].Kind || t.Kind == cmaf.Video || t.Kind == "" {
			return cmaf.Video
		}
	}
	return r.Tracks[0].Kind
}

// grouped decides whether audio renditions are the audio of the video ones, or variants of
// their own for those who cannot afford video: the first where the encoder says so, or
// where some video has no audio in it.
func (x *Announced) grouped(video, audio []*Rendition) bool {
	for _, a := range audio {
		if x != nil && x.Renditions[a.Path].Type == "AUDIO" {
			return true
		}
	}
	return slices.ContainsFunc(video, func(v *Rendition) bool {
		return len(v.Tracks) > 0 && !slices.ContainsFunc(v.Tracks, func(t cmaf.Track) bool { return t.Kind == cmaf.Audio })
	})
}

// hasMenu reports whether the audio renditions of a channel without video are the viewer's to choose from. As variants,
// players would switch between languages by bandwidth.
func (x *Announced) hasMenu(audio []*Rendition) bool {
	return x != nil && slices.ContainsFunc(audio, func(a *Rendition) bool {
		_, isVariant := x.Variants[a.Path]
		return !isVariant && x.Renditions[a.Path].Type == "AUDIO" &&
			slices.ContainsFunc(audio, func(b *Rendition) bool { return b != a && b.family() == a.family() })
	})
}

// orderVideo puts video into the order of the encoder's multivariant playlist, and what that lacks behind it, from the
// highest bit rate down. Many players start with the first variant, so where the encoder lists none, that is the middle one.
func (x *Announced) orderVideo(video []*Rendition) {
	var listed []string
	if x != nil {
		listed = x.Paths
	}
	place := func(r *Rendition) int {
		if i := slices.Index(listed, r.Path); i >= 0 {
			return i
		}
		return len(listed)
	}
	slices.SortStableFunc(video, func(a, b *Rendition) int {
		return cmp.Or(cmp.Compare(place(a), place(b)), cmp.Compare(b.BitRates.Peak, a.BitRates.Peak))
	})
	if len(video) > 0 && place(video[0]) == len(listed) {
		i := (len(video) - 1) / 2
		middle := video[i]
		copy(video[1:], video[:i])
		video[0] = middle
	}
}

// byRank orders alternatives: the encoder's DEFAULT first, then as the encoder lists them,
// then by name. Whose upload came first must not decide what viewers hear.
func (x *Announced) byRank(a, b *Rendition) int {
	rank := func(r *Rendition) int {
		if x == nil {
			return 0
		}
		if x.Renditions[r.Path].Default {
			return -1
		}
		if i := slices.Index(x.Paths, r.Path); i >= 0 {
			return i
		}
		return len(x.Paths)
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Name, b.Name))
}

// iframeVariant describes the rendition's I-frame playlist.
func (r *Rendition) iframeVariant() playlist.IFrameVariant {
	x := playlist.IFrameVariant{
		URI: r.IFrames, Codecs: pushed.CodecsAttribute(pushed.Codecs(r.Tracks, cmaf.Video)), VideoRange: r.videoRange(),
		Bandwidth: r.IFrameBitRates.Peak, AverageBandwidth: r.IFrameBitRates.Average,
	}
	x.Width, x.Height = r.resolution()
	return x
}
