package browse

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"

	"weir/edge/internal/apps"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/transport/web"
)

// A catalogueSource has the present lineup of a catalogue.
type catalogueSource struct {
	Source
	catalogue *lineuptest.Catalogue
}

func (s catalogueSource) Lineup(context.Context) (*lineup.Lineup, error) {
	return s.catalogue.Lineup, nil
}

// rigOf returns a new edge for a catalogue, in which two of three titles are watched.
func rigOf(t testing.TB, c *lineuptest.Catalogue) *rig {
	r := newRig(t, &lineup.Piece{}, "<tv>\n</tv>\n")
	r.server.opts.Source = catalogueSource{r.server.opts.Source, c}
	r.server.opts.Admit = func(_ context.Context, req *web.Request) (*apps.Viewer, error) {
		opens := c.Opens(req.Host)
		return &apps.Viewer{Reach: req.Host, Opens: func(path string) bool { r.checks++; return opens(path) }}, nil
	}
	for i := range 3 * len(c.Lineup.Channels) {
		r.watched[fmt.Sprint("t", i)], r.watched[fmt.Sprint("/vod/t", i)] = float64(i%3), float64(i%3)
	}
	return r
}

// Whatever has changed, a viewer browses what an edge has that has just started.
func TestResponsesAfterChangesAreThoseOfANewEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := lineuptest.New(1, 350)
		r := rigOf(t, c)
		for step := range 80 {
			c.Change()
			fresh, viewer := rigOf(t, c), []string{"child", "Sport", "odd"}[step/4%3]
			fresh.watched = r.watched
			video, series := c.Lineup.Videos[step].Name(), c.Lineup.Series[step%len(c.Lineup.Series)].Slug
			offset := fmt.Sprint("offset=", step%4*10)
			for _, target := range []string{"home", "genres", "channels?" + offset, "channels?group=sport", "channels?number=400", "series", "movies?" + offset,
				"movies?sort=new&" + offset, "movies?sort=popular&" + offset, "movies?sort=rating&genre=comedy", "episodes?series=" + series,
				"title?id=vod/" + video, "similar?id=vod/" + video, "similar?id=series/" + series, "search?q=title+41", "search?q=actor+1"} {
				got, want := r.get(viewer, target), fresh.get(viewer, target)
				if got != want {
					t.Fatalf("step %d, %s for %s:\n%.600s\nwant\n%.600s", step, target, viewer, got, want)
				}
			}
		}
	})
}

// A request with the lineup that has just been replaced gets the new rights. Those must not outlast an undo.
func TestAnUndoneChangeOpensNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := lineuptest.New(1, 200)
		r, e := rigOf(t, c), c.Lineup.Channels[0]
		mark := func(adult bool) { c.Edit(e, func(e *lineup.Entry) { e.Adult = adult }) }
		mark(true)
		present := r.server.opts.Source
		r.server.opts.Source = catalogueSource{present, new(*c)}
		mark(false)
		r.get("child", "home")
		mark(true)
		r.server.opts.Source = present
		if got := r.get("child", "title?id=live/"+e.Name()); got != "no_such_title" {
			t.Errorf("a child gets a channel for adults: %.100s", got)
		}
	})
}

func TestAChangeCostsItsPiece(t *testing.T) {
	const edits = 10
	costOf := func(size int) (allocations, checks int) {
		synctest.Test(t, func(t *testing.T) {
			c := lineuptest.New(1, size)
			r := rigOf(t, c)
			r.get("all", "titles?ids=live/t1")
			r.checks = 0
			for i := range edits {
				rename := func(e *lineup.Entry) { e.Title += " again" }
				c.Edit(c.Lineup.Channels[i*size/edits], rename)
				c.Edit(c.Lineup.Videos[i*size/edits], rename)
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				r.get("all", "titles?ids=live/t1")
				runtime.ReadMemStats(&after)
				allocations += int(after.Mallocs - before.Mallocs)
			}
			checks = r.checks
		})
		return allocations, checks
	}
	few, fewChecks := costOf(1000)
	many, manyChecks := costOf(10_000)
	if many > 3*few || manyChecks > 3*fewChecks {
		t.Errorf("ten times the titles take %d allocations for %d, and %d checks of rights for %d", many, few, manyChecks, fewChecks)
	}
}

// An operator's order moves a channel, and leaves its entry as it is.
func TestAChannelThatMovesKeepsTheOtherItems(t *testing.T) {
	all := lineuptest.New(1, 100).Lineup.Channels
	earlier := newIndex(&lineup.Lineup{Channels: all}, nil)
	for _, moved := range [][]*lineup.Entry{slices.Concat(all[99:], all[:99]), slices.Concat(all[1:], all[:1])} {
		x := newIndex(&lineup.Lineup{Channels: moved}, earlier)
		inOrder := slices.EqualFunc(x.channels, moved, func(it *item, e *lineup.Entry) bool { return it.entry == e })
		if _, added := x.changesSince(earlier); len(added) != 1 || !inOrder {
			t.Errorf("%d items are new, and in order is %t", len(added), inOrder)
		}
	}
}

// BenchmarkViewAfterAChange renames a channel or a video, and looks up a title.
func BenchmarkViewAfterAChange(b *testing.B) {
	for _, size := range []int{200, 20_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			c := lineuptest.New(1, size)
			r := rigOf(b, c)
			r.get("all", "titles?ids=live/t1")
			for i := 0; b.Loop(); i++ {
				b.StopTimer()
				titles := [][]*lineup.Entry{c.Lineup.Channels, c.Lineup.Videos}[i%2]
				c.Edit(titles[i*997%size], func(e *lineup.Entry) { e.Title += "x" })
				b.StartTimer()
				r.get("all", "titles?ids=live/t1")
			}
		})
	}
}
