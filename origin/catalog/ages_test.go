package catalog

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/format/agerating"
	"weir/internal/protocol/api"
)

// ratedEvening runs a channel for six-year-olds, whose EPG rates the hours before midnight.
func ratedEvening(t *testing.T) *rig {
	c := news()
	c.Channels[0].AgeRating = "FSK 6"
	c.Guides = []string{filepath.Join(t.TempDir(), "guide.xml")}
	r := newRig(t, c)
	r.must(os.WriteFile(c.Guides[0], []byte(`<tv>
		<programme channel="news" start="199912312100" stop="199912312200"><title>Cartoon</title>
			<rating system="advisory"><value>Adult Situations</value></rating><rating system="ES"><value>A</value></rating>
			<star-rating><value>9/10</value></star-rating></programme>
		<programme channel="news" start="199912312200" stop="199912312300"><title>Horror</title>
			<rating system="MPAA"><value>PG-13</value></rating><rating system="FSK"><value>18</value></rating></programme>
		<programme channel="news" start="199912312300" stop="200001010000"><title>Crime</title><rating>FSK 12</rating></programme>
		</tv>`), 0o600))
	r.run()
	return r
}

// periodsOf returns the minutes and the ages of a channel's periods in the lineup.
func (r *rig) periodsOf(channel string) (text string) {
	for _, p := range r.lineup().Find("/live/" + channel + "/").Stricter {
		text += fmt.Sprintf("%d to %d: %d; ", (p.Start-at(0).Unix())/60, (p.End-at(0).Unix())/60, p.Age)
	}
	return text
}

func TestTheLineupHasTheProgrammesAboveTheirChannelsAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := ratedEvening(t)
		same(t, r.periodsOf("news"), "-120 to -60: 18; -60 to 0: 12; ")
		r.must(r.EditVersion(KindChannel, "news", "", Edit{Hidden: new(true), FactChanges: api.FactChanges{AgeRating: new("12")}}))
		same(t, r.periodsOf("news"), "-120 to -60: 18; ")
	})
}

// Edges keep the former periods meanwhile, so that a restart opens nothing to children.
func TestTheLineupSaysThatAgesAreLoading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := ratedEvening(t)
		loading := func() bool { return r.lineup().Find("/live/news/").AgesLoading }
		same(t, loading(), false)
		r.stop()
		r.open()
		same(t, r.periodsOf("news"), "")
		same(t, loading(), true)
		r.run()
		same(t, r.periodsOf("news"), "-120 to -60: 18; -60 to 0: 12; ")
		same(t, loading(), false)
	})
}

func TestAScheduleThatWasPlannedHasItsAgesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var airings []Programme
		c := news()
		c.Channels[0].Programmes = append(c.Channels[0].Programmes, func(from, to time.Time) []Programme { return source(airings...)(from, to) })
		c.Channels[0].Loading = func() bool { return airings == nil }
		c.Films = []Film{{Name: "crime", Listing: Listing{Facts: api.Facts{AgeRating: "16"}}}}
		r := newRig(t, c)
		r.opts.Revision = func() uint64 { return uint64(len(airings)) }
		same(t, r.lineup().Find("/live/news/").AgesLoading, true)
		airings = []Programme{{Film: "crime", Start: at(0), End: at(10)}}
		same(t, r.periodsOf("news"), "0 to 10: 16; ")
		same(t, r.lineup().Find("/live/news/").AgesLoading, false)
	})
}

func TestAScheduleHasTheAgesOfItsVideos(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		airs := func(film string, from int) Programme {
			return Programme{Film: film, Start: at(from), End: at(from + 10)}
		}
		c := news(airs("night", 0), airs("open", 10), airs("second", 20))
		c.Films = []Film{
			{Name: "night", Listing: Listing{Hidden: true, Facts: api.Facts{Adult: true}}},
			{Name: "open"},
			{Name: "first", Listing: Listing{Facts: api.Facts{Series: "Crime", AgeRating: "TV-14"}}},
			{Name: "second", Listing: Listing{Facts: api.Facts{Series: "Crime"}}},
		}
		r := newRig(t, c)
		r.must(r.SetProgrammes("news", []Programme{programme("A title that hides the videos", 0, 30)}))
		same(t, r.periodsOf("news"), fmt.Sprintf("0 to 10: %d; 20 to 30: 14; ", agerating.Adult))
	})
}

