package guide

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// layerOf returns a source of some owners, separated by commas. Each station is ID=NAME, and has one programme that is
// titled SOURCE:ID, at the hour of the source.
func layerOf(t *testing.T, name, owners string, hour int, stations ...string) *layer {
	w, text := wantsNews(), "<tv>"
	for _, station := range stations {
		id, title, _ := strings.Cut(station, "=")
		w.Channels[Key(id)] = 0
		text += fmt.Sprintf(`<channel id="%s"><display-name>%s</display-name><icon src="http://%s/"/></channel>
			<programme channel="%[1]s" start="20300101%02[4]d00 +0000"><title>%[3]s:%[1]s</title></programme>`, id, title, name, hour)
	}
	r, err := read(t.Context(), strings.NewReader(text+"</tv>"), "", &w, Disk{})
	if err != nil {
		t.Fatal(err)
	}
	return newLayer(&source{good: r, head: head{Owners: strings.Split(owners, ",")}})
}

// finds compares the programmes of a channel, each with its hour.
func finds(t *testing.T, g *Guide, q Query, want string) {
	t.Helper()
	var got []string
	for _, p := range allOf(t, g.Find(q).Channel) {
		got = append(got, fmt.Sprint(p.Title, " at ", p.Start.Hour()))
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("%+v finds %q, want %q", q, got, want)
	}
}

// No channel shows the programmes or the logo of another partner's station that has the same ID.
func TestAPartnersIDsAreItsOwn(t *testing.T) {
	g := &Guide{layers{
		layerOf(t, "own", "", 1, "7=Seven", "8=Eight", "9=Nine", "shared=Shared"),
		layerOf(t, "more", "", 2, "9=Neuf", "shared=Partagé"),
		layerOf(t, "both", "d,", 3, "5=Five"),
		layerOf(t, "a", "a", 4, "101=Night", "102=Cinema", "sport=Golf", "one.ie=One", "7=Seven HD", "8=Acht", "20=Twenty", "1.de=Eins"),
		layerOf(t, "b", "b,twin", 5, "101=Kids", "one.ie=Uno", "20=Twenty", "30=Cinema"),
	}}
	listed := func(list, id, title, want string) {
		t.Helper()
		finds(t, g, Query{ID: id, List: list, Names: []string{title}}, want)
	}
	listed("a", "101", "Kids", "a:101 at 4")
	listed("b", "101", "Night", "b:101 at 5")
	listed("twin", "101", "Other", "b:101 at 5")
	listed("c", "101", "Other", "")
	listed("", "101", "Other", "")
	listed("b", "102", "Other", "")
	listed("b", "sport", "Other", "")
	listed("b", "1.de", "Other", "")
	listed("b", "20", "Twenty", "b:20 at 5")
	listed("c", "101", "Kids", "b:101 at 5")
	listed("b", "x", "Cinema", "b:30 at 5")
	listed("b", "one.ie", "Other", "a:one.ie at 4, b:one.ie at 5")
	listed("a", "7", "Other", "own:7 at 1, a:7 at 4")
	listed("a", "8", "Other", "a:8 at 4")
	listed("c", "8", "Other", "own:8 at 1")
	listed("c", "9", "Neuf", "more:9 at 2")
	listed("c", "shared", "Shared", "own:shared at 1, more:shared at 2")
	listed("c", "5", "Other", "")
	listed("c", "5", "Five", "both:5 at 3")
	listed("d", "5", "Other", "both:5 at 3")
	if logo := g.Find(Query{ID: "101", List: "b"}).Channel.Logo; logo != "http://b/" {
		t.Errorf("the logo is %s", logo)
	}

	chosen := func(list, id, want string) {
		t.Helper()
		finds(t, g, Query{ID: id, List: list, Chosen: true}, want)
	}
	chosen("a", "8", "own:8 at 1")
	chosen("a", "9", "own:9 at 1, more:9 at 2")
	chosen("b", "101", "b:101 at 5")
	chosen("", "101", "a:101 at 4")
	chosen("b", "102", "a:102 at 4")
	for title, want := range map[string]string{"Kids": "b/101", "Night": "a/101", "Acht": "a/8", "Eight": "8", "Golf": "sport", "Uno": "one.ie"} {
		if got := g.Like(title)[0].ID; got != want {
			t.Errorf("the chooser has %s for %s, want %s", got, title, want)
		}
	}
	chosen("a", "b/101", "b:101 at 5")
	chosen("", "a/8", "a:8 at 4")
	listed("a", "b/101", "Other", "")
}

// A feed gets the programmes of its channel at the right times, or none.
func TestAFeedFindsItsChannel(t *testing.T) {
	g := &Guide{layers{layerOf(t, "s", "", 1, "One.ie=One", "Two.us=Two", "Two.us@HD=Two HD", "Three.uk@SD=Three", "t1=Three +1",
		"Four.us@West=Four", "Five.ru=Five", "101=Local")}}
	f := func(id, title string, shift time.Duration, want string) {
		t.Helper()
		finds(t, g, Query{ID: id, Names: []string{title}, Shift: shift}, want)
	}
	f("One.ie@SD", "Other", 0, "s:One.ie at 1")
	f("Two.us@HD", "Other", 0, "s:Two.us@HD at 1")
	f("Two.us@EastHD", "Other", 0, "s:Two.us at 1")
	f("Three.uk", "Other", 0, "s:Three.uk@SD at 1")
	f("Three.uk@HD", "Other", 0, "s:Three.uk@SD at 1")
	f("Four.us@WestHD", "Other", 0, "s:Four.us@West at 1")
	f("One.ie@Plus1", "One", 0, "s:One.ie at 2")
	f("One.ie@Plus2HD", "One +2", 0, "s:One.ie at 3")
	f("One.ie@Plus1", "One +1", time.Hour, "s:One.ie at 2")
	f("Three.uk@Plus1", "Three +1", 0, "s:t1 at 1")
	f("Two.us@West", "Two", 0, "")
	f("Two.us@West", "Two", 3*time.Hour, "s:Two.us at 4")
	f("Four.us@East", "Other", 0, "")
	f("One.ie@Cork", "Other", 0, "")
	f("Five.ru@Plus2", "Five", 0, "")
	f("101@epg.example", "Other", 0, "")
}
