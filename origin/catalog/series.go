package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/origin/internal/response"
)

const seriesPath = pagesPath + "series/"

// A series is the videos that name it. It has the first of each detail that one of them states.
type series struct {
	list        // its name is the title; its videos are the episodes that are not hidden
	slug        string
	key         string // of its entry
	description string
	image       string
	backdrop    string
	featured    bool // one of its episodes says so
	year        int
	ageRating   string  // also of the episodes that have none
	adult       bool    // one of its episodes is, and so all are
	episodes    []*film // the hidden ones too
}

// orderOfFilm returns what a video is sorted by. Episodes stand where the title of their series does, and specials after
// the seasons.
func orderOfFilm(f *Film) string {
	if f.Series == "" {
		return orderOf(f.Title)
	}
	return fmt.Sprintf("%s\x00%s\x00%05d%06d%s", slugOrder(f.Series), slugOf(f.Series), cmp.Or(f.Season, maxSeason+1), cmp.Or(f.Episode, maxEpisode+1), orderOf(f.Title))
}

// slugOrder is orderOf, but the same for all spellings of a series' title.
func slugOrder(title string) string { return orderOf(strings.ReplaceAll(title, "-", " ")) }

// newSeries returns the series of some videos, and makes them its episodes.
func newSeries(slug string, episodes []*film, all *entries) *series {
	slices.SortFunc(episodes, compareFilms)
	s := &series{list: list{name: episodes[0].Series}, slug: slug, key: seriesKey(episodes[0].Series), episodes: episodes}
	for _, f := range episodes {
		f.series = s
		s.ageRating, s.adult = cmp.Or(s.ageRating, f.AgeRating), s.adult || f.Adult
		s.featured = s.featured || f.SeriesFeatured
		if !f.Hidden {
			s.films = append(s.films, f)
		}
	}
	from := s.films
	if from == nil {
		from = episodes
	}
	for _, f := range from {
		s.description, s.image, s.year = cmp.Or(s.description, f.SeriesDescription), cmp.Or(s.image, f.SeriesImage), cmp.Or(s.year, f.Year)
		if f.SeriesImageWins {
			s.image = f.SeriesImage
		}
		// The operator's backdrop wins over one that lies beside an episode.
		if s.backdrop == "" || f.SeriesBackdrop != "" && lineup.IsStoredImage(s.backdrop) && !lineup.IsStoredImage(f.SeriesBackdrop) {
			s.backdrop = f.SeriesBackdrop
		}
	}
	s.image = cmp.Or(all.get(s.key).Poster, s.image, from[0].Image)
	return s
}

// findSeries returns the series with a title in any case, or with a name in paths, or nil.
func (v *view) findSeries(title string) *series {
	return cmp.Or(v.series.Get(slugOf(title)), v.series.Get(title))
}

// maxRenames bounds a chain of renames, which the two origins of a split pair can make a circle of.
const maxRenames = 32

const seriesKind = "series"

// seriesKey returns the key of a series that is named by its title, or by its name in paths.
func seriesKey(title string) string { return seriesKind + "/" + hashOf([]byte(slugOf(title))) }

// renamed returns the title that a series has after all its renames.
func (v *view) renamed(title string) string {
	for i := 0; title != "" && i < maxRenames; i++ {
		next := v.entries.get(seriesKey(title)).Renamed
		if next == "" {
			break
		}
		title = next
	}
	return title
}

// formerTitles returns the titles that series had before their renames, by their slugs now.
func (v *view) formerTitles() map[string][]string {
	v.entries.mu.Lock()
	titles := slices.Sorted(maps.Values(v.entries.former))
	v.entries.mu.Unlock()
	bySlug := map[string][]string{}
	for _, title := range titles {
		if now := slugOf(v.renamed(title)); v.findSeries(title) == nil { // else another series has taken it
			bySlug[now] = append(bySlug[now], title)
		}
	}
	return bySlug
}

func (s *series) summary() api.Series {
	out, last := api.Series{Name: s.slug, Title: s.name, Description: s.description, Poster: s.image, Year: s.year, Count: len(s.episodes), Hidden: s.films == nil}, 0
	out.AgeRating, out.Adult = s.ageRating, s.adult
	out.Backdrop, out.Featured = s.backdrop, s.featured
	out.Version = api.VersionFrom(out.Title, out.Description, out.Hidden, out.AgeRating, out.Adult, out.Backdrop, out.Featured)
	for _, f := range s.episodes {
		if f.Season > last {
			out.Seasons, last = out.Seasons+1, f.Season
		}
	}
	return out
}

// AllSeries returns all series by title, also hidden ones, without their episodes.
func (c *Catalog) AllSeries() (all []api.Series) {
	for _, s := range c.listedView().everySeries {
		all = append(all, s.summary())
	}
	return all
}

// Series returns a series, which is named as for [Catalog.Episodes].
func (c *Catalog) Series(title string) (api.Series, error) {
	s := c.listedView().findSeries(title)
	if s == nil {
		return api.Series{}, Kind("series").notFound(title)
	}
	out := s.summary()
	for _, f := range s.episodes {
		out.Episodes = append(out.Episodes, api.Episode{Film: f.Name, Title: f.Title, Season: f.Season, Episode: f.Episode, Duration: api.Seconds(f.Duration), Hidden: f.Hidden})
	}
	return out, nil
}

