package multivariant

import (
	"testing"

	"weir/internal/format/language"
	"weir/playlist"
)

// The names and languages that menus show.
func TestAlternativesAreNamedForPeople(t *testing.T) {
	f := func(code, tag, name string) {
		t.Helper()
		if gotTag, gotName := language.Tag(code); gotTag != tag || gotName != name {
			t.Errorf("%s: %s, %s", code, gotTag, gotName)
		}
	}
	f("eng", "en", "English")
	f("ger", "de", "Deutsch")
	f("deu", "de", "Deutsch")
	f("de-CH", "de-CH", "Deutsch (CH)")
	f("vie", "vi", "Tiếng Việt")
	f("qaa", "qaa", "")
	f("", "", "")
	says := &Announced{Renditions: map[string]playlist.Rendition{
		"a": {Name: "audio_0", Language: "eng", Default: true},
		"b": {Name: "Director", Language: "eng", Default: true},
		"c": {Name: "subtitle_1", Forced: true},
	}}
	rs := []*Rendition{{Name: "a", Path: "a"}, {Name: "b", Path: "b"}, {Name: "c", Path: "c"}, {Name: "d", Path: "d"}}
	got := says.alternatives("AUDIO", "g", rs, "")
	if got[0].Name != "English" || !got[0].Default || got[1].Name != "Director" || got[1].Default || got[2].Name != "c" || got[2].Forced {
		t.Errorf("%+v", got)
	}
	got = says.alternatives("SUBTITLES", "g", rs[2:], "")
	if got[0].Default || !got[0].Forced || got[1].Default {
		t.Errorf("%+v", got)
	}
	says.Renditions["d"] = playlist.Rendition{Name: "Director"}
	got = says.alternatives("AUDIO", "g", []*Rendition{rs[1], rs[3]}, "")
	if got[1].Name != "Director (d)" {
		t.Errorf("%+v", got)
	}
}

// An encoder that marks no default, or only one for all groups, does not make viewers hear the audio description.
func TestTheDefaultIsTheProgramme(t *testing.T) {
	says := &Announced{Renditions: map[string]playlist.Rendition{
		"a": {Language: "eng", Characteristics: "public.accessibility.describes-video"},
		"b": {Language: "eng"},
	}}
	for _, like := range []string{"", "en", "de"} {
		if got := says.alternatives("AUDIO", "g", []*Rendition{{Name: "a", Path: "a"}, {Name: "b", Path: "b"}}, like); got[0].Default || !got[1].Default {
			t.Errorf("like %q: %+v", like, got)
		}
	}
}
