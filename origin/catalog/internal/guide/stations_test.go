package guide

import (
	"fmt"
	"strings"
	"testing"
)

// A channel gets its programmes however its list spells it, and never those of another channel.
func TestStationsAreFoundByUnambiguousNames(t *testing.T) {
	text := `<tv><channel id="empty"><display-name>Harbour TV</display-name></channel>`
	for id, names := range map[string]string{"h": "Harbour TV;24", "h1": "Harbour TV +1", "t": "Télé 5", "ae": "A & E", "r": "Первый канал",
		"s.de": "Sport 1", "s.uk": "Sport 1 HD", "n1": "News", "n2": "News", "f": "Film", "fhd": "Film HD", "east": "Life (East)",
		"c": "Canal+", "k.fr": "Kids", "p": "NL: Polder", "NoName.us@SD": "", "71": "Local 71"} {
		text += fmt.Sprintf(`<channel id="%s"><display-name>%s</display-name></channel><programme channel="%[1]s"></programme>`,
			id, strings.ReplaceAll(names, ";", "</display-name><display-name>"))
	}
	r, err := readNews(strings.NewReader(text + "</tv>"))
	if err != nil {
		t.Fatal(err)
	}
	g := &Guide{layers{newLayer(&source{good: r})}}
	later := &reading{stations: map[string]*Station{"other": {"other", []string{"Harbour TV"}}, "k.it": {"k.it", []string{"Kids"}}}}
	g.layers = append(g.layers, newLayer(&source{good: later}))
	if s := g.Find(Query{ID: "Sport1.nl", Names: []string{"Sport 1"}}).ByName; s != nil {
		t.Errorf("a Dutch channel finds %s", s.ID)
	}
	for want, names := range map[string]string{
		"h":            "harbour_tv;HarbourTV;UK: HARBOUR TV FHD;|UK| Harbour TV ᴴᴰ;Harbour TV (1080p) [Not 24/7];Harbour TV H.265 Ⓢ;VIP - Harbour-TV Ⓖ",
		"h1":           "Harbour TV+1;Harbour TV Plus 1 HD",
		"t":            "TELE5;Te\u0301le\u0301 5",
		"ae":           "A and E",
		"r":            "ПЕРВЫЙ КАНАЛ HD",
		"s.de":         "Sport1;GER: Sport 1 HD",
		"s.uk":         "Sport 1 (GB);[UK] Sport 1",
		"f":            "Film;Film 4K",
		"fhd":          "Film HD;US: Film HD",
		"p":            "Polder",
		"NoName.us@SD": "No Name",
		"":             ";***;24;News;News HD;Sport 1 FHD;Sport 11;Harbour;Harbour TV +2;Life;Life (West);Canal;Kids;DE: Kids;Local 7.1;HD",
	} {
		for name := range strings.SplitSeq(names, ";") {
			got := ""
			if s := g.Find(Query{Names: []string{name}}).ByName; s != nil {
				got = s.ID
			}
			if got != want {
				t.Errorf("%q finds %q, want %q", name, got, want)
			}
		}
	}
}

// BenchmarkFind is what each channel without an ID costs when the EPG has changed.
func BenchmarkFind(b *testing.B) {
	r := &reading{stations: map[string]*Station{}}
	for i := range 20_000 {
		id := fmt.Sprint(i, ".uk")
		r.stations[id] = &Station{id, []string{fmt.Sprint("Harbour Sport ", i)}}
	}
	g := &Guide{layers{newLayer(&source{good: r})}}
	for b.Loop() {
		if g.Find(Query{ID: "harbour", Names: []string{"", "UK: Harbour Sport 4711 FHD"}}).ByName == nil {
			b.Fatal("it is not found")
		}
	}
}
