package ladder

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"weir/internal/format/cmaf"
	"weir/internal/format/language"
)

// The audio codecs that are published, by FFmpeg's names.
const (
	aac  = "aac"
	AC3  = "ac3"
	EAC3 = "eac3"
)

// A choice is an entry of a player's audio menu, with the source's tracks for its two codecs.
type choice struct{ aac, dolby int }

// choices returns one for each track, but only one for two tracks of equal language and role that a broadcaster sends in
// AC-3 and otherwise.
func choices(audio []AudioInfo) (list []choice) {
	for i, s := range audio {
		pair := slices.IndexFunc(list, func(c choice) bool {
			other := audio[c.aac]
			return c.aac == c.dolby && !s.Apart && !other.Apart && s.Language != "" && language.Same(other.Language, s.Language) &&
				other.Role == s.Role && other.name == s.name && other.isDolby() != s.isDolby()
		})
		switch {
		case pair < 0:
			list = append(list, choice{i, i})
		case s.isDolby():
			list[pair].dolby = i
		default:
			list[pair].aac = i
		}
	}
	return list
}

// crossed returns a further choice for each pair, which has its tracks the other way round. Most pairs are the same audio
// twice, but a sport feed may have the stadium in one and the commentary in the other. Its tables do not tell.
func crossed(list []choice) (more []choice) {
	for _, c := range list {
		if c.aac != c.dolby {
			more = append(more, choice{c.dolby, c.aac})
		}
	}
	return more
}

// withLanguages gives a track with a role the language of the programme if it declares none, or only one of the codes
// that name no language, which broadcasters use to keep receivers from choosing it. Players choose by language first.
func withLanguages(audio []AudioInfo) []AudioInfo {
	audio = slices.Clone(audio)
	own := slices.IndexFunc(audio, func(s AudioInfo) bool { return s.Role == "" })
	for i, s := range audio {
		if own >= 0 && s.Role != "" && noLanguage.MatchString(s.Language) {
			audio[i].Language = audio[own].Language
		}
	}
	return audio
}

// noLanguage matches the codes of ISO 639-2 for local use and for special cases, and nar for narration.
var noLanguage = regexp.MustCompile(`^(q[a-t][a-z]|mis|mul|nar|)$`)

// names returns the name of a track's rendition, and its title in menus.
func (s AudioInfo) names() (name, title string) {
	name = cmp.Or(s.Language, "audio")
	if s.Role == "" {
		return name, name
	}
	title = map[cmaf.Role]string{cmaf.Description: "audio description", cmaf.Dialogue: "hard of hearing", cmaf.Commentary: "commentary"}[s.Role]
	if s.Language != "" {
		title = s.Language + " (" + title + ")"
	}
	return name + "-" + string(s.Role), title
}

// planAudio plans AAC for each choice, and AC-3 for all or for none: "each Group of the same TYPE MUST have the same set of
// members" (RFC 8216 4.3.4.1.1).
func (p *plan) planAudio() {
	audio := withLanguages(p.audio)
	if len(audio) == 0 {
		if p.l.copy && !p.s.Published.Audio {
			p.note("the source has no audio, and ladder: copy publishes none")
			return
		}
		p.note("the source has no audio: the ladder has silence instead")
		p.silence, audio = true, []AudioInfo{{}}
	}
	var names []string
	var group []Track
	dolby := p.dolby()
	list := choices(audio)
	if more := crossed(list); p.crosses {
		list = append(list, more...)
	} else if more != nil && p.s.Thrift >= LeastAudio && p.s.Audio == nil {
		p.note("each of two audio tracks in one language is only in its own codec: if they differ, %s", p.s.remedy())
	}
	for _, c := range list {
		s := audio[c.aac]
		firstName, firstTitle := s.names()
		name, title := firstName, firstTitle
		for n := 2; slices.Contains(names, name); n++ {
			name, title = fmt.Sprint(firstName, "-", n), fmt.Sprint(firstTitle, " ", n)
		}
		names = append(names, name)
		t := Track{Name: name, Title: cmp.Or(s.name, title), Kind: "audio", Language: s.Language, Role: s.Role, Codec: aac, Rate: 128_000, Source: s.source, side: s.side}
		t.Named = s.name != ""
		t.Copied = p.l.copy && s.Encoder() == aac && s.side == ""
		p.tracks = append(p.tracks, t)
		if dolby == "" {
			continue
		}
		s = audio[c.dolby]
		t.Name, t.Codec, t.Rate, t.Copied = name+"-ac3", dolby, 192_000, s.Encoder() == dolby
		t.Source, t.side = s.source, s.side
		if s.Channels > 2 {
			t.Rate = 448_000
		}
		group = append(group, t)
	}
	p.tracks = append(p.tracks, group...)
}

// dolby returns the codec of the second audio group; "": there is none.
func (p *plan) dolby() string {
	if p.s.Published.Dolby != "" {
		return p.s.Published.Dolby
	}
	if i := slices.IndexFunc(p.audio, AudioInfo.isDolby); i >= 0 {
		return p.audio[i].Encoder()
	}
	if !p.l.copy && slices.ContainsFunc(p.audio, func(s AudioInfo) bool { return s.Channels > 2 }) {
		return AC3
	}
	return ""
}
