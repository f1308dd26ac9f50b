package transcode

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/language"
	"weir/internal/media/menu"
	"weir/playlist"
)

func media(segments []playlist.Segment, iframes bool) []byte {
	m := playlist.Media{Type: playlist.VOD, EndList: true, IFramesOnly: iframes, TargetDuration: target(segments), Segments: segments}
	return m.Append(nil)
}

func target(segments []playlist.Segment) (seconds int) {
	for i := range segments {
		seconds = max(seconds, int(math.Round(segments[i].Duration.Seconds())))
	}
	return max(1, seconds)
}

// bitRates are in bits a second.
type bitRates struct{ peak, average int64 }

func (b bitRates) plus(o bitRates) bitRates { return bitRates{b.peak + o.peak, b.average + o.average} }

// measure returns the average, and "the largest bit rate of any contiguous set of segments whose total duration is
// between 0.5 and 1.5 times the Target Duration" (RFC 8216 4.1).
func measure(segments []playlist.Segment, size func(i int) int64) (b bitRates) {
	rate := func(bytes int64, d time.Duration) int64 {
		return int64(math.Ceil(float64(bytes) * 8 / max(d, time.Millisecond).Seconds()))
	}
	half := time.Duration(target(segments)) * time.Second / 2
	var all int64
	var length time.Duration
	for i := range segments {
		all, length = all+size(i), length+segments[i].Duration
		var bytes int64
		var d time.Duration
		for j := i; j < len(segments) && d+segments[j].Duration <= 3*half; j++ {
			bytes, d = bytes+size(j), d+segments[j].Duration
			if d >= half {
				b.peak = max(b.peak, rate(bytes, d))
			}
		}
	}
	b.average = rate(all, length)
	b.peak = max(b.peak, b.average)
	return b
}

// A group is renditions among which a viewer chooses.
type group struct {
	id      string
	members []*rendition
}

// dearest returns the most that one of the members needs, and all their codecs.
func (g *group) dearest() (b bitRates, codecs []string) {
	for _, r := range g.members {
		b = bitRates{max(b.peak, r.rates.peak), max(b.average, r.rates.average)}
		if r.Codec != "" && !slices.Contains(codecs, r.Codec) {
			codecs = append(codecs, r.Codec)
		}
	}
	return b, codecs
}

