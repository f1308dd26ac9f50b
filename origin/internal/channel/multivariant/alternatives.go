package multivariant

import (
	"cmp"
	"slices"
	"strings"

	"weir/internal/format/cmaf"
	"weir/internal/format/language"
	"weir/playlist"
)

// alternatives describes the audio or subtitle renditions of a group, in the order of the
// encoder's choice. What the bytes do not tell is taken from what the encoder said. like is the
// language of the default of other groups: viewers hear the same in each. Those of inside have no
// playlist of their own, and go first.
func (x *Announced) alternatives(kind, group string, renditions []*Rendition, like string, inside ...playlist.Rendition) []playlist.Rendition {
	list := slices.Clone(inside)
	for _, r := range renditions {
		list = append(list, distinct(x.alternative(kind, group, r), list, r.Name))
	}
	// "A set of one or more EXT-X-MEDIA tags with the same GROUP-ID ... MUST NOT have
	// more than one member with a DEFAULT attribute of YES" (HLSbis 4.4.6.1.1). Audio
	// there has to be; captions are off until the viewer turns them on.
	find := func(what func(x playlist.Rendition) bool) int { return slices.IndexFunc(list, what) }
	first := find(func(x playlist.Rendition) bool { return x.Default })
	if first < 0 && kind == "AUDIO" {
		first = find(func(x playlist.Rendition) bool { return isProgramme(x) && like != "" && x.Language == like })
	}
	if first < 0 && kind == "AUDIO" {
		first = find(isProgramme)
	}
	if first < 0 && kind == "AUDIO" {
		first = max(0, find(func(x playlist.Rendition) bool { return x.Autoselect }))
	}
	for i := range list {
		list[i].Default = i == first
	}
	return list
}

// isProgramme reports whether a player may choose an audio rendition for a viewer who has requested nothing special.
func isProgramme(x playlist.Rendition) bool {
	return x.Autoselect && !strings.Contains(x.Characteristics, "public.accessibility.")
}

// distinct returns x by a name that none of list has: "All EXT-X-MEDIA tags in the same Group MUST
// have different NAME attributes" (HLSbis 4.4.6.1.1).
func distinct(x playlist.Rendition, list []playlist.Rendition, by string) playlist.Rendition {
	if slices.ContainsFunc(list, func(y playlist.Rendition) bool { return y.Name == x.Name }) {
		x.Name += " (" + by + ")"
	}
	return x
}

func (says *Announced) alternative(kind, group string, r *Rendition) playlist.Rendition {
	x := playlist.Rendition{Type: kind, GroupID: group, URI: r.Name + "/index.m3u8"}
	var told playlist.Rendition
	if says != nil {
		told = says.Renditions[r.Path]
	}
	told.Language = cmp.Or(told.Language, r.Language)
	x.Default, x.Forced = told.Default, told.Forced && kind == "SUBTITLES"
	x.Autoselect = !told.Manual // FFmpeg never says YES
	x.AssocLanguage, _ = language.Tag(told.AssocLanguage)
	x.Characteristics = told.Characteristics
	code := told.Language
	for _, t := range r.Tracks {
		if t.Kind == cmaf.Audio && t.Channels > 0 {
			x.Channels = t.ChannelsAttribute()
		}
		code = cmp.Or(code, t.Language)
	}
	var name string
	x.Language, name = language.Tag(code)
	if generic(told.Name) {
		told.Name = ""
	}
	x.Name = cmp.Or(readable(told.Name, code, name), name, r.Name)
	return x
}

// readable returns what an encoder calls a rendition, with the name of the language in the place of its code, as in
// "deu (hearing impaired)".
func readable(declared, code, name string) string {
	if rest, ok := strings.CutPrefix(declared, code); ok && code != "" && name != "" && (rest == "" || rest[0] == ' ') {
		return name + rest
	}
	return declared
}

// generic reports whether a NAME is one that FFmpeg makes up: audio_0, subtitle_0.
func generic(name string) bool {
	for _, kind := range []string{"audio_", "subtitle_"} {
		if rest, ok := strings.CutPrefix(name, kind); ok && strings.Trim(rest, "0123456789") == "" {
			return true
		}
	}
	return false
}
