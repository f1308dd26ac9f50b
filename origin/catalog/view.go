package catalog

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"weir/origin/catalog/internal/guide"
)

// sources identifies what a view is made of.
type sources struct {
	contents *Contents
	guide    *guide.Guide // nil: there is no file
	revision uint64       // of the entries
	changes  uint64       // of single channels
	recorded *recordedSince

	loading   bool   // the guide lacks programmes that are still being read
	schedules uint64 // as [Options.Revision]
}

// A view is all sources merged. Only its table and its documents change. Making one costs the same however many
// channels and videos there are.
type view struct {
	sources
	entries    *entries
	library    Library               // nil: there is none
	serveImage func(ImageRef) string // as [Options.Image]
	named      map[string]*Film      // of the contents
	table      *table
	memo       *memo
	recordings []*Recording // that are pending or have failed, by start
	hour       time.Time    // from which generated programmes count; zero: the present one

	withChannels func() *view // returns a view that also has what follows; made at the first call
	*channelList
	all list // what is not hidden; it has videos only after withLists

	// withLists sets what follows.
	stored      []Film             // of the library
	tags        map[string]*list   // by slug
	series      map[string]*series // by slug, also those whose episodes are all hidden
	allSeries   []*series          // that are listed, in order
	everySeries []*series          // likewise with the hidden ones

	// These are made at the first call.
	template                 func() *template
	filmsByName, newestFilms func() []Item
	images                   func() map[string]ImageRef

	mu        sync.Mutex           // guards documents and hosts
	documents map[string]*document // by path
	hosts     int                  // how many of those are the list of one host
}

// A memo has what was last derived from one table while images stayed as they are. The next of each is made from it and
// from the changes.
type memo struct {
	listing  sync.Mutex // guards channels
	channels *channelList

	numbering numbering
}

type film struct {
	Film
	order    string
	subtitle string   // of the programme in a recording
	picture  ImageRef // likewise
	minAge   int      // of the programmes in a recording that has no rating
	series   *series  // nil: none, or the view has no lists
}

// A list is what a series of pages shows, in order.
type list struct {
	name     string // of its tag
	channels []*channel
	films    []*film
}

func (l *list) len() int { return len(l.channels) + len(l.films) }

// newView returns the view that follows last, which may be nil.
func newView(from sources, all *entries, library Library, last *view) *view {
	v := &view{sources: from, entries: all, library: library, recordings: all.recordings(false)}
	if last != nil && last.contents == from.contents {
		v.named = last.named
	} else {
		v.named = make(map[string]*Film, len(from.contents.Films))
		for i, f := range from.contents.Films {
			v.named[f.Name] = &from.contents.Films[i]
		}
	}
	switch {
	case last == nil || !last.isContinuedBy(from.contents):
		v.table = newTable(channelsOf(from.contents), all, from.guide)
	case last.guide != from.guide:
		v.table = newTable(last.table.given, all, from.guide)
	default:
		v.table = last.table
	}
	if last != nil && last.table == v.table && (last.contents == from.contents || from.contents.KeepsImages) {
		v.memo = last.memo
	} else {
		v.memo = &memo{channels: &channelList{}}
	}
	v.withChannels = sync.OnceValue(func() *view {
		l := &view{sources: from, entries: all, library: library, serveImage: v.serveImage, named: v.named, table: v.table, memo: v.memo}
		l.channelList = l.listChannels()
		l.all.channels = l.inOrder
		return l
	})
	return v
}

// isContinuedBy reports whether some contents leave the view's channels as they are.
func (v *view) isContinuedBy(next *Contents) bool { return v.contents == next || next.KeepsChannels }

// withLists returns a view that also lists the videos of the contents and these of the library.
func (v *view) withLists(stored []Film) *view {
	l := &view{sources: v.sources, entries: v.entries, library: v.library, named: v.named, channelList: v.channelList, all: v.all,
		serveImage: v.serveImage, table: v.table, memo: v.memo, stored: stored, tags: map[string]*list{},
		series: map[string]*series{}, documents: map[string]*document{}}
	films := make([]film, 0, len(v.contents.Films)+len(stored))
	for _, source := range [][]Film{v.contents.Films, stored} {
		for _, f := range source {
			films = append(films, v.withPosters(v.merged(f)))
		}
	}
	l.listFilms(films)
	l.listTags()
	l.filmsByName = filmItems(films, func(_, _ *film) int { return 0 })
	l.newestFilms = filmItems(films, func(a, b *film) int { return b.Made.Compare(a.Made) })
	l.images = sync.OnceValue(l.listImages)
	l.template = sync.OnceValue(func() *template { return newTemplate(l) })
	return l
}

