package multivariant

import (
	"slices"
	"strings"
	"testing"

	"weir/playlist"
)

// Which language viewers hear first is the encoder's choice, then its order, and
// never whose upload happened to come first.
func TestAlternativesAreInTheEncodersOrder(t *testing.T) {
	f := func(x *Announced, want ...string) {
		t.Helper()
		rs := []*Rendition{{Name: "fr", Path: "fr.m3u8"}, {Name: "de", Path: "de.m3u8"}, {Name: "en", Path: "en.m3u8"}}
		for range 3 { // whatever the order of arrival
			rs = append(rs[1:], rs[0])
			got := slices.Clone(rs)
			slices.SortStableFunc(got, x.byRank)
			for i, r := range got {
				if r.Name != want[i] {
					t.Errorf("place %d has %s, want %s", i, r.Name, want[i])
				}
			}
		}
	}
	f(nil, "de", "en", "fr")
	f(&Announced{Paths: []string{"fr.m3u8", "en.m3u8"}}, "fr", "en", "de")
	f(&Announced{Paths: []string{"de.m3u8", "fr.m3u8", "en.m3u8"}, Renditions: map[string]playlist.Rendition{"en.m3u8": {Default: true}}}, "en", "de", "fr")
}

// Many players start with the first variant: it is the encoder's choice, or else one that most lines carry.
func TestVariantsAreInTheEncodersOrderOrStartInTheMiddle(t *testing.T) {
	f := func(x *Announced, rates, want string) {
		t.Helper()
		var all []Rendition
		for _, name := range strings.Fields(rates) {
			all = append(all, Rendition{Name: name, Path: name, BitRates: BitRates{Peak: int64(name[0]-'0') * 1e6}})
		}
		var got []string
		for _, v := range Describe(all, x).Variants {
			got = append(got, strings.TrimSuffix(v.URI, "/index.m3u8"))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s, want %s", rates, got, want)
		}
	}
	f(nil, "1", "1")
	f(nil, "1 2", "2 1")
	f(nil, "1 2 3", "2 3 1")
	f(nil, "2 5 1 4 3", "3 5 4 2 1")
	f(&Announced{}, "1 2 3 4", "3 4 2 1")
	f(&Announced{Paths: []string{"3", "2", "1"}}, "1 2 3", "3 2 1")
	f(&Announced{Paths: []string{"1", "3", "2"}}, "1 2 3", "1 3 2")
	f(&Announced{Paths: []string{"9", "1"}}, "1 2 3", "1 3 2")
}
