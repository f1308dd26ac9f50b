package browse

import (
	"cmp"
	"slices"
	"strings"
	"unique"

	"weir/internal/protocol/viewerapi"
)

const maxGenres = 1000

func (v *view) lookUp(q query) (any, error) {
	ids := strings.Split(q.Get("ids"), ",")
	if len(ids) > viewerapi.MaxLimit {
		return nil, badRequest("ids has %d IDs, and at most %d are allowed", len(ids), viewerapi.MaxLimit)
	}
	var found []*item
	for _, text := range ids {
		x := v.find(text)
		if q.number("following", 0) > 0 {
			x = v.episodeAfter(x)
		}
		if x != nil && !slices.Contains(found, x) {
			found = append(found, x)
		}
	}
	return viewerapi.Titles{Total: len(found), Titles: v.titlesOf(found)}, nil
}

// episodeAfter returns nil for the last episode that the viewers may watch, and for all that is no episode.
func (v *view) episodeAfter(x *item) *item {
	if x == nil || x.series == nil {
		return nil
	}
	all := x.series.episodes
	for _, later := range all[slices.Index(all, x)+1:] {
		if v.lists(later) {
			return later
		}
	}
	return nil
}

func (v *view) listGenres(query) (any, error) {
	names := v.genreNames()
	largest := func(kind string) []viewerapi.Genre {
		all := genresOf(v.filter(v.worksByTitle, ofKind(kind)), names)
		slices.SortFunc(all, func(a, b viewerapi.Genre) int { return cmp.Or(b.Count-a.Count, strings.Compare(a.Name, b.Name)) })
		return first(all, maxGenres)
	}
	groups := first(genresOf(v.filter(v.channels), names), maxGenres)
	return viewerapi.Genres{Channels: groups, Movies: largest(viewerapi.Video), Series: largest(viewerapi.Series)}, nil
}

// genreNames returns each genre and group as the catalogue first spells it.
func (x *index) genreNames() map[traitID]string {
	names := map[traitID]string{}
	for _, it := range x.items {
		for _, t := range it.genres() {
			if _, isKnown := names[t.traitID]; !isKnown {
				names[t.traitID] = t.name
			}
		}
	}
	return names
}

// genresOf returns the genres of items in the order in which they appear.
func genresOf(all []*item, names map[traitID]string) []viewerapi.Genre {
	genres, positions := []viewerapi.Genre{}, map[traitID]int{}
	for _, x := range all {
		for _, t := range x.genres() {
			if _, known := positions[t.traitID]; !known {
				positions[t.traitID] = len(genres)
				genres = append(genres, viewerapi.Genre{Name: names[t.traitID]})
			}
			genres[positions[t.traitID]].Count++
		}
	}
	return genres
}

func (v *view) listChannels(q query) (any, error) {
	number := q.number("number", -1)
	hasNumber := func(x *item) bool { return number < 0 || int64(v.numberOf(x)) == number }
	return v.pageOf(v.filter(v.channels, v.inGenre(q.Get("group")), hasNumber), q), nil
}

func (v *view) listMovies(q query) (any, error) { return v.listWorks(viewerapi.Video, q) }

func (v *view) listSeries(q query) (any, error) { return v.listWorks(viewerapi.Series, q) }

func (v *view) listWorks(kind string, q query) (any, error) {
	orders := map[string][]*item{"title": v.worksByTitle, "new": v.worksByDate, "popular": v.popularWorks, "rating": v.worksByRating}
	all, ok := orders[cmp.Or(q.Get("sort"), "title")]
	if !ok {
		return nil, badRequest("sort: %.40q is not title, new, popular or rating", q.Get("sort"))
	}
	return v.pageOf(v.filter(all, ofKind(kind), v.inGenre(q.Get("genre"))), q), nil
}

func (v *view) listEpisodes(q query) (any, error) {
	series := v.find(viewerapi.Series + "/" + q.Get("series"))
	if series == nil {
		return nil, errNoTitle
	}
	season := q.number("season", -1)
	inSeason := func(x *item) bool { return season < 0 || int64(x.entry.Season) == season }
	return v.pageOf(v.filter(series.episodes, inSeason), q), nil
}

func (v *view) pageOf(all []*item, q query) viewerapi.Titles {
	page, offset := q.page(all)
	return viewerapi.Titles{Total: len(all), Offset: offset, Titles: v.titlesOf(page)}
}

func ofKind(kind string) func(*item) bool {
	return func(x *item) bool { return x.kind == kind }
}

// inGenre returns a test for a genre or a group. Without a name all items pass.
func (v *view) inGenre(name string) func(*item) bool {
	genre := unique.Make(traitKey{folded: fold(name)})
	return func(x *item) bool { return name == "" || x.has(genre) }
}
