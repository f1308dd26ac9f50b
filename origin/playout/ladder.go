package playout

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/media"
	"weir/origin/internal/multivariant"
)

// The kinds of renditions and tracks. They are the names of groups too.
const (
	kindVariant   = "variant"
	kindAudio     = "audio"
	kindSubtitles = "subtitles"
)

// maxRenditions bounds those of one kind in a channel.
const maxRenditions = 32

// A format is what all programmes of a channel have in common, since players cannot change it on the way.
type format struct {
	Video          string `json:"video"`     // the codec's family; "": there is none
	Range          string `json:"range"`     // HLG or PQ; "": SDR
	Audio          string `json:"audio"`     // the codec's family
	Extension      string `json:"extension"` // of the variants' segments
	AudioExtension string `json:"apart"`     // the extension of audio that has playlists of its own; "": it is in the variants
}

func (f format) String() string {
	container := func(ext string) string {
		return cmp.Or(map[string]string{".ts": "MPEG-TS", ".m4s": "fragmented MP4"}[ext], "packed audio")
	}
	s := cmp.Or(strings.TrimSpace(f.Video+" "+f.Range), "no video") + " and " + cmp.Or(f.Audio, "no audio") + " in " + container(f.Extension)
	if f.AudioExtension != "" {
		s += ", with separate audio in " + container(f.AudioExtension)
	}
	return s
}

// A rendition is a playlist of a channel, or what a programme's track is like. Its fields decide its name.
type rendition struct {
	Kind     string `json:"kind"`
	Width    int    `json:"width,omitempty"`
	Height   int    `json:"height,omitempty"`
	Language string `json:"language,omitempty"` // in lower case
	Forced   bool   `json:"forced,omitempty"`
	Rank     int    `json:"rank,omitempty"` // among those that are alike in all else
}

func (r rendition) name() string {
	name := r.Kind + "-" + cmp.Or(r.Language, "und")
	switch {
	case r.Kind == kindVariant && r.Height == 0:
		name = "main"
	case r.Kind == kindVariant:
		name = fmt.Sprintf("%dx%d", r.Width, r.Height)
	case r.Forced:
		name += "_forced"
	}
	if r.Rank > 0 {
		name += "_" + strconv.Itoa(r.Rank+1)
	}
	return name
}

// A trackInfo is what the multivariant playlist needs to know of a programme's track.
type trackInfo struct {
	rendition
	Codecs          []string `json:"codecs,omitempty"`
	Bandwidth       int64    `json:"bandwidth,omitempty"`
	FrameRate       float64  `json:"frame_rate,omitempty"`
	Title           string   `json:"title,omitempty"`
	Channels        string   `json:"channels,omitempty"`
	Characteristics string   `json:"characteristics,omitempty"`
}

// An outline is all that plans need to know of one version of a programme.
type outline struct {
	Programme
	Digest    string      `json:"digest"` // the same on all origins that have the same media
	Format    format      `json:"form"`
	Periods   []millis    `json:"parts"`               // the air time of each
	Variants  []trackInfo `json:"variants"`            // the best first
	Audio     []trackInfo `json:"audio,omitempty"`     // the default first
	Subtitles []trackInfo `json:"subtitles,omitempty"` // in WebVTT
}

// is reports whether segments are found in both outlines at the same times.
func (o *outline) is(other *outline) bool {
	return o.Digest == other.Digest && slices.Equal(o.Periods, other.Periods)
}

func (o *outline) trackInfos(kind string) []trackInfo {
	switch kind {
	case kindVariant:
		return o.Variants
	case kindAudio:
		return o.Audio
	}
	return o.Subtitles
}

// similar returns the index of the programme's track that is most like r; -1: there is none. Audio in another
// language is better than none, subtitles are not.
func (o *outline) similar(r rendition) int {
	best, least := -1, math.Inf(1)
	for i, t := range o.trackInfos(r.Kind) {
		distance := math.Abs(float64(t.Rank - r.Rank))
		switch {
		case r.Kind == kindVariant:
			a, b := float64(1+t.Width*t.Height), float64(1+r.Width*r.Height)
			distance += math.Floor(1e6 * (max(a, b) / min(a, b)))
		case t.Forced != r.Forced:
			continue
		case t.Language == r.Language:
		case primary(t.Language) == primary(r.Language):
			distance += 1e3
		case r.Kind == kindAudio:
			distance = 1e6
		default:
			continue
		}
		if distance < least {
			best, least = i, distance
		}
	}
	return best
}

