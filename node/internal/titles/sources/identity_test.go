package sources

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/titles/iptv"
	"weir/origin/catalog"
)

// byPlace returns entries that are written as "TITLE ATTRIBUTES" with URLs that go by their places.
func byPlace(url string, entries ...string) (all []string) {
	for i, e := range entries {
		title, attributes, _ := strings.Cut(e, " ")
		all = append(all, title+" "+fmt.Sprintf(url, i+1)+" "+attributes)
	}
	return all
}

func (r *rig) partner(request api.ImportRequest, entries ...string) string {
	request.Source = "partner"
	return r.send(request, byPlace("h/s/%d/i.m3u8", entries...)...)
}

// What the operator and the viewers have made of a station stays with it.
func TestARenumberedListKeepsItsStations(t *testing.T) {
	for _, url := range []string{"h/s/%d/i.m3u8", "h/live/u/p/%d.ts"} {
		r := newRig(t)
		p := r.addPartner(t, m3u(byPlace(url, "News tvg-id=n", "Kids tvg-id=k", "Night tvg-id=x")...))
		r.ok(r.lineup.Catalog.EditChannels(map[string]catalog.Edit{"night": {Adult: new(true)}}))
		id := r.listing("night").StreamID
		p.list.Store(m3u(byPlace(url, "Weather tvg-id=w", "News tvg-id=n", "Kids tvg-id=k", "Night tvg-id=x")...))
		r.is(r.refresh(), "added weather, updated news, updated kids, updated night")
		night := r.listing("night")
		r.is([]any{night.Title, night.Adult, night.StreamID == id, r.inputs("night")}, "[Night true true [http://"+fmt.Sprintf(url, 4)+"]]")
		r.is(r.store.current.Load().sources["partner"].Every.Duration(), "15m0s")
	}
}

func TestEditsPackagesAndIDsStayWithTheirStations(t *testing.T) {
	r := newRig(t)
	send := func(entries ...string) {
		r.send(api.ImportRequest{Source: "partner"}, byPlace("h/live/u/p/%d.ts", entries...)...)
	}
	news, kids, night := "News tvg-id=n group-title=Basic", "Kids group-title=Basic", "Night tvg-id=x group-title=Sold"
	send(news, kids, night)
	r.ok(r.lineup.Catalog.EditChannels(map[string]catalog.Edit{"night": {Adult: new(true)}, "kids": {Title: new("Own")}}))
	for _, list := range [][]string{{night, news, kids}, {"Shop", night, news}, {kids, "Shop", news, night}} {
		send(list...)
		r.restart()
		for name, want := range map[string]string{"news": "[News false [Basic] 1]", "kids": "[Own false [Basic] 2]", "night": "[Night true [Sold] 3]"} {
			l, input := r.listing(name), slate
			r.is([]any{l.Title, l.Adult, l.Tags, l.StreamID}, want)
			if at := slices.IndexFunc(list, func(e string) bool { return strings.HasPrefix(strings.ToLower(e), name) }); at >= 0 {
				input = fmt.Sprintf("http://h/live/u/p/%d.ts", at+1)
			}
			r.is(r.inputs(name), "["+input+"]")
		}
		r.is([]any{r.listing("shop").StreamID, r.Warnings()}, "[0 []]")
	}
}

