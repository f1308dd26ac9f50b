package browse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"weir/edge/internal/apps"
	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/viewerapi"
)

// A view is the catalogue as the viewers with some rights see it at one time.
type view struct {
	*index
	*ranking
	*selection
	guide  guide
	lineup *lineup.Lineup // the latest
	viewer *apps.Viewer
	now    int64 // Unix seconds
}

// A selection is what some viewers may watch of an index. It never changes.
type selection struct {
	listed    []bool // by slot
	counts    viewerapi.Counts
	onlyAdult bool // they may watch no other titles
}

// viewOf returns a view of an index, which may be older than l. What the viewer may watch follows l at once.
func (s *Server) viewOf(ctx context.Context, l *lineup.Lineup, x *index, g guide, viewer *apps.Viewer) (_ *view, err error) {
	v := &view{index: x, guide: g, lineup: l, viewer: viewer, now: time.Now().Unix()}
	watched, version := s.watched.get(ctx)
	v.ranking, err = loadcache.Compute(ctx, s.ranking, fmt.Sprintln(x.serial, version), func() (*ranking, int64, error) {
		r := newRanking(x, watched, version, s.lastRanking.Load())
		s.lastRanking.Store(r)
		return r, 0, nil
	})
	if err != nil {
		return nil, err
	}
	v.selection, err = loadcache.Compute(ctx, s.selections, fmt.Sprintln(l.Version, x.serial, viewer.Reach), func() (*selection, int64, error) {
		lists, err := s.testOf(ctx, l, x, viewer)
		if err != nil {
			return nil, 0, err
		}
		made, err := inTurn(ctx, s.turns, func() (*selection, error) { return newSelection(x, lists), nil })
		return made, int64(len(x.slots)), err
	})
	return v, err
}

// testOf returns a test of whether the viewer's lists have the nth entry of an index.
func (s *Server) testOf(ctx context.Context, l *lineup.Lineup, x *index, viewer *apps.Viewer) (func(n int, e *lineup.Entry) bool, error) {
	if x.of != l {
		return func(_ int, e *lineup.Entry) bool { return viewer.Lists(e) }, nil
	}
	listed, err := s.opts.Source.Listed(ctx, l, viewer)
	return func(n int, _ *lineup.Entry) bool { return listed[n] }, err
}

func newSelection(x *index, lists func(n int, e *lineup.Entry) bool) *selection {
	s, n := &selection{listed: make([]bool, len(x.slots))}, -1
	for _, it := range x.items {
		if it.kind == viewerapi.Series {
			continue
		}
		n++
		if !lists(n, it.entry) {
			continue
		}
		s.listed[it.slot] = true
		switch {
		case it.kind == viewerapi.Live:
			s.counts.Channels++
		case it.series == nil:
			s.counts.Movies++
		case !s.lists(it.series):
			s.listed[it.series.slot] = true
			s.counts.Series++
		}
	}
	s.onlyAdult = !slices.ContainsFunc(x.items, func(it *item) bool { return s.lists(it) && !it.entry.Adult })
	return s
}

// lists reports whether the viewers may watch an item, or an episode of it.
func (s *selection) lists(x *item) bool { return s.listed[x.slot] }

// filter returns the items that the viewers may watch, and that pass all tests.
func (s *selection) filter(all []*item, tests ...func(*item) bool) (out []*item) {
	for _, x := range all {
		if s.lists(x) && !slices.ContainsFunc(tests, func(matches func(*item) bool) bool { return !matches(x) }) {
			out = append(out, x)
		}
	}
	return out
}

// find returns the item with an ID such as live/news, or nil unless the viewers may watch it.
func (v *view) find(text string) *item {
	if x := v.item(parseID(text)); x != nil && v.lists(x) {
		return x
	}
	return nil
}

func (v *view) titlesOf(all []*item) []viewerapi.Title {
	out := make([]viewerapi.Title, len(all))
	for i, x := range all {
		out[i] = v.titleOf(x)
	}
	return out
}

// titleOf returns what lists say of an item that the viewers may watch.
func (v *view) titleOf(x *item) viewerapi.Title {
	e := x.entry
	t := viewerapi.Title{Kind: x.kind, Name: x.name, Title: cmp.Or(e.Title, x.name), Image: e.Image, Backdrop: e.Backdrop, Genres: e.GenresOrGroups(),
		AgeRating: e.AgeRating, Description: shorten(e.Description), Year: e.Year, Rating: e.Rating, Duration: e.Duration,
		Number: v.numberOf(x), SubNumber: e.SubNumber, Adult: e.Adult, Radio: e.Radio, CatchUp: e.CatchUp, Subtitle: e.Subtitle}
	if x.kind == viewerapi.Series {
		episodes := v.filter(x.episodes)
		t.Episodes = len(episodes)
		t.Image = v.viewer.Poster(x.set, episodes[0].entry)
		t.Backdrop = v.viewer.Backdrop(x.set)
		return t
	}
	t.URL = e.Dir + "index.m3u8"
	if x.kind == viewerapi.Live {
		t.Now, t.Next = v.nowAndNext(x)
		t.Event = v.eventOf(x)
	}
	if s := x.series; s != nil {
		t.Series, t.SeriesTitle = s.name, s.entry.Title
		t.SeriesImage = v.viewer.Poster(s.set, e)
		t.Backdrop = cmp.Or(e.Backdrop, v.viewer.Backdrop(s.set))
		t.Season, t.Episode = &e.Season, e.Episode
	}
	return t
}
