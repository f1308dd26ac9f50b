package catalog

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/format/agerating"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

func relay(name, rating string, inputs ...Relayed) Channel {
	return Channel{Name: name, Relays: inputs, CatchUp: time.Hour, Listing: Listing{Facts: api.Facts{AgeRating: rating}}}
}

// A child cannot watch an adult channel under another name.
func TestARelayHasTheRatingsOfItsInputs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news(Programme{Film: "crime", Start: at(-20), End: at(-10)})
		c.Films = []Film{{Name: "crime", Listing: Listing{Facts: api.Facts{AgeRating: "16"}}},
			{Name: "cut", Channel: "second", Start: at(-30), Duration: time.Minute}}
		c.Channels = append(c.Channels, relay("night", "", Relayed{Title: "/live/second"}), relay("first", "6", Relayed{Title: "/live/night"}),
			relay("second", "6", Relayed{Title: "/live/first"}, Relayed{Title: "/vod/cut"}), relay("movie", "", Relayed{Title: "/vod/crime"}),
			relay("copy", "6", Relayed{Title: "/live/news"}), relay("later", "6", Relayed{Title: "/live/news", CatchUp: true}), relay("changed", "6"))
		c.PastInputs = func(title string) map[string]time.Time {
			return map[string]map[string]time.Time{"/live/changed": {"/live/night": at(-5)}}[title]
		}
		r := newRig(t, c)
		f := func(dir, want string) {
			t.Helper()
			e := r.lineup().Find(dir)
			same(t, fmt.Sprintf("%s %v %d", e.AgeRating, e.Adult, e.MinAge), want)
		}
		f("/live/second/", "6 false 0")
		r.must(r.EditVersion(KindChannel, "night", "", Edit{Hidden: new(true), FactChanges: api.FactChanges{Adult: new(true)}}))
		f("/live/first/", "18+ true 0")
		f("/live/second/", "18+ true 0")
		f("/vod/cut/", "18+ true 0")
		f("/live/movie/", " false 16")
		f("/live/later/", "16+ false 0")
		f("/live/copy/", "6 false 0")
		same(t, r.periodsOf("copy"), "-20 to -10: 16; ")
		f("/live/changed/", "6 false 0")
		same(t, r.periodsOf("changed"), fmt.Sprintf("-1440 to -5: %d; ", agerating.Adult))
	})
}

func TestARecordingKeepsTheRatingOfARemovedChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Contents{Channels: []Channel{relay("late", "16")}, Films: []Film{{Name: "cut", Channel: "late", Start: at(-30), Duration: time.Minute}}})
		r.run()
		r.change(func(c *Contents) { c.Channels = nil })
		same(t, r.lineup().Find("/vod/cut/").AgeRating, "16")
	})
}

// Each package that has one of them would get the other too.
func TestSeriesBecomeOneOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news()
		for _, series := range []string{"Free", "Paid"} {
			c.Films = append(c.Films, Film{Name: slugOf(series), Listing: Listing{Facts: api.Facts{Series: series}}})
		}
		r := newRig(t, c)
		rename := func(from, to string, merge bool) string {
			_, err := r.EditSeries(from, api.SeriesChange{Title: &to, Merge: merge})
			return fmt.Sprint(err != nil && web.ReasonOf(err) == "exists", len(r.AllSeries()))
		}
		same(t, rename("Paid", "free", false), "true 2")
		same(t, rename("Free", "Open", false), "false 2")
		same(t, rename("Paid", "Free", false), "true 2") // packages may still name that
		same(t, rename("Paid", "Open", true), "false 1")
	})
}