func TestTheEvidenceIsWeighedTogether(t *testing.T) {
	f := func(before, after, want string) {
		t.Helper()
		r := newRig(t)
		r.partner(api.ImportRequest{}, strings.Split(before, ", ")...)
		got := r.partner(api.ImportRequest{}, strings.Split(after, ", ")...)
		if strings.Contains(got, "in doubt") {
			got = "waits"
		}
		got = strings.NewReplacer("updated ", "", "unchanged ", "").Replace(got)
		if got != want {
			t.Errorf("from %s to %s:\n got %s\nwant %s", before, after, got, want)
		}
	}
	f("A, B, C", "N, A, B, C", "added n, a, b, c")
	f("A, B, C", "B, C", "b, c, gone a")
	f("A, B, C", "C, A, B", "c, a, b")
	f("A, B, C", "A, X, C", "a, b, c")
	f("A, B, C", "B, A, C", "waits")
	f("A, B, C", "X, Y, Z", "waits")
	f("A, B, C", "UK:A, UK:B, UK:C", "a, b, c")
	f("A, B, C", "UK:B, UK:A, C", "waits")
	f("A, B, C, D", "N, A, X, Y, D", "waits")
	f("A tvg-id=a, B tvg-id=b", "B tvg-id=b, A tvg-id=a", "b, a")
	f("A tvg-id=a, B tvg-id=b", "UK:B tvg-id=b, UK:A tvg-id=a", "b, a")
	f("A tvg-id=a, B tvg-id=b", "N, A tvg-id=a, Y tvg-id=b", "added n, a, b")
	f("A tvg-id=a, B tvg-id=b, C tvg-id=c", "X tvg-id=b, Y tvg-id=c, Z tvg-id=a", "waits")
	f("A tvg-id=a, B tvg-id=b", "A tvg-id=b, B tvg-id=a", "a, b")
	f("A tvg-id=a, B tvg-id=b", "A tvg-id=a, X tvg-id=x", "a, added x, gone b")
	f("A tvg-id=a, B tvg-id=b, C tvg-id=c", "X tvg-id=a, Y tvg-id=b, Z tvg-id=c", "a, b, c")
	f("A tvg-id=a, B tvg-id=b, C tvg-id=c", "X tvg-id=x, Y tvg-id=y, Z tvg-id=z", "waits")
	f("A tvg-id=1, B tvg-id=2, C tvg-id=3", "N tvg-id=1, A tvg-id=2, B tvg-id=3, C tvg-id=4", "waits")
	f("A tvg-id=1, B tvg-id=2", "A tvg-id=1, N tvg-id=2, B tvg-id=3", "waits")
	f("A tvg-logo=http://l/l, B tvg-logo=http://l/l", "N tvg-logo=http://l/l, A tvg-logo=http://l/l, B tvg-logo=http://l/l", "added n, a, b")
	f("A-HD tvg-id=a, A-SD tvg-id=a", "N, A-HD tvg-id=a, A-SD tvg-id=a", "added n, a-hd, a-sd")
	f("A-HD tvg-id=a, A-SD tvg-id=a", "A-SD tvg-id=a, A-HD tvg-id=a", "a-sd, a-hd")
	f("A, B, B, B, C", "N, A, B, B, B, C", "added n, a, b, b_2, b_3, c")
	f("A tvg-id=a tvg-logo=http://l/a", "A-Late tvg-id=x tvg-logo=http://l/x", "added a-late, gone a")
	f("A tvg-id=a, B tvg-id=b", "A tvg-id=a, C-vs-D", "a, added c-vs-d, gone b")
	f("A, B-vs-C", "A, X tvg-id=x", "a, added x, gone b-vs-c")
	f("A, S1|B-vs-C, S2|D-vs-E", "N, A, S1|F-vs-G, S2|H-vs-I", "added n, a, s1-b-vs-c, s2-d-vs-e")
	f("A group-title=UK, A group-title=DE", "N, A group-title=UK, A group-title=DE", "added n, a, a_2")
	f("A-vs-B, C-vs-D, E-vs-F", "C-vs-D, E-vs-F, G-vs-H", "a-vs-b, c-vs-d, e-vs-f")
	f("Cup group-title=PPV, Idle group-title=PPV", "Idle group-title=PPV, Cup group-title=PPV", "cup, idle")
	f("Idle, Idle, A-vs-B", "C-vs-D, Idle, Idle", "idle, idle_2, a-vs-b")
	f("A-vs-B tvg-id=1 tvg-logo=http://l/1", "C-vs-D tvg-id=2 tvg-logo=http://l/2", "a-vs-b")
	f("A, B, C-vs-D, E-vs-F", "N, A, B, C-vs-D, E-vs-F", "added n, a, b, c-vs-d, e-vs-f")
}

