package browse

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/viewerapi"
)

// An index is a lineup as all viewers browse it. It never changes.
type index struct {
	version  string // of the lineup
	items    []*item
	byID     map[id]*item
	channels []*item // by number
	events   []*item // the channels that are, by start
	episodes []*item
	traits   map[traitKey]*trait

	featuredVideos  []*item // the movies, episodes and series that the operator has chosen, the newest first
	programmeImages bool    // the origins serve them

	// Works are the movies and the series.
	worksByTitle, worksByDate, worksByRating []*item
}

type id struct{ kind, name string }

// An item is a channel, a movie, an episode or a series.
type item struct {
	id
	position int           // in the items of its index
	entry    *lineup.Entry // that of a series is made from its set, and has no directory
	number   int           // of a channel
	traits   []*trait

	foldedTitle string
	keywords    string // folded: the title, and what else a search matches

	series   *item       // of an episode
	set      *lineup.Set // of a series
	episodes []*item     // likewise, in their order
}

// A trait is what titles can have in common: a genre or a group, or a person.
type trait struct {
	traitKey
	name, keyword string
	works         []*item
}

type traitKey struct {
	folded   string
	isPerson bool
}

func newIndex(l *lineup.Lineup) *index {
	x := &index{version: l.Version, programmeImages: l.ProgrammeImages, byID: map[id]*item{}, traits: map[traitKey]*trait{}}
	x.addChannels(l.Channels)
	works := x.addVideos(l)
	for _, w := range works {
		x.addTraits(w, false, w.entry.GenresOrGroups())
		x.addTraits(w, true, slices.Concat(w.entry.Cast, w.entry.Directors))
		if w.entry.Year > 0 {
			w.keywords += " " + strconv.Itoa(w.entry.Year)
		}
		for _, t := range w.traits {
			t.works = append(t.works, w)
		}
	}
	for _, it := range x.items[len(x.channels):] {
		if it.entry.Featured {
			x.featuredVideos = append(x.featuredVideos, it)
		}
	}
	x.featuredVideos = sorted(x.featuredVideos, newestFirst)
	x.worksByTitle = sorted(works, func(a, b *item) int { return strings.Compare(a.foldedTitle, b.foldedTitle) })
	x.worksByDate = sorted(works, newestFirst)
	x.worksByRating = sorted(works, func(a, b *item) int { return cmp.Compare(b.entry.Rating, a.entry.Rating) })
	return x
}

func newestFirst(a, b *item) int { return cmp.Compare(b.entry.Added, a.entry.Added) }

func (x *index) add(kind, name string, e *lineup.Entry) *item {
	title := searchable(cmp.Or(e.Title, name))
	added := &item{id: id{kind, name}, position: len(x.items), entry: e, foldedTitle: title, keywords: title}
	if e.Subtitle != "" {
		added.keywords += " " + searchable(e.Subtitle)
	}
	x.items = append(x.items, added)
	x.byID[added.id] = added
	return added
}

// addChannels gives each a number for the digits of a remote control. A lineup has those without one last.
func (x *index) addChannels(all []*lineup.Entry) {
	highest := 0
	for _, e := range all {
		c := x.add(viewerapi.Live, e.Name(), e)
		c.number = cmp.Or(e.Number, highest+1)
		highest = max(highest, c.number)
		c.keywords += " " + cmp.Or(e.NumberText(), strconv.Itoa(c.number))
		x.addTraits(c, false, e.Groups)
		x.channels = append(x.channels, c)
		if e.Event != nil {
			c.keywords += " " + searchable(e.Description) // which may say who plays
			x.events = append(x.events, c)
		}
	}
	x.events = sorted(x.events, func(a, b *item) int { return cmp.Compare(a.entry.Event.Start, b.entry.Event.Start) })
}

func (x *index) addVideos(l *lineup.Lineup) (works []*item) {
	for _, e := range l.Videos {
		video, set := x.add(viewerapi.Video, e.Name(), e), l.SeriesOf(e)
		if set == nil {
			works = append(works, video)
			continue
		}
		series := x.byID[id{viewerapi.Series, set.Slug}]
		if series == nil {
			series = x.add(viewerapi.Series, set.Slug, entryOf(set, e))
			series.set = set
			works = append(works, series)
		}
		series.episodes = append(series.episodes, video)
		series.entry.Added = max(series.entry.Added, e.Added)
		video.series = series
		video.keywords += fmt.Sprintf(" s%02de%02d %s", e.Season, e.Episode, series.foldedTitle)
		x.episodes = append(x.episodes, video)
	}
	return works
}

// entryOf describes a series. Its first episode supplies its groups, and the ratings that it lacks.
func entryOf(s *lineup.Set, first *lineup.Entry) *lineup.Entry {
	return &lineup.Entry{Title: s.Name, Description: s.Description, Year: s.Year, Credits: s.Credits, Groups: first.Groups,
		Adult: s.Adult, Featured: s.Featured, Rating: cmp.Or(s.Rating, first.Rating), AgeRating: cmp.Or(s.AgeRating, first.AgeRating)}
}

func (x *index) addTraits(to *item, arePeople bool, names []string) {
	keywords := []string{to.keywords}
	for _, name := range names {
		key := traitKey{fold(name), arePeople}
		t := x.traits[key]
		if t == nil {
			t = &trait{traitKey: key, name: name, keyword: searchable(name)}
			x.traits[key] = t
		}
		if !slices.Contains(to.traits, t) {
			to.traits = append(to.traits, t)
			keywords = append(keywords, t.keyword)
		}
	}
	to.keywords = strings.Join(keywords, " ")
}
