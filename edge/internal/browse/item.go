package browse

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unique"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/viewerapi"
)

type id struct{ kind, name string }

func parseID(text string) id {
	kind, name, _ := strings.Cut(strings.TrimSpace(text), "/")
	return id{kind, name}
}

func (a id) compare(b id) int {
	return cmp.Or(strings.Compare(a.name, b.name), strings.Compare(a.kind, b.kind))
}

// An item is a channel, a movie, an episode or a series. Indexes share it, so it never changes once it has its slot.
type item struct {
	slot   int           // no other item of an index has it
	entry  *lineup.Entry // that of a series is made from its set, and has no directory
	series *item         // of an episode
	id
	traits []trait // its genres or groups, then its people
	people int     // where those begin

	foldedTitle string
	keywords    string // folded: the title, and what else a search matches

	set      *lineup.Set // of a series
	episodes []*item     // likewise, in their order
}

const noSlot = -1

// A trait is what titles can have in common: a genre or a group, or a person.
type trait struct {
	traitID
	name string // as this title spells it
}

type traitID = unique.Handle[traitKey]

type traitKey struct {
	folded   string
	isPerson bool
}

func newItem(kind, name string, e *lineup.Entry) *item {
	title := searchable(cmp.Or(e.Title, name))
	it := &item{id: id{kind, name}, slot: noSlot, entry: e, foldedTitle: title, keywords: title}
	if e.Subtitle != "" {
		it.keywords += " " + searchable(e.Subtitle)
	}
	return it
}

func newChannel(e *lineup.Entry) *item {
	c := newItem(viewerapi.Live, e.Name(), e)
	c.keywords += " " + e.NumberText()
	c.addTraits(false, e.Groups)
	if e.Event != nil {
		c.keywords += " " + searchable(e.Description) // which may say who plays
	}
	return c
}

func newMovie(e *lineup.Entry) *item { return newWork(viewerapi.Video, e.Name(), e) }

func newWork(kind, name string, e *lineup.Entry) *item {
	w := newItem(kind, name, e)
	w.traits = make([]trait, 0, len(e.GenresOrGroups())+len(e.Cast)+len(e.Directors))
	w.addTraits(false, e.GenresOrGroups())
	w.addTraits(true, slices.Concat(e.Cast, e.Directors))
	if e.Year > 0 {
		w.keywords += " " + strconv.Itoa(e.Year)
	}
	return w
}

// newSeries returns a series with its episodes. The first supplies its groups, and the ratings that it lacks.
func newSeries(s *lineup.Set, episodes []*lineup.Entry) *item {
	first := episodes[0]
	series := newWork(viewerapi.Series, s.Slug, &lineup.Entry{Title: s.Name, Description: s.Description, Year: s.Year, Credits: s.Credits,
		Groups: first.Groups, Adult: s.Adult, Featured: s.Featured, Rating: cmp.Or(s.Rating, first.Rating), AgeRating: cmp.Or(s.AgeRating, first.AgeRating)})
	series.set = s
	for _, e := range episodes {
		video := newItem(viewerapi.Video, e.Name(), e)
		video.series = series
		video.keywords += fmt.Sprintf(" s%02de%02d %s", e.Season, e.Episode, series.foldedTitle)
		series.episodes = append(series.episodes, video)
		series.entry.Added = max(series.entry.Added, e.Added)
	}
	return series
}

func (it *item) addTraits(arePeople bool, names []string) {
	keywords := []string{it.keywords}
	for _, name := range names {
		t := trait{unique.Make(traitKey{fold(name), arePeople}), name}
		if !it.has(t.traitID) {
			it.traits = append(it.traits, t)
			keywords = append(keywords, searchable(name))
		}
	}
	it.keywords = strings.Join(keywords, " ")
	if !arePeople {
		it.people = len(it.traits)
	}
}

func (it *item) genres() []trait { return it.traits[:it.people] }

func (it *item) has(wanted traitID) bool {
	return slices.ContainsFunc(it.traits, func(t trait) bool { return t.traitID == wanted })
}

// isMadeOf reports whether [newSeries] would return the same as a series.
func (it *item) isMadeOf(s *lineup.Set, episodes []*lineup.Entry) bool {
	return it.set == s && slices.EqualFunc(it.episodes, episodes, func(a *item, e *lineup.Entry) bool { return a.entry == e })
}

func isChannel(it *item) bool       { return it.kind == viewerapi.Live }
func isEvent(it *item) bool         { return isChannel(it) && it.entry.Event != nil }
func isWork(it *item) bool          { return !isChannel(it) && it.series == nil }
func isFeaturedVideo(it *item) bool { return !isChannel(it) && it.entry.Featured }