func TestAnAmbiguousListWaitsForTheOperator(t *testing.T) {
	for want, choice := range map[string]api.RefreshRequest{
		"added x, added y, added z, gone a, gone b, gone c": {Force: true},
		"updated a, updated b, updated c":                   {ByURL: true},
	} {
		r := newRig(t)
		r.addPartner(t, m3u("A h/1?token=hunter2", "B h/2", "C h/3")).list.Store(m3u("X h/1?token=hunter2b", "Y h/2", "Z h/3"))
		r.is(strings.Contains(r.refresh(), "hunter2"), "false")
		r.restart()
		r.is([]any{r.Warnings()[0].Code == problem.SourceAmbiguous, r.listing("a").Title, r.inputs("a")}, "[true A [http://h/1?token=hunter2]]")
		r.db.writes = 0
		preview, err := r.Refresh(t.Context(), "partner", api.RefreshRequest{DryRun: true})
		r.ok(err)
		r.is([]any{preview.Entries[0].Doubt, r.db.writes}, "[it has only the URL of a (A) 0]")
		r.is(results(r.Refresh(t.Context(), "partner", choice)), want)
		r.is([]any{strings.Count(r.refresh(), "unchanged"), r.Warnings()}, "[3 []]")
	}
}

// The decision fetches the list again.
func TestADecisionHoldsForThePreviewedDoubts(t *testing.T) {
	r := newRig(t)
	p := r.addPartner(t, m3u("A h/1", "B h/2", "C h/3"))
	refresh := func(request api.RefreshRequest, entries ...string) string {
		p.list.Store(m3u(entries...))
		return results(r.Refresh(t.Context(), "partner", request))
	}
	preview, byURL := api.RefreshRequest{DryRun: true}, api.RefreshRequest{ByURL: true}
	refresh(preview, "X h/1", "Y h/2", "Z h/3")
	refresh(api.RefreshRequest{}, "Night h/1", "X h/2", "Y h/3") // by its schedule
	got := refresh(byURL, "Night h/1", "X h/2", "Y h/3")
	r.is([]any{strings.Contains(got, "has changed since its preview"), r.listing("a").Title}, "[true A]")
	refresh(preview, "Night h/1?token=1", "X h/2", "Y h/3")
	r.is(refresh(byURL, "Night h/1?token=2", "X h/2", "Y h/3"), "updated a, updated b, updated c")
}

func TestAShrunkListTellsOfItsDoubts(t *testing.T) {
	r := newRig(t)
	r.partner(api.ImportRequest{}, strings.Fields("A B C D E F G")...)
	r.is(strings.Contains(r.partner(api.ImportRequest{}, "X", "Y", "Z"), "the 3 in doubt"), "true")
}

// Public lists have several streams of a station, and keep changing what the titles say of those.
func TestTheStreamsOfOneStationAreNoDoubt(t *testing.T) {
	f := func(before, after []string, want string) {
		t.Helper()
		r := newRig(t)
		list := func(entries []string) string { return strings.ReplaceAll(m3u(entries...), "_", " ") }
		r.addPartner(t, list(before)).list.Store(list(after))
		r.is([]any{r.refresh(), r.store.current.Load().sources["partner"].Every.Duration()}, "["+want+" 6h0m0s]")
	}
	f([]string{"A h/1 tvg-id=a", "A h/2 tvg-id=a", "A_720p h/3 tvg-id=a"},
		[]string{"A_[Geo-blocked] h/1 tvg-id=a", "A h/4 tvg-id=a"}, "updated a, updated a_2, gone a-720p")
	f([]string{"A_480p h/1 tvg-id=a"}, []string{"A_Spanish_480p h/1 tvg-id=es", "A_1080p h/2 tvg-id=a"}, "added a-spanish-480p, updated a-480p")
	f([]string{"A_SD h/1 tvg-id=a", "A_HD h/2 tvg-id=a", "A_4K h/3 tvg-id=a"},
		[]string{"A_HD h/1 tvg-id=a", "A_4K h/2 tvg-id=a", "A_SD h/3 tvg-id=a"}, "updated a-hd, updated a-4k, updated a-sd")
}

