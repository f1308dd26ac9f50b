package catalog

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/protocol/lineup"
)

// An origin with a partner's whole list must not spend its time on channels that nobody watches, while an edge polls.
func TestAnIdleCatalogueCostsTheSameHoweverManyChannelsItHas(t *testing.T) {
	allocated := func(channels int) (bytes uint64) {
		synctest.Test(t, func(t *testing.T) {
			all := []Channel{{Name: "final", Event: Event{Start: time.Now().Add(day)}}}
			for i := range channels {
				all = append(all, Channel{Name: fmt.Sprint("c", i)})
			}
			r := newRig(t, Contents{Channels: all})
			r.opts.Running = func() []string { return []string{"c0"} }
			r.opts.Radio = func(string) (bool, bool) { return false, true }
			r.opts.Airing = func(string) (time.Time, bool) { return time.Time{}, false }
			r.run()
			poll := func() {
				for range 3 {
					time.Sleep(renderEvery)
					_, err := r.listedView().lineup()
					r.must(err)
					_, err = r.epg.current(t.Context(), r.listedView(), time.Now())
					r.must(err)
				}
			}
			poll()
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			poll()
			runtime.ReadMemStats(&after)
			bytes = after.TotalAlloc - before.TotalAlloc
		})
		return bytes
	}
	if few, many := allocated(10), allocated(1000); many > few+50_000 {
		t.Errorf("three minutes allocate %d bytes with 10 channels, and %d with 1,000", few, many)
	}
}

// Operators learn that a channel's EPG has run out, although nothing was changed.
func TestTheCensusEndsWithTheProgrammesOfAChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Contents{Channels: []Channel{{Name: "news"}}})
		r.must(r.SetProgrammes("news", []Programme{{Title: "Last", Start: time.Now(), End: time.Now().Add(time.Minute)}}))
		r.run()
		same(t, testutil.ToFloat64(r.metrics.withoutEPG), 0)
		time.Sleep(time.Minute + 2*time.Second)
		same(t, testutil.ToFloat64(r.metrics.withoutEPG), 1)
	})
}

// An event without an end becomes an ordinary channel by the clock alone.
func TestTheLineupFollowsTheClockWithoutAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now().Add(time.Hour - longestOpenEvent)
		r := newRig(t, Contents{Channels: []Channel{{Name: "launch", Event: Event{Start: start}}}})
		for _, isEvent := range []bool{true, true, false} {
			_, text := r.get(lineup.Path)
			same(t, strings.Contains(text, `"event"`), isEvent)
			time.Sleep(40 * time.Minute)
		}
	})
}

// A partner's new URLs must not make the origin write the lists for apps again, nor a video's title list the channels.
func TestListsOutlastTheChangesThatDoNotConcernThem(t *testing.T) {
	news := Channel{Name: "news", Listing: Listing{Tags: []string{"World"}}}
	r := newRig(t, Contents{Channels: []Channel{news}, Films: []Film{{Name: "heat"}}})
	var changed map[string]*Channel
	r.opts.Changes = func() map[string]*Channel {
		defer func() { changed = nil }()
		return changed
	}
	first := r.listedView()

	changed = map[string]*Channel{"news": new(news), "never-listed": nil}
	same(t, r.listedView() == first, true)

	r.must(r.EditVersion(KindFilm, "heat", "", Edit{Title: new("Heat")}))
	same(t, r.listedView().all.films[0].Title, "Heat")
	same(t, r.listedView().channelList == first.channelList, true)

	news.Title = "News"
	changed = map[string]*Channel{"news": new(news)}
	same(t, r.listedView().all.channels[0].Title, "News")

	r.change(func(c *Contents) { c.Channels = nil })
	changed = map[string]*Channel{"news": new(news)}
	same(t, len(r.listedView().all.channels), 1)
}

// The operator's list keeps what it has read until a channel changes. That keeps no former table, which has an EPG, in memory.
func TestTheRevisionOfTheListingsFollowsTheChannelsAndKeepsNone(t *testing.T) {
	r := newRig(t, Contents{Channels: []Channel{{Name: "news"}}, Films: []Film{{Name: "heat"}}})
	_, last := r.Listings()
	f := func(changed bool) {
		t.Helper()
		_, now := r.Listings()
		same(t, now != last, changed)
		last = now
	}
	r.must(r.EditVersion(KindFilm, "heat", "", Edit{Title: new("Heat")}))
	f(false)
	r.must(r.EditVersion(KindChannel, "news", "", Edit{Title: new("News")}))
	f(true)

	former, kept := weak.Make(r.view().table), last
	r.change(func(c *Contents) { c.Channels = []Channel{{Name: "sport"}} })
	f(true)
	runtime.GC()
	same(t, former.Value() == nil, true)
	runtime.KeepAlive(kept)
}
