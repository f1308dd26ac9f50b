package output

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/internal/format/cmaf"
	"weir/playlist"
)

// Viewers keep their kind of audio through failovers and new programme maps, as far as the source has it, and new viewers
// start with the programme's own.
func TestViewersKeepTheRoleOfTheirAudio(t *testing.T) {
	o := &Output{renditions: map[string]*rendition{}}
	f := func(source, want string) { // the menu, the default first, each rendition with the track that it carries
		t.Helper()
		var list []Rendition
		names := strings.Fields(source)
		for i, name := range names {
			language, role, _ := strings.Cut(strings.TrimPrefix(name, "audio"), "-")
			list = append(list, Rendition{Name: name, Track: i, Kind: cmaf.Audio, Language: language, Role: cmaf.Role(role)})
		}
		o.assign(list)
		m, err := playlist.ParseMultivariant(o.multivariant())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for i, x := range m.Renditions {
			name, _, _ := strings.Cut(x.URI, "/")
			got = append(got, fmt.Sprint(name, "=", names[o.renditions[name].Track]))
			if x.Default != (i == 0) || strings.Contains(x.Characteristics, "describes-video") != strings.HasSuffix(name, "-description") {
				t.Errorf("%s: %+v", source, x)
			}
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: %s, want %s", source, got, want)
		}
	}
	f("ger-description ger", "ger=ger ger-description=ger-description")
	f("audio", "ger=audio ger-description=audio")
	f("audio-description audio", "ger=audio ger-description=audio-description")
	f("deu-description", "ger=deu-description ger-description=deu-description")
	f("deu deu-description", "ger=deu ger-description=deu-description")
	f("ger-description fra", "fra=fra ger-description=ger-description ger=fra")
	f("fra-description fra ger", "fra=fra fra-description=fra-description ger=ger ger-description=ger")
	f("ger-commentary fra fra-description", "fra=fra ger-commentary=ger-commentary fra-description=fra-description ger=fra ger-description=fra-description")
}

// New viewers start with the variant that the ladder has chosen, and not with one that only an earlier source had.
func TestVariantsAreListedByTheirPlaces(t *testing.T) {
	o := &Output{renditions: map[string]*rendition{}}
	f := func(want string, list ...Rendition) {
		t.Helper()
		o.assign(list)
		m, err := playlist.ParseMultivariant(o.multivariant())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, v := range m.Variants {
			got = append(got, strings.TrimSuffix(v.URI, "/index.m3u8"))
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s, want %s", got, want)
		}
	}
	video := func(name string, rate int64, place int) Rendition {
		return Rendition{Name: name, Kind: cmaf.Video, Rate: rate, Place: place}
	}
	f("360p 480p 240p 160p", video("480p", 1500, 1), video("360p", 950, 0), video("240p", 500, 1), video("160p", 60, 1))
	f("240p 160p 480p 360p", video("240p", 500, 0), video("160p", 60, 1))
}