var languageTag = regexp.MustCompile(`^[a-z]{2,3}(-[a-z0-9]{1,8}){0,3}$`)

// languageOf returns one spelling for the codes of a language, fit for a name; "" for what is none.
func languageOf(code string) string {
	if tag := strings.ToLower(multivariant.LanguageTag(code)); languageTag.MatchString(tag) && tag != "und" {
		return tag
	}
	return ""
}

func primary(language string) string {
	first, _, _ := strings.Cut(language, "-")
	return first
}

// ladderOf returns the renditions of a channel with these programmes, which have one format: the variants of the
// programme that has most, and all languages of all.
func ladderOf(all []*outline) (list []rendition, m *media.Presentation) {
	m = &media.Presentation{}
	groups := map[string]string{}
	var audio []string
	for _, o := range all {
		for _, t := range slices.Concat(o.Audio, o.Subtitles) {
			audio = append(audio, t.Codecs...)
			if slices.Contains(list, t.rendition) || len(list) == 2*maxRenditions {
				continue
			}
			r := media.Alternative{Kind: strings.ToUpper(t.Kind), Group: t.Kind, Label: t.Title, Language: t.Language, Track: t.name(),
				Channels: t.Channels, Characteristics: t.Characteristics, Forced: t.Forced, Autoselect: t.Rank == 0, Default: t.Kind == kindAudio && groups[kindAudio] == ""}
			if r.Label == "" || slices.ContainsFunc(m.Alternatives, func(x media.Alternative) bool { return x.Kind == r.Kind && x.Label == r.Label }) {
				r.Label = t.name() // "MUST have different NAME attributes": HLSbis 4.4.6.1.1
			}
			list, m.Alternatives, groups[t.Kind] = append(list, t.rendition), append(m.Alternatives, r), t.Kind
		}
	}
	richest := slices.MaxFunc(all, func(a, b *outline) int {
		return cmp.Or(cmp.Compare(len(a.Variants), len(b.Variants)), cmp.Compare(a.Variants[0].Width, b.Variants[0].Width))
	})
	for i, t := range richest.Variants {
		v := media.Variant{Track: t.name(), Width: t.Width, Height: t.Height, Audio: groups[kindAudio], Subtitles: groups[kindSubtitles], VideoRange: richest.Format.Range}
		var codecs []string
		for _, o := range all {
			is := &o.Variants[o.similar(t.rendition)]
			v.Bandwidth, v.FrameRate, codecs = max(v.Bandwidth, is.Bandwidth), max(v.FrameRate, is.FrameRate), append(codecs, is.Codecs...)
		}
		v.Bandwidth += int64(len(richest.Variants) - 1 - i) // players take variants of one rate for copies of each other
		v.Codecs = codecsOf(append(codecs, audio...))
		list, m.Variants = append(list, t.rendition), append(m.Variants, v)
	}
	return list, m
}

// codecsOf returns CODECS with the highest of each codec, since players take the first for all; "" if one lacks its
// parameters, for then browsers play nothing.
func codecsOf(all []string) string {
	var list []string
	for _, codec := range all {
		kind, _, complete := strings.Cut(codec, ".")
		switch i := slices.IndexFunc(list, func(c string) bool { return c == kind || strings.HasPrefix(c, kind+".") }); {
		case !complete && !slices.Contains([]string{"ac-3", "ec-3", "opus", "flac"}, strings.ToLower(kind)):
			return ""
		case i < 0:
			list = append(list, codec)
		case len(codec) > len(list[i]) || len(codec) == len(list[i]) && codec > list[i]:
			list[i] = codec
		}
	}
	return strings.Join(list, ",")
}
