package agerating

import "testing"

func TestRatingsAreReadAsPeopleWriteThem(t *testing.T) {
	const unrated = -1
	for want, texts := range map[int][]string{
		unrated: {"", " ", "NR", "Not Rated", "Unrated", "N/A", "US:NR", "2019", "Not suitable at all"},
		0:       {"0", "FSK 0", "G", "TV-G", "TV-Y", "GB:U", "AL", "All ages", "Tous publics", "ES:A", "FSK o.A."},
		7:       {"TV-Y7", "TV-Y7-FV", "7+", "K-7"},
		10:      {"PG", "TV-PG", "Rated PG for a scene with 2 guns"},
		12:      {"FSK 12", "fsk12", "ab 12 Jahren", "DE-12", "12A", "-12", "M/12", "U/A"},
		13:      {"PG-13", "pg13", "US:Rated PG-13", "R13", "U/A 13+"},
		15:      {"MA15+", "AU:M", "UK:15"},
		16:      {"NC16", "DE:16 / US:PG-13"},
		17:      {"R", "Rated R", "TV-MA", "tv_ma", "TV-MA L", "GB:15 / US:R", "GB:15/US:R", "R/12", "R (UK 15)"},
		18:      {"NC-17", "R18", "18+", "XXX", "Adults only", "A", "Keine Jugendfreigabe"},
	} {
		for _, text := range texts {
			if age, rated := Parse(text); age != max(want, 0) || rated == (want == unrated) {
				t.Errorf("%q: %d %t, want %d", text, age, rated, want)
			}
		}
	}
}

func TestTheStricterRatingKeepsItsText(t *testing.T) {
	for _, c := range [][3]string{{"FSK 6", "R", "R"}, {"R", "FSK 6", "R"}, {"12A", "FSK 12", "12A"}, {"NR", "G", "G"}, {"G", "NR", "G"}, {"", "NR", "NR"}} {
		if got := Stricter(c[0], c[1]); got != c[2] {
			t.Errorf("of %q and %q: %q, want %q", c[0], c[1], got, c[2])
		}
	}
}