// multivariant lists each video with each audio group.
func (a *assembly) multivariant() []byte {
	p := a.plan
	var videos []*rendition
	var audioTracks []group
	for i, r := range a.tracks {
		switch t := &p.Tracks[i]; {
		case !t.Audio:
			videos = append(videos, r)
		case len(audioTracks) > 0 && audioTracks[len(audioTracks)-1].id == t.Codec:
			audioTracks[len(audioTracks)-1].members = append(audioTracks[len(audioTracks)-1].members, r)
		default:
			audioTracks = append(audioTracks, group{t.Codec, []*rendition{r}})
		}
	}
	planned := func(r *rendition) *Track { return &p.Tracks[slices.Index(a.tracks, r)] }
	listed := slices.SortedStableFunc(slices.Values(videos), func(x, y *rendition) int { return planned(x).Place - planned(y).Place })
	m := playlist.Multivariant{IndependentSegments: p.Video == nil || !p.Tracks[0].Copied || !p.Video.Open}
	for _, g := range audioTracks {
		m.Renditions = append(m.Renditions, g.menu("AUDIO", audioTracks[0].members)...)
	}
	texts, common := group{"subtitles", a.texts}, playlist.Variant{ClosedCaptions: "NONE"}
	if a.texts != nil {
		common.Subtitles = texts.id
		m.Renditions = append(m.Renditions, texts.menu("SUBTITLES", a.texts)...)
	}
	if len(videos) > 0 && !slices.ContainsFunc(videos, func(r *rendition) bool { return !r.captions }) {
		common.ClosedCaptions = "captions"
		captions := playlist.Rendition{Type: "CLOSED-CAPTIONS", GroupID: "captions", Name: "CC1", InstreamID: "CC1", Autoselect: true}
		if len(audioTracks) > 0 { // CC1 transcribes the first audio, and CEA-608 names no language
			captions.Language = m.Renditions[0].Language
		}
		m.Renditions = append(m.Renditions, captions)
	}
	if audioTracks == nil {
		audioTracks = []group{{}}
	}
	textRates, _ := texts.dearest()
	for _, g := range audioTracks {
		rates, codecs := g.dearest()
		if videos == nil {
			m.Variants = append(m.Variants, playlist.Variant{URI: g.members[preferred("AUDIO", g.members)].name + "/index.m3u8", Bandwidth: rates.peak, AverageBandwidth: rates.average,
				Codecs: strings.Join(codecs, ","), Audio: g.id})
		}
		for _, r := range listed {
			v, sum := common, r.rates.plus(rates).plus(textRates)
			v.URI, v.Audio, v.Bandwidth, v.AverageBandwidth = r.name+"/index.m3u8", g.id, sum.peak, sum.average
			v.Codecs, v.Width, v.Height, v.VideoRange = strings.Join(append([]string{r.Codec}, codecs...), ","), r.Width, r.Height, r.VideoRange
			v.FrameRate = planned(r).FrameRate
			m.Variants = append(m.Variants, v)
		}
	}
	for _, r := range videos {
		if r.frames.peak > 0 {
			m.IFrames = append(m.IFrames, playlist.IFrameVariant{URI: r.name + "/iframes.m3u8", Bandwidth: r.frames.peak, AverageBandwidth: r.frames.average,
				Codecs: r.Codec, Width: r.Width, Height: r.Height, VideoRange: r.VideoRange})
		}
	}
	text := m.Append(nil)
	if p.Chapters != nil {
		text = append(text, `#EXT-X-SESSION-DATA:DATA-ID="com.apple.hls.chapters",URI="`+chaptersName+"\"\n"...)
	}
	return text
}

// preferred returns the first member that the file marks as its default, or else the first. Of audio, only the
// programme's own counts, if there is any.
func preferred(kind string, members []*rendition) int {
	own := func(r *rendition) bool { return kind != "AUDIO" || r.label.role() == "" }
	if i := slices.IndexFunc(members, func(r *rendition) bool { return own(r) && r.label.Default }); i >= 0 {
		return i
	}
	return max(0, slices.IndexFunc(members, own))
}

// menu lists the members under the labels of like: corresponding members of groups "MUST have identical attributes
// with the exception of the URI and CHANNELS attributes" (RFC 8216 4.3.4.1.1).
func (g *group) menu(kind string, like []*rendition) (list []playlist.Rendition) {
	first := preferred(kind, like)
	for i, r := range g.members {
		l := like[i].label
		x := playlist.Rendition{Type: kind, GroupID: g.id, URI: r.name + "/index.m3u8", Default: i == first && (kind == "AUDIO" || l.Default)}
		if kind == "AUDIO" {
			x.Channels, x.Characteristics = fmt.Sprint(r.Channels), l.role().Characteristics()
		} else if l.Impaired {
			x.Characteristics = language.SDH
		}
		l.Language, l.Title, l.Forced = languageCode(l.Language), tags{"": l.Title}.text("", 60), l.Forced && kind != "AUDIO" // a result may come from another machine
		x.Language, x.Forced, x.Name = language.Label(l).Tag(), l.Forced, language.Label(l).Name(kind[:1]+strings.ToLower(kind[1:]))
		list = append(list, x)
	}
	menu.Distinguish(list, func(i int) bool { return like[i].label.Comment })
	for i := range list {
		if x := &list[i]; kind == "AUDIO" && x.Language == "" { // HLS authoring 8.10 requires one
			x.Language = "und"
		}
	}
	return list
}

// role returns what an audio track is for.
func (l Label) role() cmaf.Role {
	switch {
	case l.Describes:
		return cmaf.Description
	case l.Impaired:
		return cmaf.Dialogue
	case l.Comment:
		return cmaf.Commentary
	}
	return ""
}
