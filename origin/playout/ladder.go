package playout

import (
	"cmp"
	"slices"
	"strings"

	"weir/internal/media"
)

// A ladder is the renditions of a channel, and how players combine them.
type ladder struct {
	programmes []*outline
	renditions []rendition
	*media.Presentation
}

// ladderOf returns the renditions of a channel with these programmes, which have one format: the variants of the
// programme that has most, any larger ones, and all languages of all.
func ladderOf(all []*outline) ([]rendition, *media.Presentation) {
	l := &ladder{programmes: all, Presentation: &media.Presentation{Independent: true}}
	var audioCodecs []string
	for _, o := range all {
		l.Independent = l.Independent && o.Independent
		for _, t := range slices.Concat(o.Audio, o.Subtitles) {
			audioCodecs = append(audioCodecs, t.Codecs...)
			if !slices.Contains(l.renditions, t.rendition) && len(l.renditions) < 2*maxRenditions {
				l.add(t.rendition, media.Alternative{Kind: strings.ToUpper(t.Kind), Group: t.Kind, Label: t.Title, Language: t.Language, Channels: t.Channels,
					Characteristics: t.Characteristics, Forced: t.Forced, Autoselect: t.Rank == 0, Default: t.Kind == kindAudio && l.group(kindAudio) == ""})
			}
		}
	}
	l.setDefaultSubtitles()
	videoCodecs := l.addVariants(audioCodecs, l.addCaptions())
	for _, codec := range surroundOf(all) {
		if firstWithout(all, codec) == nil {
			l.addSurround(codec, videoCodecs)
		}
	}
	return l.renditions, l.Presentation
}

// add adds audio or subtitles. Until the variants are added, each rendition has the index of its alternative.
func (l *ladder) add(r rendition, a media.Alternative) {
	a.Track = r.name()
	if a.Label == "" || slices.ContainsFunc(l.Alternatives, func(x media.Alternative) bool { return x.Group == a.Group && x.Label == a.Label }) {
		a.Label = a.Track // "MUST have different NAME attributes": HLSbis 4.4.6.1.1
	}
	l.renditions, l.Alternatives = append(l.renditions, r), append(l.Alternatives, a)
}

// group returns the name of a group if it has members, else "".
func (l *ladder) group(name string) string {
	if slices.ContainsFunc(l.Alternatives, func(a media.Alternative) bool { return a.Group == name }) {
		return name
	}
	return ""
}

// setDefaultSubtitles switches on the first subtitles that a programme has on by default. If another programme has
// them off, a twin is switched on in their place, which is empty during that programme.
func (l *ladder) setDefaultSubtitles() {
	for i, r := range l.renditions {
		var on, off bool
		for _, o := range l.programmes {
			if t := o.infoFor(r); t != nil {
				on, off = on || t.Default && t.rendition == r, off || !t.Default
			}
		}
		if !on {
			continue
		}
		if a := l.Alternatives[i]; off {
			r.Twin, a.Label, l.Alternatives[i].Autoselect = whereDefault, a.Label+" (automatic)", false
			i = len(l.renditions)
			l.add(r, a)
		}
		l.Alternatives[i].Default, l.Alternatives[i].Autoselect = true, true
		return
	}
}

// addCaptions declares each service that a programme has, and returns what variants say of captions.
func (l *ladder) addCaptions() string {
	const group = "captions"
	for _, o := range l.programmes {
		for _, c := range o.Captions {
			if !slices.ContainsFunc(l.Alternatives, func(a media.Alternative) bool { return a.Service == c.Service }) {
				if c.Title == "" || slices.ContainsFunc(l.Alternatives, func(a media.Alternative) bool { return a.Group == group && a.Label == c.Title }) {
					c.Title = c.Service
				}
				l.Alternatives = append(l.Alternatives, media.Alternative{Kind: media.Captions, Group: group, Label: c.Title, Language: c.Language, Service: c.Service, Autoselect: true})
			}
		}
	}
	if !slices.ContainsFunc(l.programmes, func(o *outline) bool { return !o.NoCaptions }) {
		return noCaptions
	}
	return l.group(group)
}