// EditSeries edits all episodes of a series in one write, and returns the series.
func (c *Catalog) EditSeries(title string, change api.SeriesChange) (api.Series, error) {
	e := Edit{Hidden: change.Hidden, FactChanges: api.FactChanges{Series: change.Title, SeriesDescription: change.Description, AgeRating: change.AgeRating, Adult: change.Adult}}
	e.SeriesBackdrop, e.SeriesFeatured = change.Backdrop, change.Featured
	err := (&Listing{Title: *cmp.Or(change.Title, &title), SeriesBackdrop: *cmp.Or(change.Backdrop, new("")), Description: *cmp.Or(change.Description, new("")),
		Facts: api.Facts{AgeRating: *cmp.Or(change.AgeRating, new(""))}}).Check()
	if change.Title != nil && oneLine(*change.Title) == "" {
		err = api.About("title", errors.New("a series needs a title"))
	}
	if err != nil {
		return api.Series{}, badRequest("series %s: %w", response.Quote(title), err)
	}
	c.editing.Lock()
	defer c.editing.Unlock()
	s, err := c.Series(title)
	if err != nil {
		return s, err
	}
	if err := api.CheckVersion("series "+response.Quote(s.Title), change.Version, s.Version); err != nil {
		return s, err
	}
	if change.Title != nil && !change.Merge {
		if err := c.listedView().checkFreeTitle(*change.Title, s.Name); err != nil {
			return s, err
		}
	}
	if err := c.entries.update(func() (changes, error) {
		all := changes{}
		if change.Title != nil {
			was, next := seriesKey(s.Title), seriesKey(*change.Title) // which may be the same key
			all[was] = &value{Renamed: *change.Title, Former: s.Title}
			all[next] = withPoster(cmp.Or(c.entries.get(next).Poster, c.entries.get(was).Poster))
		}
		for _, episode := range s.Episodes {
			all[KindFilm.key(episode.Film)] = c.edited(KindFilm.key(episode.Film), e)
		}
		return all, nil
	}); err != nil {
		return s, err
	}
	return c.Series(*cmp.Or(change.Title, &title))
}

// SetSeriesPoster gives the series of a title the image at a path, whichever episodes it has. "" takes that back.
func (c *Catalog) SetSeriesPoster(title, path string) error {
	return c.entries.update(func() (changes, error) {
		key := seriesKey(title)
		if was := c.entries.get(key).value; was.Renamed != "" { // a former series of this title
			was.Poster = path
			return changes{key: &was}, nil
		}
		return changes{key: withPoster(path)}, nil
	})
}

// withPoster returns the value of a series that has not been renamed.
func withPoster(path string) *value {
	if path == "" {
		return nil
	}
	return &value{Poster: path}
}

// checkFreeTitle refuses a title by which packages name another series than that of a slug: its present one, or a former one.
func (v *view) checkFreeTitle(title, slug string) error {
	other := cmp.Or(v.findSeries(title), v.findSeries(v.renamed(title)))
	if other == nil || other.slug == slug {
		return nil
	}
	return api.About("title", api.Errorf(http.StatusConflict, "exists",
		"that is or was the title of the series %s, so the packages that have it would get this one too: choose another title, or merge them (merge: true)",
		response.Quote(other.name)))
}

// seriesOf returns the entries for the series of videos that are in order. Those for the index have only a name and a title.
func seriesOf(films []*film, isIndex bool) (all []seriesEntry) {
	for i, f := range films {
		if s := f.series; s != nil && (i == 0 || films[i-1].series != s) {
			all = append(all, seriesEntry{Name: s.slug, Title: s.name})
			if !isIndex {
				all[len(all)-1] = seriesEntry{s.slug, s.name, s.description, s.image, s.year, pagePath(seriesPath+s.slug+"/", 1)}
			}
		}
	}
	return all
}

// episodeOf returns where a video stands in its series.
func episodeOf(f *film) episodeEntry {
	if f.Series == "" {
		return episodeEntry{}
	}
	return episodeEntry{slugOf(f.Series), &f.Season, f.Episode}
}

// Episodes returns those of a series in order, also the hidden ones, with specials after the seasons. The series is named
// by its title in any case, or by its name in paths. Those that it had before a rename count too, since schedules have them.
func (c *Catalog) Episodes(title string) (all []Film) {
	v := c.listedView()
	if s := cmp.Or(v.findSeries(title), v.findSeries(v.renamed(title))); s != nil {
		for _, f := range s.episodes {
			all = append(all, f.Film)
		}
	}
	return all
}

// Film returns a video with all that the catalogue says of it, also a hidden one.
func (o Overview) Film(name string) (Film, bool) {
	if f := o.v.film(name); f != nil {
		return f.Film, true
	}
	return Film{}, false
}

// SeriesName returns the name in paths that the series of a title has after all its renames.
func (o Overview) SeriesName(title string) string { return slugOf(o.v.renamed(title)) }

// SeriesOf returns that name for an episode, and "" for another video.
func (o Overview) SeriesOf(video string) (name string, exists bool) {
	f := o.v.film(video)
	if f != nil && f.Series != "" {
		name = slugOf(f.Series)
	}
	return name, f != nil
}
