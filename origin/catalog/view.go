package catalog

import (
	"cmp"
	"fmt"
	"hash/crc32"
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
	roles    *guideRoles
	revision uint64 // of the entries
	changes  uint64 // of single channels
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
	imageSet   uint64       // rises whenever viewers may receive images in another way
	recordings []*Recording // that are pending or have failed, by start
	hour       time.Time    // from which generated programmes count; zero: the present one
	aired      airedFilms   // gets the videos that describe programmes; nil: nothing does

	withChannels func() *view // returns a view that also has what follows; made at the first call
	*channelList
	all list // what is not hidden; it has videos only after withLists

	// withLists sets what follows. The functions make their results at the first call.
	filmList
	tags     func() map[string]*list // by slug
	template func() *template

	mu        sync.Mutex           // guards documents
	documents map[string]*document // by path
}

// A memo has what was last derived from one table while images stayed as they are. The next of each is made from it and
// from the changes.
type memo struct {
	listing  sync.Mutex // guards channels
	channels *channelList

	numbering numbering
	lineups   lineupKeeper
	images    imageIndex
	lists     listKeeper
}

func newMemo() *memo {
	m := &memo{channels: &channelList{}}
	m.lineups.groups.uses, m.images.uses = map[string]int{}, map[string][]imageUse{}
	return m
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
	if last != nil {
		v.memo, v.imageSet = last.memo, last.imageSet
		if last.contents != from.contents && !from.contents.KeepsImages {
			v.imageSet++
		}
	}
	if last == nil || last.table != v.table || last.imageSet != v.imageSet {
		v.memo = newMemo()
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

// withLists returns a view that also lists videos.
func (v *view) withLists(films *filmList) *view {
	l := &view{sources: v.sources, entries: v.entries, library: v.library, named: v.named, channelList: v.channelList, all: v.all,
		serveImage: v.serveImage, table: v.table, memo: v.memo, filmList: *films, documents: map[string]*document{}}
	l.all.films = films.shownFilms
	l.tags = sync.OnceValue(l.listTags)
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