// addVariants adds the variants with their I-frame playlists, and returns the codecs of each without separate audio.
func (l *ladder) addVariants(audioCodecs []string, captions string) (own [][]string) {
	richest := slices.MaxFunc(l.programmes, func(a, b *outline) int {
		return cmp.Or(cmp.Compare(len(a.Variants), len(b.Variants)), cmp.Compare(a.Variants[0].Width, b.Variants[0].Width))
	})
	variants := append(l.above(richest), richest.Variants...)
	for i, t := range variants {
		frames := media.Variant{Track: t.name(), Width: t.Width, Height: t.Height, VideoRange: richest.Format.Range}
		v := frames
		v.Audio, v.Subtitles, v.Captions = l.group(kindAudio), l.group(kindSubtitles), captions
		var codecs []string
		var averaged bool
		for _, o := range l.programmes {
			is := o.infoFor(t.rendition)
			v.Bandwidth, v.FrameRate, codecs = max(v.Bandwidth, is.Bandwidth), max(v.FrameRate, is.FrameRate), append(codecs, is.Codecs...)
			v.AverageBandwidth, averaged = max(v.AverageBandwidth, cmp.Or(is.Average, is.Bandwidth)), averaged || is.Average > 0
			frames.Bandwidth = max(frames.Bandwidth, is.KeyFrames)
		}
		if !averaged {
			v.AverageBandwidth = 0
		}
		v.Bandwidth += int64(len(variants) - 1 - i) // players take variants of one rate for copies of each other
		v.Codecs = codecsOf(slices.Concat(codecs, audioCodecs))
		l.renditions, l.Variants, own = append(l.renditions, t.rendition), append(l.Variants, v), append(own, codecs)
		if frames.Bandwidth > 0 {
			frames.Codecs = codecsOf(slices.DeleteFunc(slices.Clone(codecs), isAudioCodec))
			l.KeyFrames = append(l.KeyFrames, frames)
		}
	}
	middleFirst(l.Variants)
	middleFirst(own)
	return own
}

// above returns the variants of the largest programme that are clearly larger than all of o.
func (l *ladder) above(o *outline) []trackInfo {
	area := func(t trackInfo) int { return t.Width * t.Height }
	largest := slices.MaxFunc(l.programmes, func(a, b *outline) int { return area(a.Variants[0]) - area(b.Variants[0]) })
	best := area(slices.MaxFunc(o.Variants, func(a, b trackInfo) int { return area(a) - area(b) }))
	list := slices.DeleteFunc(slices.Clone(largest.Variants), func(t trackInfo) bool { return best == 0 || area(t)*2 <= best*3 })
	return list[:min(len(list), maxRenditions-len(o.Variants))]
}

// middleFirst moves the middle variant to the front, since many players start with the first.
func middleFirst[T any](list []T) {
	i := (len(list) - 1) / 2
	middle := list[i]
	copy(list[1:], list[:i])
	list[0] = middle
}

func isAudioCodec(codec string) bool {
	kind, _, _ := strings.Cut(strings.ToLower(codec), ".")
	return slices.Contains([]string{"mp4a", "ac-3", "ec-3", "opus", "flac"}, kind)
}

// surroundOf returns the codecs in which any programme has surround audio.
func surroundOf(all []*outline) (codecs []string) {
	for _, o := range all {
		for _, t := range o.Surround {
			if !slices.Contains(codecs, t.Twin) {
				codecs = append(codecs, t.Twin)
			}
		}
	}
	return codecs
}

// firstWithout returns the first programme that lacks a surround group; nil: all have it. Only then does a channel offer
// it: players that are built on FFmpeg choose the audio with most channels, and cannot change its codec.
func firstWithout(all []*outline, codec string) *outline {
	if i := slices.IndexFunc(all, func(o *outline) bool { return !o.hasSurround(codec) }); i >= 0 {
		return all[i]
	}
	return nil
}

// addSurround adds a twin of each audio rendition, and each variant once more with those.
func (l *ladder) addSurround(codec string, variantCodecs [][]string) {
	group := kindAudio + "-" + codec
	var codecs []string
	var more, averageMore int64
	for i, r := range l.renditions {
		if r.Kind != kindAudio || r.Twin != "" {
			continue
		}
		a := l.Alternatives[i]
		r.Twin, a.Group, a.Channels = codec, group, ""
		for _, o := range l.programmes {
			t := o.infoFor(r)
			codecs, more, averageMore = append(codecs, t.Codecs...), max(more, t.Bandwidth), max(averageMore, t.Average)
			if channelsOf(t.Channels) > channelsOf(a.Channels) {
				a.Channels = t.Channels
			}
		}
		l.add(r, a)
	}
	for i, own := range variantCodecs {
		v := l.Variants[i]
		v.Audio, v.Bandwidth, v.Codecs = group, v.Bandwidth+more, codecsOf(slices.Concat(own, codecs))
		if v.AverageBandwidth > 0 {
			v.AverageBandwidth = min(v.Bandwidth, v.AverageBandwidth+averageMore)
		}
		l.Variants = append(l.Variants, v)
	}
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
