package catalog

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

func named(names ...string) (c Contents) {
	for _, name := range names {
		c.Channels = append(c.Channels, Channel{Name: name})
	}
	return c
}

// imports returns whether that has changed the channel.
func (r *rig) imports(name string, e Edit) bool {
	r.Helper()
	said := Imported{e, "list.example"}
	would := r.WouldImport(name, said)
	changed, err := r.Import(map[string]Imported{name: said})
	r.must(err)
	same(r, len(changed) == 1, would)
	return would
}

// eachChannel returns one detail of each channel in the lineup.
func (r *rig) eachChannel(detail func(*lineup.Entry) string) string {
	var all []string
	for _, e := range r.lineup().Channels {
		all = append(all, detail(e))
	}
	return strings.Join(all, " ")
}

// A channel stays in the group that a package sells, whatever its list says later.
func TestEditsLieOverWhatAListSays(t *testing.T) {
	r := newRig(t, named("one"))
	says := func(title, group string, id int) Edit {
		return Edit{Title: &title, Tags: &[]string{group}, StreamID: &id, Description: new("not UTF-8: \xff")}
	}
	is := func(want string) {
		t.Helper()
		l := r.Edited("one")
		same(t, fmt.Sprintf("%s %s %d %t", l.Title, l.Tags, l.StreamID, l.Hidden), want)
	}
	r.must(r.EditVersion(KindChannel, "one", "", says("One", "Sold", 5))) // by an earlier release and its operator
	r.imports("one", says("One", "General", 5))
	is("One [Sold] 5 false")
	same(t, r.imports("one", says("One", "General", 6)), false)
	r.imports("one", says("Uno", "Sold", 6))
	r.open()
	r.imports("one", says("Uno", "Other", 6))
	is("Uno [Sold] 5 false")

	r.must(r.EditVersion(KindChannel, "one", "", Edit{Title: new("Mine"), Hidden: new(false)}))
	left := says("Eins", "Other", 5)
	left.Hidden = new(true)
	r.imports("one", left)
	is("Mine [Sold] 5 true")
	r.must(r.EditVersion(KindChannel, "one", "", Edit{Hidden: new(false)}))
	left.Order = new(2)
	r.imports("one", left)
	is("Mine [Sold] 5 false")
	r.imports("one", says("Eins", "Other", 5))
	r.must(r.Reset(KindChannel, "one"))
	is("Eins [Other] 5 false")
	_, err := r.Import(map[string]Imported{"one": {}})
	r.must(err)
	is(" [] 5 false")
}

// A media server's recordings stay on their channels when another channel is put before them.
func TestChannelsKeepTheirOrderAndTheirTunerNumbers(t *testing.T) {
	r := newRig(t, named("a", "b", "c", "d", "e", "f"))
	for name, e := range map[string]Edit{"b": {Order: new(3)}, "c": {Order: new(2)},
		"d": {Number: new(7), SubNumber: new(10)}, "e": {Number: new(7), SubNumber: new(2)}, "f": {Number: new(7), SubNumber: new(2)}} {
		r.imports(name, e)
	}
	tuned := func(e *lineup.Entry) string { return e.Name() + e.Tuner }
	same(t, r.eachChannel(tuned), "e7.2 f1001 d7.10 c1002 b1003 a1004")
	_, list := r.get(listPath)
	_, epg := r.get(guidePath)
	same(t, strings.Contains(list, `tvg-chno="7.10"`), true)
	same(t, strings.Contains(linesOf(epg, `<channel id="b.weir"`), "<display-name>1003<"), true)

	r.saveIDs(t.Context())
	r.change(func(c *Contents) { *c = named("a", "b", "d", "new") })
	r.open()
	r.imports("new", Edit{Order: new(1)})
	r.must(r.EditVersion(KindChannel, "d", "", Edit{Number: new(1004)}))
	same(t, r.eachChannel(tuned), "d1004 new1005 b1003 a1006")
}

// The store takes the IDs of thousands of new titles several times as fast in the order of their keys.
func TestNewIDsAreStoredInOrder(t *testing.T) {
	r := newRig(t, named("a"))
	for _, name := range strings.Split("bcdefghijk", "") {
		r.entries.ids.of(name)
	}
	r.saveIDs(t.Context())
	page, err := r.opts.Records.Changes(t.Context(), idKind, 0)
	r.must(err)
	for i := 1; i < 10; i++ {
		same(t, page[i-1].Key < page[i].Key, true)
	}
}

// Earlier releases called a channel without a number by its ID, and media servers have recordings planned by that.
func TestAnUpgradeKeepsTheTunerNumbers(t *testing.T) {
	r := newRig(t, named("new", "old", "xtream"))
	id := r.entries.ids.of("/live/old/")
	r.must(r.EditVersion(KindChannel, "xtream", "", Edit{StreamID: new(1001)}))
	for range 2 {
		r.saveIDs(t.Context())
		r.open()
		same(t, r.eachChannel(func(e *lineup.Entry) string { return e.Tuner }), fmt.Sprintf("1002 %d 1001", id))
	}
}

