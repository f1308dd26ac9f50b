package hls

import (
	"cmp"
	"strings"

	"weir/internal/media"
	"weir/playlist"
)

// Multivariant returns the multivariant playlist of a presentation, whose media playlists have the given name.
func Multivariant(p *media.Presentation, name string) *playlist.Multivariant {
	m, dir := &playlist.Multivariant{IndependentSegments: p.Independent, Start: start(p.Start)}, ""
	if !p.Span.Start.IsZero() {
		dir = "../" + p.Span.String() + "/"
	}
	for _, v := range p.Variants {
		m.Variants = append(m.Variants, playlist.Variant{URI: dir + v.Track + "/" + name, Bandwidth: v.Bandwidth, AverageBandwidth: v.AverageBandwidth,
			Codecs: v.Codecs, Width: v.Width, Height: v.Height, FrameRate: v.FrameRate, VideoRange: v.VideoRange,
			Audio: v.Audio, Subtitles: v.Subtitles, ClosedCaptions: v.Captions, Name: v.Label})
	}
	for _, a := range p.Alternatives {
		r := playlist.Rendition{Type: a.Kind, GroupID: a.Group, Name: a.Label, Language: a.Language, AssocLanguage: a.AssocLanguage,
			Characteristics: a.Characteristics, Channels: a.Channels, InstreamID: a.Service,
			Default: a.Default, Autoselect: a.Autoselect, Forced: a.Forced, Manual: a.Manual}
		if a.Kind == media.Audio { // HLS authoring 8.10 requires a language
			r.Language = cmp.Or(r.Language, "und")
		}
		if a.Track != "" {
			r.URI = dir + a.Track + "/" + name
		}
		m.Renditions = append(m.Renditions, r)
	}
	for _, v := range p.KeyFrames {
		m.IFrames = append(m.IFrames, playlist.IFrameVariant{URI: dir + v.Track + "/" + IFrames, Bandwidth: v.Bandwidth, AverageBandwidth: v.AverageBandwidth,
			Codecs: v.Codecs, Width: v.Width, Height: v.Height, VideoRange: v.VideoRange})
	}
	addSession(m, p)
	return m
}

// Presentation is the inverse of [Multivariant], for the playlists that stores and the pair's link keep.
func Presentation(m *playlist.Multivariant) *media.Presentation {
	p := &media.Presentation{Independent: m.IndependentSegments}
	for _, v := range m.Variants {
		p.Variants = append(p.Variants, media.Variant{Track: TrackOf(v.URI), Bandwidth: v.Bandwidth, AverageBandwidth: v.AverageBandwidth,
			Codecs: v.Codecs, Width: v.Width, Height: v.Height, FrameRate: v.FrameRate, VideoRange: v.VideoRange,
			Audio: v.Audio, Subtitles: v.Subtitles, Captions: v.ClosedCaptions, Label: v.Name})
	}
	for _, r := range m.Renditions {
		p.Alternatives = append(p.Alternatives, media.Alternative{Track: TrackOf(r.URI), Kind: r.Type, Group: r.GroupID, Label: r.Name,
			Language: r.Language, AssocLanguage: r.AssocLanguage, Characteristics: r.Characteristics, Channels: r.Channels, Service: r.InstreamID,
			Default: r.Default, Autoselect: r.Autoselect, Forced: r.Forced, Manual: r.Manual})
	}
	for _, v := range m.IFrames {
		p.KeyFrames = append(p.KeyFrames, media.Variant{Track: strings.TrimSuffix(v.URI, "/"+IFrames), Bandwidth: v.Bandwidth, AverageBandwidth: v.AverageBandwidth,
			Codecs: v.Codecs, Width: v.Width, Height: v.Height, VideoRange: v.VideoRange})
	}
	return p
}

// TrackOf returns the track whose playlist has that URI in a multivariant playlist.
func TrackOf(uri string) string { return strings.TrimSuffix(uri, "/"+Index) }