// Favourites and recordings reach a hidden channel too.
func TestAChannelThatHasLeftShowsNoOtherStation(t *testing.T) {
	r := newRig(t)
	r.partner(api.ImportRequest{}, "Kids", "Toons", "Night", "News", "Sport")
	r.define("kids", `{"input": "http://h/s/1/i.m3u8|User-Agent=Own"}`)
	r.define("toons", `{"input": ["http://h/s/2/i.m3u8", "http://own/toons"]}`)
	r.partner(api.ImportRequest{}, "Night", "News", "Sport")
	r.restart()
	r.is([]any{r.inputs("kids"), r.inputs("toons")}, "[[slate] [http://own/toons]]")
	r.is(results(r.Restore(t.Context(), "partner", []string{"kids"})), "skipped kids")
	r.partner(api.ImportRequest{}, "Night", "Toons", "News", "Sport", "Kids")
	r.is([]any{r.inputs("kids"), r.inputs("toons")}, "[[http://h/s/5/i.m3u8|User-Agent=Own] [http://h/s/2/i.m3u8 http://own/toons]]")
}

func TestABackupIsNeverAnotherStation(t *testing.T) {
	r := newRig(t)
	r.file("News h/1 tvg-id=101", "Kids h/2 tvg-id=102")
	spare := api.ImportRequest{Source: "spare", BackupOf: "list"}
	r.is(r.send(spare, "Night b/1 tvg-id=102", "News b/2", "Kids b/3"), "skipped, updated news, updated kids")
	r.is(r.send(spare, "Shop b/1", "Night b/3 tvg-id=102", "News b/4"), "skipped, skipped, updated news, gone kids")
	r.is([]any{r.inputs("news"), r.inputs("kids")}, "[[http://h/1 http://b/4] [http://h/2]]")
}

func TestAListThatIsAddedAgainFindsItsRenumberedChannels(t *testing.T) {
	r := newRig(t)
	r.partner(api.ImportRequest{}, "News", "Kids")
	_, err := r.Remove(t.Context(), "partner")
	r.ok(err)
	r.is(r.partner(api.ImportRequest{}, "Night", "News", "Kids"), "added night, updated news, updated kids")
	r.is(r.inputs("kids")[0], "http://h/s/3/i.m3u8")
}

// A broadcaster is a station as its partner knows it.
type broadcaster struct {
	id            int
	title, family string // twins are of one family, which gives them their EPG ID and their logo
	isSlot        bool
}

// A dealer changes a list at random.
type dealer struct {
	*rand.Rand
	stations                      []*broadcaster
	serial, day                   int
	isByPlace, isXtream, hasGuide bool
	logos                         int // 0: none, 1: one for all, 2: each its own
}

func (d *dealer) word() string {
	d.serial++
	return fmt.Sprintf("W%dx", d.serial)
}

func (d *dealer) add() {
	word := d.word()
	s := &broadcaster{id: d.serial, title: word, family: word}
	all := []*broadcaster{s}
	switch d.IntN(6) {
	case 0:
		d.serial++
		all = append(all, &broadcaster{id: d.serial, title: word + " HD", family: word})
	case 1:
		s.isSlot, s.title = true, word+" vs "+d.word()
	}
	d.stations = slices.Insert(d.stations, d.IntN(len(d.stations)+1), all...)
}

