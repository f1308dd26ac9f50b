package catalog

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"weir/internal/base/cowmap"
	"weir/internal/base/ordered"
)

type film struct {
	Film
	subtitle string   // of the programme in a recording
	picture  ImageRef // likewise
	minAge   int      // of the programmes in a recording that has no rating

	// Only those of a [filmList] have these.
	order     string
	imageURLs [4]string // where the origin finds its posters and backdrops
	item      Item
	series    *series // nil: none
}

// A filmList has the videos and their series in all orders. It never changes. The next one has the same pointers for
// those that stay.
type filmList struct {
	films       cowmap.Map[*film]
	shownFilms  []*film // in order
	hiddenFilms []*film // by name
	byName      []*film
	byDate      []*film // the newest first

	series      cowmap.Map[*series] // by slug, also those whose episodes are all hidden
	allSeries   []*series           // that are listed, in order
	everySeries []*series           // likewise with the hidden ones

	filmsByName, newestFilms func() []Item // made at the first call
}

// with returns the list with other versions of some videos, where nil removes one. It also makes some series anew.
func (l *filmList) with(changes map[string]*film, slugs []string, all *entries) *filmList {
	next := *l
	next.patchSeries(l.regroup(changes, slugs), all)
	var gone, added []*film
	byName := make(map[string]**film, len(changes))
	for name, f := range changes {
		byName[name] = nil
		if was := l.films.Get(name); was != nil {
			gone = append(gone, was)
		}
		if f != nil {
			byName[name], added = &f, append(added, f)
		}
	}
	next.films = l.films.With(byName)
	next.shownFilms = patchSome(l.shownFilms, gone, added, func(f *film) bool { return !f.Hidden }, compareFilms)
	next.hiddenFilms = patchSome(l.hiddenFilms, gone, added, func(f *film) bool { return f.Hidden }, compareFilmNames)
	next.byName = ordered.Patch(l.byName, gone, added, compareFilmNames)
	next.byDate = ordered.Patch(l.byDate, gone, added, func(a, b *film) int { return cmp.Or(b.Made.Compare(a.Made), compareFilmNames(a, b)) })
	next.filmsByName, next.newestFilms = itemsOf(next.byName), itemsOf(next.byDate)
	return &next
}

// regroup returns the episodes of some series and of those that the changes touch, by slug. It adds copies of those that
// stay to the changes, since each points to its series.
func (l *filmList) regroup(changes map[string]*film, slugs []string) map[string][]*film {
	episodes := map[string][]*film{}
	for name, f := range changes {
		if was := l.films.Get(name); was != nil && was.series != nil {
			slugs = append(slugs, was.series.slug)
		}
		if f != nil && f.Series != "" {
			slugs = append(slugs, f.item.SeriesName)
			episodes[f.item.SeriesName] = append(episodes[f.item.SeriesName], f)
		}
	}
	slices.Sort(slugs)
	for _, slug := range slices.Compact(slugs) {
		all := episodes[slug]
		for _, f := range cmp.Or(l.series.Get(slug), &series{}).episodes {
			if _, isChanged := changes[f.Name]; !isChanged {
				changes[f.Name] = new(*f)
				all = append(all, changes[f.Name])
			}
		}
		episodes[slug] = all
	}
	return episodes
}

// patchSeries gives a new list other episodes for some series.
func (l *filmList) patchSeries(episodes map[string][]*film, all *entries) {
	var gone, added []*series
	bySlug := make(map[string]**series, len(episodes))
	for slug, films := range episodes {
		bySlug[slug] = nil
		if was := l.series.Get(slug); was != nil {
			gone = append(gone, was)
		}
		if len(films) > 0 {
			s := newSeries(slug, films, all)
			bySlug[slug], added = &s, append(added, s)
		}
	}
	compare := func(a, b *series) int { return compareFilms(a.episodes[0], b.episodes[0]) }
	l.series = l.series.With(bySlug)
	l.allSeries = patchSome(l.allSeries, gone, added, func(s *series) bool { return s.films != nil }, compare)
	l.everySeries = ordered.Patch(l.everySeries, gone, added, compare)
}

func compareFilmNames(a, b *film) int { return strings.Compare(a.Name, b.Name) }

// compareFilms gives the order in which apps get videos.
func compareFilms(a, b *film) int {
	if by := strings.Compare(a.order, b.order); by != 0 {
		return by
	}
	return compareFilmNames(a, b)
}

func itemsOf(films []*film) func() []Item {
	return sync.OnceValue(func() []Item {
		all := make([]Item, len(films))
		for i, f := range films {
			all[i] = f.item
		}
		return all
	})
}