// inHour returns a view of the same channels, whose generated programmes count from an hour.
func (v *view) inHour(hour time.Time) *view {
	return &view{sources: v.sources, entries: v.entries, library: v.library, named: v.named, channelList: v.channelList, all: v.all,
		serveImage: v.serveImage, table: v.table, memo: v.memo, hour: hour}
}

// thisHour returns the hour from which generated programmes count.
func (v *view) thisHour() time.Time {
	if v.hour.IsZero() {
		return time.Now().Truncate(time.Hour)
	}
	return v.hour
}

// film returns a video, also a hidden one, or nil.
func (v *view) film(name string) *film {
	if f := v.named[name]; f != nil {
		return new(v.merged(*f))
	}
	if name != "" && v.library != nil {
		if f, ok := v.library.Film(name); ok {
			return new(v.merged(f))
		}
	}
	return nil
}

// merged returns a video with what edits and its recording say of it.
func (v *view) merged(from Film) film {
	f := film{Film: from}
	f.Series = v.renamed(f.Series) // a new episode still has the title of its folder
	if e := v.entries.get(KindFilm.key(f.Name)).Edit; e != nil {
		f.Listing = e.apply(f.Listing)
	}
	if r := v.entries.get(recordingKey(f.Name)).Recording; r != nil && r.is(&f) {
		r.describe(&f)
	}
	v.inheritAge(&f)
	if f.Year == 0 && f.Released != "" {
		f.Year = yearOf(f.Released)
	}
	f.Series = oneLine(f.Series)
	f.Title = cmp.Or(oneLine(f.Title), f.EpisodeTitle(), f.Name)
	return f
}

func (v *view) listFilms(films []film) {
	all := sortFilms(films)
	v.listSeries(all)
	v.all.films = slices.DeleteFunc(all, func(f *film) bool { return f.Hidden })
}

// orderOf returns what a title is sorted by: case does not count, and episode 2 comes before episode 10.
func orderOf(title string) string {
	title = strings.ToLower(title)
	key := make([]byte, 0, len(title)+8)
	for i := 0; i < len(title); {
		n := 0
		for i+n < len(title) && title[i+n] >= '0' && title[i+n] <= '9' {
			n++
		}
		if n == 0 {
			key, i = append(key, title[i]), i+1
			continue
		}
		digits := strings.TrimLeft(title[i:i+n], "0")
		key, i = append(append(key, '0', byte(min(len(digits), 255))), digits...), i+n
	}
	return string(key)
}

func (v *view) listTags() {
	byName := map[string]*list{}
	listOf := func(tag string) *list {
		if byName[tag] == nil {
			slug := slugOf(tag)
			if v.tags[slug] == nil {
				v.tags[slug] = &list{name: oneLine(tag)}
			}
			byName[tag] = v.tags[slug]
		}
		return byName[tag]
	}
	for _, c := range v.all.channels {
		for _, tag := range c.Tags {
			if l := listOf(tag); len(l.channels) == 0 || l.channels[len(l.channels)-1] != c {
				l.channels = append(l.channels, c)
			}
		}
	}
	for _, f := range v.all.films {
		for _, tag := range f.Tags {
			if l := listOf(tag); len(l.films) == 0 || l.films[len(l.films)-1] != f {
				l.films = append(l.films, f)
			}
		}
	}
}

// words returns the letters and digits of ASCII in a text, in lower case, with - between its words.
func words(text string) string {
	return strings.Join(strings.FieldsFunc(strings.ToLower(text), func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r)
	}), "-")
}

// slugOf returns a tag as a part of a path. Tags that differ in more than case and spaces differ there too.
func slugOf(tag string) string {
	tag = strings.ReplaceAll(strings.ToLower(oneLine(tag)), " ", "-")
	slug := words(tag)
	if slug == tag && slug != "" && slug != "t" && slug != "k" { // in a path these two stand before a secret
		return slug
	}
	return strings.TrimPrefix(fmt.Sprintf("%s-%08x", slug, crc32.ChecksumIEEE([]byte(tag))), "-")
}
