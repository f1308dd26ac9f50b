package playout

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/origin/internal/channel/multivariant"
)

// The kinds of renditions and tracks. They are the names of groups too.
const (
	kindVariant   = "variant"
	kindAudio     = "audio"
	kindSubtitles = "subtitles"
)

// kindSurround names the list of a programme's audio in further groups. Those tracks are of kindAudio.
const kindSurround = "surround"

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
	// Twin makes it a second form of the rendition without it. Of audio it is the codec's family in a surround group, and
	// of subtitles it is whereDefault.
	Twin string `json:"twin,omitempty"`
}

// whereDefault marks subtitles that have cues only during the programmes in which they are on by default.
const whereDefault = "default"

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
	if r.Twin != "" {
		name += "_" + r.Twin
	}
	return name
}

// A trackInfo is what the multivariant playlist needs to know of a programme's track.
type trackInfo struct {
	rendition
	Codecs          []string `json:"codecs,omitempty"`
	Bandwidth       int64    `json:"bandwidth,omitempty"`  // of surround audio: what a variant needs more with it
	Average         int64    `json:"average,omitempty"`    // likewise; 0 in a variant: not stated
	KeyFrames       int64    `json:"key_frames,omitempty"` // the bandwidth of a variant's I-frame playlist; 0: it has none
	Default         bool     `json:"default,omitempty"`    // of subtitles
	FrameRate       float64  `json:"frame_rate,omitempty"`
	Title           string   `json:"title,omitempty"`
	Channels        string   `json:"channels,omitempty"`
	Characteristics string   `json:"characteristics,omitempty"`
	Setups          []setup  `json:"setups,omitempty"` // of each period of video or audio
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

	// The digest does not cover these, so that the names of segments are those of a release that did not read them.
	Detailed    bool        `json:"detailed,omitempty"` // they were read
	Surround    []trackInfo `json:"surround,omitempty"`
	Captions    []caption   `json:"captions,omitempty"`
	NoCaptions  bool        `json:"no_captions,omitempty"` // it states that it has none
	Independent bool        `json:"independent,omitempty"`
}

// noCaptions is what a variant says in place of a group if it has no closed captions.
const noCaptions = "NONE"

var (
	captionService = regexp.MustCompile(`^(CC[1-4]|SERVICE[1-6]?[0-9])$`)
	twinName       = regexp.MustCompile(`^[a-z0-9-]{0,16}$`)
)

// A caption is a service of closed captions within the video.
type caption struct {
	Service  string `json:"service"`
	Language string `json:"language,omitempty"`
	Title    string `json:"title,omitempty"`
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
	case kindSurround:
		return o.Surround
	}
	return o.Subtitles
}

// similar returns the list and the index of the programme's track that is most like r; -1: there is none. Audio in
// another language is better than none, subtitles are not. Stereo stands in for surround audio, which a viewer may still
// request after a change of the schedule.
func (o *outline) similar(r rendition) (list string, best int) {
	list, best = r.Kind, -1
	if r.Kind == kindAudio && o.hasSurround(r.Twin) {
		list = kindSurround
	}
	least := math.Inf(1)
	for i, t := range o.trackInfos(list) {
		distance := math.Abs(float64(t.Rank - r.Rank))
		switch {
		case r.Kind == kindVariant:
			a, b := float64(1+t.Width*t.Height), float64(1+r.Width*r.Height)
			distance += math.Floor(1e6 * (max(a, b) / min(a, b)))
		case t.Forced != r.Forced, list == kindSurround && t.Twin != r.Twin, r.Twin == whereDefault && !t.Default:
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
	return list, best
}

// infoFor returns the track that plays in a rendition; nil: there is none.
func (o *outline) infoFor(r rendition) *trackInfo {
	if list, i := o.similar(r); i >= 0 {
		return &o.trackInfos(list)[i]
	}
	return nil
}

func (o *outline) hasSurround(codec string) bool {
	return slices.ContainsFunc(o.Surround, func(t trackInfo) bool { return t.Twin == codec })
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

// channelsOf returns the number of channels that a CHANNELS attribute starts with.
func channelsOf(attribute string) int {
	count, _, _ := strings.Cut(attribute, "/")
	n, _ := strconv.Atoi(count) // 0: not stated
	return n
}