func TestARecordingKeepsTheStrictestRating(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := ratedEvening(t)
		r.record(RecordRequest{Name: "horror", Title: "Horror"})
		r.record(RecordRequest{Name: "margin", Title: "Cartoon", After: time.Minute})
		r.must(r.cut(t.Context(), "segment", "news", at(-180), at(-120).Add(4*time.Second)))
		r.must(r.cut(t.Context(), "by-time", "news", at(-30), at(-20)))
		r.must(r.EditVersion(KindFilm, "segment", "", Edit{FactChanges: api.FactChanges{AgeRating: new("FSK 0")}}))
		check := func() {
			t.Helper()
			for name, want := range map[string]string{"horror": "18+", "margin": "18+", "segment": "FSK 6", "by-time": "12+"} {
				same(t, name+" "+r.lineup().Find("/vod/"+name+"/").AgeRating, name+" "+want)
			}
		}
		check()
		time.Sleep(2 * time.Minute)
		r.stop()
		r.change(func(c *Contents) { c.Guides = nil })
		r.open()
		check()

		r.change(func(c *Contents) {
			c.Films = []Film{{Name: "horror", Channel: "news", Start: at(1), Duration: time.Minute}}
		})
		same(t, r.lineup().Find("/vod/horror/").AgeRating, "FSK 6")
		keeper := &ageKeeper{catalog: r.Catalog}
		keeper.check()
		same(t, fmt.Sprint(r.entries.airedKeys()), "[aired/by-time aired/horror aired/margin aired/segment]")
		time.Sleep(forgetAfter + time.Hour)
		keeper.check()
		same(t, fmt.Sprint(r.entries.airedKeys()), "[aired/horror]")
	})
}

// A rated programme says nothing of the unrated ones beside it.
func TestARecordingOfAnUnratedChannelStaysUnrated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := ratedEvening(t)
		r.must(r.EditVersion(KindChannel, "news", "", Edit{FactChanges: api.FactChanges{AgeRating: new("")}}))
		r.must(r.cut(t.Context(), "crime", "news", at(-5), at(30)))
		r.change(func(c *Contents) {
			c.Films = append(c.Films, Film{Name: "outage", Channel: "news", Start: at(-180), End: at(-110), Duration: 20 * time.Minute})
		})
		crime, outage := r.lineup().Find("/vod/crime/"), r.lineup().Find("/vod/outage/")
		same(t, fmt.Sprintf("%q from %d; %q", crime.AgeRating, crime.MinAge, outage.AgeRating), `"" from 12; "18+"`)
	})
}

// A child would find the video in the EPG, which has no mark for adults.
func TestAScheduleHasTheAgesOfItsVideosAsFarAsTheEPGGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const late = (7*24 + 22) * 60 // minutes
		c := news(Programme{Film: "night", Start: at(late), End: at(late + 10)})
		c.Films = []Film{{Name: "night", Listing: Listing{Facts: api.Facts{Adult: true}}}}
		r := newRig(t, c)
		time.Sleep(23 * time.Hour)
		_, text := r.get("/guide.xml")
		same(t, strings.Contains(text, "<title>night</title>"), true)
		same(t, r.periodsOf("news"), fmt.Sprintf("%d to %d: %d; ", late, late+10, agerating.Adult))
	})
}

// The EPG goes back a day, also where there is no catch-up.
func TestAScheduleHasTheAgesOfItsVideosAsFarBackAsTheEPGGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const evening = 22 * 60 // minutes
		c := news(Programme{Film: "night", Start: at(evening), End: at(evening + 10)})
		c.Channels[0].CatchUp = 0
		c.Films = []Film{{Name: "night", Listing: Listing{Facts: api.Facts{Adult: true}}}}
		r := newRig(t, c)
		time.Sleep(36 * time.Hour)
		_, text := r.get("/guide.xml")
		same(t, strings.Contains(text, "<title>night</title>"), true)
		same(t, r.periodsOf("news"), fmt.Sprintf("%d to %d: %d; ", evening, evening+10, agerating.Adult))
	})
}

// A fight that is rated 18 runs into extra time, where the EPG has a programme for younger viewers.
func TestTheAgeOfAnEventHoldsForAllItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := ratedEvening(t)
		r.change(func(c *Contents) {
			c.Channels = []Channel{c.Channels[0]}
			c.Channels[0].Event = Event{Start: at(-130), End: at(-40)}
		})
		periods := r.lineup().Find("/live/news/").Stricter
		for minute, want := range map[int]int{-135: 0, -125: 18, -45: 18, -35: 12} {
			same(t, periods.During(at(minute).Unix(), at(minute+1).Unix()), want)
		}
	})
}

// A video gets a rating from its files or from another node's config, and neither makes a new view.
func TestARecordingFollowsTheRatingOfAVideoInIt(t *testing.T) {
	f := func(c Contents) {
		t.Helper()
		s := &shelf{all: []Film{{Name: "crime"}}}
		c.Films = []Film{{Name: "evening", Channel: "news", Start: at(0), Duration: time.Minute}}
		r := &rig{TB: t, contents: &c, library: s}
		r.open()
		r.opts.AssetsRevision = func() uint64 { return 0 }
		keeper := &ageKeeper{catalog: r.Catalog}
		keeper.check()
		s.all = []Film{{Name: "crime", Listing: Listing{Facts: api.Facts{AgeRating: "18"}}}}
		keeper.check()
		same(t, r.lineup().Find("/vod/evening/").AgeRating, "18+")
	}
	f(news(Programme{Film: "crime", Start: at(0), End: at(10)}))
	f(Contents{Channels: []Channel{{Name: "news", Relays: []Relayed{{Title: "/vod/crime"}}}}})
}
