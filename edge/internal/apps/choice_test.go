package apps

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/transport/web"
)

var listActions = []string{"get.php", "get_live_streams", "get_vod_streams", "get_series", "get_live_categories", "get_vod_categories", "get_series_categories"}

func newEdge(t *testing.T) *rig {
	r := &rig{T: t}
	r.start("")
	return r
}

// listFor returns get.php, channels.m3u, or the list of an action of the API.
func (r *rig) listFor(c *lineuptest.Catalogue, l *lineup.Lineup, viewer, action, coding string) (*web.Response, error) {
	opens := c.Opens(viewer)
	a := &Account{Viewer: Viewer{Site: site, Prefix: "/s/ann", Reach: viewer, Opens: func(path string) bool { r.asked++; return opens(path) }}}
	req := accepting(coding)
	req.Query = "action=" + action
	f, err := formOf(req)
	if err != nil {
		return nil, err
	}
	switch asked := (&apiRequest{form: f, req: req, account: a, lineup: l}); action {
	case "get.php":
		return r.xtreamList(context.Background(), asked)
	case "channels.m3u":
		a.Prefix = ""
		return r.channelList(context.Background(), req, &a.Viewer, l)
	default:
		return r.list(context.Background(), asked)
	}
}

// Whatever has changed, a viewer's lists are those of an edge that has just started.
func TestListsAfterChangesAreThoseOfANewEdge(t *testing.T) {
	c, r := lineuptest.New(1, 400), newEdge(t)
	for step := range 60 {
		c.Change()
		viewer, coding := []string{"child", "Sport", "odd"}[step/2%3], []string{"gzip", "identity"}[step/30]
		whole, err := lineup.Join([]*lineup.Piece{c.Lineup.AsOnePiece()}, nil)
		if err != nil {
			t.Fatal(err)
		}
		fresh, sport := newEdge(t), "&category_id="+digits(c.Lineup.Group("Sport").ID)
		for _, action := range append(listActions, "channels.m3u", "get_live_streams"+sport, "get_vod_streams&category_id=1", "get_series"+sport) {
			got, want := r.text(r.listFor(c, c.Lineup, viewer, action, coding)), fresh.text(fresh.listFor(c, whole, viewer, action, "identity"))
			if got != want || !strings.ContainsAny(got, "#[") {
				t.Fatalf("step %d, %s for %s: %d bytes, want %d:\n%.300s", step, action, viewer, len(got), len(want), got)
			}
		}
	}
}

// A request with the lineup that has just been replaced gets the new rights. Those must not outlast an undo.
func TestAnUndoneChangeOpensNothing(t *testing.T) {
	c, r := lineuptest.New(1, 400), newEdge(t)
	e := c.Lineup.Channels[0]
	mark := func(adult bool) { c.Edit(e, func(e *lineup.Entry) { e.Adult = adult }) }
	hasIt := func(l *lineup.Lineup) bool {
		return strings.Contains(r.text(r.listFor(c, l, "child", "channels.m3u", "gzip")), e.Dir)
	}
	mark(true)
	replaced := c.Lineup
	mark(false)
	hasIt(replaced)
	mark(true)
	if hasIt(c.Lineup) {
		t.Error("a child's list has a channel for adults")
	}
}

// At another route than the default one, a title's rights can change while its piece stays.
func TestForeignRightsAreTestedForEachLineup(t *testing.T) {
	c, r := lineuptest.New(1, 400), newEdge(t)
	r.opts.ForeignRights = true
	for range 2 {
		c.Edit(c.Lineup.Channels[0], func(e *lineup.Entry) { e.Title += "x" })
		r.asked = 0
		r.text(r.listFor(c, c.Lineup, "all", "get.php", "gzip"))
		if r.asked != 800 {
			t.Errorf("%d of 800 titles were tested", r.asked)
		}
	}
}

// costOfEdits returns the allocations and the checks of rights for all lists after one edit of a channel or a video.
func costOfEdits(t *testing.T, size int, actions []string, titles func(*lineup.Lineup) []*lineup.Entry) (allocations, checks int) {
	const edits = 10
	c, r := lineuptest.New(1, size), newEdge(t)
	getAll := func() {
		for _, action := range actions {
			if _, err := r.listFor(c, c.Lineup, "all", action, "gzip"); err != nil {
				t.Fatal(err)
			}
		}
	}
	getAll()
	r.asked = 0
	for i := range edits {
		c.Edit(titles(c.Lineup)[i*size/edits], func(e *lineup.Entry) { e.Encrypted = true })
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		getAll()
		runtime.ReadMemStats(&after)
		allocations += int(after.Mallocs - before.Mallocs)
	}
	return allocations / edits, r.asked / edits
}

func TestAChangeCostsItsPiece(t *testing.T) {
	f := func(titles func(*lineup.Lineup) []*lineup.Entry) {
		t.Helper()
		few, fewChecks := costOfEdits(t, 1000, listActions[:3], titles)
		many, manyChecks := costOfEdits(t, 10_000, listActions[:3], titles)
		if many > 3*few || manyChecks > 3*fewChecks {
			t.Errorf("ten times the titles take %d allocations for %d, and %d checks of rights for %d", many, few, manyChecks, fewChecks)
		}
	}
	f(func(l *lineup.Lineup) []*lineup.Entry { return l.Channels })
	f(func(l *lineup.Lineup) []*lineup.Entry { return l.Videos })
}

func TestAChangeOfAChannelKeepsTheListsOfVideos(t *testing.T) {
	c, r := lineuptest.New(1, 400), newEdge(t)
	tagOf := func(action string) string {
		resp, err := r.listFor(c, c.Lineup, "all", action, "gzip")
		if err != nil {
			t.Fatal(err)
		}
		return resp.Get("ETag")
	}
	movies, series, channels := tagOf("get_vod_streams"), tagOf("get_series"), tagOf("get_live_streams")
	c.Edit(c.Lineup.Channels[0], func(e *lineup.Entry) { e.Title = "Renamed" })
	if tagOf("get_vod_streams") != movies || tagOf("get_series") != series || tagOf("get_live_streams") == channels {
		t.Error("the list of channels has stayed, or one of videos has not")
	}
}

// BenchmarkListAfterAChange renames a numbered channel, and makes a list.
func BenchmarkListAfterAChange(b *testing.B) {
	for _, size := range []int{200, 20_000} {
		for _, action := range listActions {
			b.Run(fmt.Sprint(size, "/", action), func(b *testing.B) {
				c, r := lineuptest.New(1, size), &rig{}
				r.start("")
				get := func() {
					if _, err := r.listFor(c, c.Lineup, "all", action, "gzip"); err != nil {
						b.Fatal(err)
					}
				}
				get()
				for i := 0; b.Loop(); i++ {
					b.StopTimer()
					c.Edit(c.Lineup.Channels[i*37%(size/3)], func(e *lineup.Entry) { e.Title += "x" })
					b.StartTimer()
					get()
				}
			})
		}
	}
}