// change changes the list, and reports whether that was only an everyday change.
func (d *dealer) change() (isOrdinary bool) {
	shuffle := func() {
		d.Shuffle(len(d.stations), func(i, j int) { d.stations[i], d.stations[j] = d.stations[j], d.stations[i] })
	}
	switch d.IntN(8) {
	case 0, 1:
		d.add()
	case 2:
		at := d.IntN(len(d.stations) - 8)
		d.stations = slices.Delete(d.stations, at, at+1+d.IntN(2))
	case 3:
		shuffle()
	case 4:
		for _, s := range d.stations {
			if s.isSlot {
				s.title = d.word() + " vs " + d.word()
			}
		}
	case 5:
		if s := d.stations[d.IntN(len(d.stations))]; !s.isSlot {
			s.title = d.word()
		}
	case 6:
		for _, s := range d.stations {
			s.title = d.word() + " " + s.title
		}
	case 7:
		shuffle()
		for _, s := range d.stations {
			if !s.isSlot {
				s.title = d.word()
			}
		}
		return false
	}
	return true
}

func (d *dealer) list() (entries []api.Entry) {
	d.day++
	for i, s := range d.stations {
		n := s.id
		if d.isByPlace {
			n = i + 1
		}
		e := api.Entry{Title: s.title, Input: fmt.Sprintf("http://h/s/%d/i.m3u8?token=%d", n, d.day)}
		if d.isXtream {
			e.Input, e.StreamID = fmt.Sprintf("http://h/live/u/p%d/%d.ts", d.day, n), n
		}
		if d.hasGuide && !s.isSlot {
			e.GuideID = s.family
		}
		e.Logo = []string{"", "http://h/all.png", "http://h/" + s.family + ".png"}[d.logos]
		entries = append(entries, e)
	}
	return entries
}

// Lists are shuffled, renumbered, renamed and cut. No channel ever becomes another station unasked, and everyday changes
// neither ask nor cost a station its channel.
func TestNoChannelBecomesAnotherStationUnasked(t *testing.T) {
	seeds := uint64(2000)
	if testing.Short() {
		seeds = 60
	}
	for seed := range seeds {
		d := &dealer{Rand: rand.New(rand.NewPCG(seed, 0)), isByPlace: seed%4 > 0, isXtream: seed%5 < 2, hasGuide: seed%7 < 4, logos: int(seed % 3)}
		p := &plan{members: map[string]member{}, now: time.Now()}
		shows, channelOf := map[string]*broadcaster{}, map[*broadcaster]string{}
	steps:
		for step := range 10 {
			isOrdinary := len(d.stations) < 12 || d.change()
			for step == 0 && len(d.stations) < 16 {
				d.add()
			}
			entries, known := d.list(), p.known()
			known.Taken = func(string) bool { return false }
			p.matches = iptv.Match(entries, "", known)
			if isOrdinary && len(p.matches.Doubts) > 0 {
				t.Errorf("seed %d, step %d: an everyday change asks: %v", seed, step, p.matches.Doubts)
			}
			if len(p.matches.Doubts) > 0 {
				break
			}
			p.follow(entries)
			for i, name := range p.matches.Names {
				s, was := d.stations[i], shows[name]
				if was != nil && was != s && (isOrdinary || was.family != s.family) || isOrdinary && channelOf[s] != "" && channelOf[s] != name {
					t.Errorf("seed %d, step %d: %+v was channel %q, and is %s, which was %+v", seed, step, s, channelOf[s], name, was)
					break steps
				}
				shows[name], channelOf[s] = s, name
			}
		}
	}
}

// follow does to the members what a refresh does, without the channels, which would take a hundred times as long.
func (p *plan) follow(entries []api.Entry) {
	usurped := iptv.Usurped(entries)
	for name, m := range p.members {
		m.Left = p.now
		if usurped(m.Entry) {
			m.Parked = &parked{}
		}
		p.members[name] = m
	}
	for i, name := range p.matches.Names {
		p.members[name] = member{Entry: entries[i], Position: i, Retitled: p.retitled(name)}
	}
}