// Channels have the right programmes or none, also after a restart without the source, and the operator can choose.
func TestChannelsFindTheirEPGByNameAndShiftIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, text := named("a", "b", "c", "d"), "<tv>"
		for id, name := range map[string]string{"h": "Harbour TV", "north": "News", "south": "News"} {
			text += fmt.Sprintf(`<programme channel="%s" start="200001010100" stop="200001010200"><title>%[1]s</title></programme>
<channel id="%[1]s"><display-name>%s</display-name><icon src="http://epg.example/%[1]s"/></channel>`, id, name)
		}
		c.Guide = filepath.Join(t.TempDir(), "guide.xml")
		r := newRig(t, c)
		r.opts.Image = func(ref ImageRef) string { return fmt.Sprint(ref) }
		r.must(os.WriteFile(c.Guide, []byte(text+"</tv>"), 0o600))
		r.imports("a", Edit{Title: new("A"), GuideID: new("h"), GuideShift: new(api.Seconds(90 * time.Minute)), Image: new("http://a/")})
		r.imports("b", Edit{Title: new("B"), GuideID: new("h"), Image: new("http://b/")})
		r.imports("c", Edit{Title: new("C"), GuideID: new("c.weir"), GuideName: new("Harbour_TV HD")})
		r.imports("d", Edit{Title: new("News")})
		r.must(r.EditVersion(KindChannel, "b", "", Edit{Image: new("http://own/")}))
		airs := func(want string) {
			t.Helper()
			time.Sleep(3 * time.Second)
			same(t, r.eachChannel(func(e *lineup.Entry) string {
				if _, next := r.Overview().NowAndNext(e.Name()); next != nil {
					return e.GuideID + "=" + next.Title + next.Start.Format("@15:04")
				}
				return fmt.Sprint("missing=", r.Overview().Match(e.Name()).Missing)
			}), "a.weir=h@02:30 h=h@01:00 "+want)
		}
		r.run()
		airs("c.weir=h@01:00 missing=true")
		same(t, r.eachChannel(func(e *lineup.Entry) string { return e.Image }), "{http://a/ true list.example false } {http://own/ false  false } {http://epg.example/h true  false } ")
		r.must(r.EditVersion(KindChannel, "d", "", Edit{GuideID: &r.Overview().Stations("Newz")[1].ID}))
		airs("c.weir=h@01:00 south=south@01:00")

		r.stop()
		r.must(os.Remove(c.Guide))
		r.open()
		r.run()
		airs("c.weir=h@01:00 south=south@01:00")
		r.must(r.EditVersion(KindChannel, "c", "", Edit{GuideID: new("none")}))
		airs("missing=false south=south@01:00")
	})
}

// A child cannot reach a title by a new episode, a recording or a hidden entry.
func TestAgeLimitsReachEpisodesAndRecordings(t *testing.T) {
	c := named("late")
	episode := func(name string, hidden bool) Film {
		return Film{Name: name, Listing: Listing{Hidden: hidden, Facts: api.Facts{Series: "Show"}}}
	}
	c.Films = []Film{{Name: "cut", Channel: "late"}, episode("e1", false)}
	r := newRig(t, c)
	r.must(r.EditVersion(KindChannel, "late", "", Edit{Hidden: new(true), FactChanges: api.FactChanges{AgeRating: new("18"), Adult: new(true)}}))
	_, err := r.EditSeries("Show", api.SeriesChange{AgeRating: new("18"), Adult: new(true)})
	r.must(err)
	r.change(func(c *Contents) { c.Films = append(c.Films, episode("e2", false), episode("e3", true)) })
	for _, dir := range []string{"/live/late/", "/vod/cut/", "/vod/e2/", "/vod/e3/"} {
		if e := r.lineup().Find(dir); e == nil || e.AgeRating != "18" || !e.Adult {
			t.Errorf("%s: %+v", dir, e)
		}
	}
}

// Edges know the quality of an idle channel, and do not fetch the lineup for each change of a measured rate.
func TestTheLowestQualityIsRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var published atomic.Pointer[map[string]Quality]
		published.Store(new(map[string]Quality))
		r := newRig(t, named("one"))
		r.opts.Qualities = func() map[string]Quality { return *published.Load() }
		r.run()
		f := func(is map[string]Quality, want string) {
			t.Helper()
			published.Store(&is)
			time.Sleep(3 * time.Second)
			same(t, fmt.Sprint(r.lineup().Channels[0].Lowest), want)
		}
		f(map[string]Quality{"one": {Height: 1080, Bitrate: 500}}, "{1080 500}")
		f(map[string]Quality{"one": {Height: 1080, Bitrate: 550}}, "{1080 500}")
		f(map[string]Quality{"one": {Height: 720, Bitrate: 550}}, "{720 550}")
		f(nil, "{720 550}")
		r.must(r.ForgetQuality("one"))
		f(nil, "{0 0}")
	})
}

func TestTheLineupSaysWhereAShortRecordingBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var since atomic.Int64
		r := newRig(t, Contents{Channels: []Channel{{Name: "one", CatchUp: 2 * time.Hour, Keeps: 2 * time.Hour}}})
		r.opts.RecordedSince = func(context.Context) map[string]time.Time {
			return map[string]time.Time{"one": time.Unix(since.Load(), 0)}
		}
		r.run()
		f := func(is, want int64) {
			t.Helper()
			since.Store(is)
			time.Sleep(3 * time.Second)
			same(t, fmt.Sprint(r.lineup().Channels[0].Recorded), fmt.Sprint(want))
		}
		now := time.Now().Unix()
		f(now-3600, now-3600)
		f(now-3500, now-3600)
		f(now-60, now-60)
		f(now-7200, 0)
	})
}
