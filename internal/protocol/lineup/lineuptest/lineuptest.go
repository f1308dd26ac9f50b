// Package lineuptest makes lineups that change at random, in pieces as an edge has them.
package lineuptest

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"weir/internal/base/ordered"
	"weir/internal/protocol/lineup"
)

// A Catalogue has channels and videos. Its titles, numbers and dates often repeat.
type Catalogue struct {
	// Lineup is the present one.
	Lineup *lineup.Lineup

	random      *rand.Rand
	size, made  int
	now, before contents
	runs        [2][]ordered.Run[*lineup.Entry, *lineup.Piece]
}

type contents struct {
	titles         [2][]*lineup.Entry // channels and videos
	groups, series map[string]lineup.Set
}

// New returns a catalogue with n channels and n videos, of which a third are episodes.
func New(seed uint64, n int) *Catalogue {
	c := &Catalogue{random: rand.New(rand.NewPCG(seed, 0)), size: n, now: contents{groups: map[string]lineup.Set{}, series: map[string]lineup.Set{}}}
	for _, name := range []string{"News", "Sport", "Kids", "Drama"} {
		c.changeGroup(name)
	}
	for kind := range c.now.titles {
		for range n {
			c.now.titles[kind] = append(c.now.titles[kind], c.entry(kind, nil))
		}
		slices.SortFunc(c.now.titles[kind], compare)
	}
	c.before = c.now
	c.publish()
	return c
}

// Change adds, removes or edits a title, changes a group or a series, or undoes the last change.
func (c *Catalogue) Change() {
	was, kind := c.now, c.random.IntN(2)
	c.now.groups, c.now.series = maps.Clone(was.groups), maps.Clone(was.series)
	e := pick(c, was.titles[kind]...)
	switch c.random.IntN(8) {
	case 0:
		c.replace(kind, nil, c.entry(kind, nil))
	case 1:
		c.replace(kind, e, nil)
	case 2:
		c.replace(kind, e, c.entry(kind, e))
	case 3, 4: // it keeps its place
		edited := *e
		edited.Groups, edited.Adult, edited.Encrypted = c.groups(), !e.Adult, !e.Encrypted
		c.replace(kind, e, &edited)
	case 5:
		c.changeGroup(pick(c, "News", "Sport"))
	case 6:
		c.changeSeries(pick(c, slices.Sorted(maps.Keys(was.series))...))
	case 7:
		c.now = c.before
	}
	c.before = was
	c.publish()
}

// Edit changes a copy of a channel or a video, and puts it in its place.
func (c *Catalogue) Edit(e *lineup.Entry, change func(*lineup.Entry)) {
	edited, kind := *e, 1
	if e.IsChannel() {
		kind = 0
	}
	change(&edited)
	c.replace(kind, e, &edited)
	c.publish()
}

// Opens returns the rights of a viewer who is "all", "child", "odd" or the name of a group. Like an edge's, they go by the
// present lineup.
func (c *Catalogue) Opens(viewer string) func(path string) bool {
	return func(path string) bool {
		e := c.Lineup.Find(path)
		return e != nil && (viewer == "all" || viewer == "child" && !e.Adult || viewer == "odd" && e.ID%2 == 1 || slices.Contains(e.Groups, viewer))
	}
}

func (c *Catalogue) replace(kind int, gone, added *lineup.Entry) {
	list := func(e *lineup.Entry) []*lineup.Entry {
		return slices.DeleteFunc([]*lineup.Entry{e}, func(e *lineup.Entry) bool { return e == nil })
	}
	c.now.titles[kind] = ordered.Patch(c.now.titles[kind], list(gone), list(added), compare)
}

func compare(a, b *lineup.Entry) int {
	return cmp.Or(cmp.Compare(cmp.Or(a.Number, math.MaxInt), cmp.Or(b.Number, math.MaxInt)),
		strings.Compare(cmp.Or(a.Series, a.Title), cmp.Or(b.Series, b.Title)), a.Episode-b.Episode, a.ID-b.ID)
}

func pick[T any](c *Catalogue, of ...T) T { return of[c.random.IntN(len(of))] }

func (c *Catalogue) groups() []string {
	return pick(c, nil, []string{"News"}, []string{"Sport"}, []string{"Kids", "Sport"}, []string{"Drama", "News"})
}

// entry returns a new title, or one that replaces another.
func (c *Catalogue) entry(kind int, was *lineup.Entry) *lineup.Entry {
	c.made++
	n := c.random.IntN
	e := &lineup.Entry{Dir: fmt.Sprintf("/%s/t%d/", []string{"live", "vod"}[kind], c.made), ID: c.made, Title: fmt.Sprint("Title ", n(c.size)),
		Groups: c.groups(), Adult: n(5) == 0, Featured: n(40) == 0}
	if was != nil {
		e.Dir, e.ID = was.Dir, was.ID
	}
	if kind == 0 {
		e.Number, e.GuideID, e.CatchUp = pick(c, 0, n(c.size)), e.Name(), pick[int64](c, 0, 3600)
		if n(40) == 0 {
			e.Event = &lineup.Event{Start: 4e9 + int64(n(3))}
		}
		return e
	}
	e.Image, e.Added, e.Rating, e.Duration = e.Dir+"poster.jpg", int64(n(c.size)), float64(n(10)), 60
	e.Genres, e.Cast = pick(c, nil, []string{"Comedy"}, []string{"comedy", "drama"}), []string{fmt.Sprint("Actor ", n(c.size))}
	if n(3) == 0 {
		e.Series, e.Episode = fmt.Sprint("Title ", n(c.size/30+1), " the series"), n(20)
		if c.now.series[e.Series].ID == 0 {
			c.changeSeries(e.Series)
		}
	}
	return e
}

func (c *Catalogue) changeGroup(name string) {
	c.made++
	c.now.groups[name] = lineup.Set{Name: name, Slug: strings.ToLower(name), ID: c.made}
}

// changeSeries gives a series the images of some video, which a viewer may lack.
func (c *Catalogue) changeSeries(name string) {
	c.made++
	dir := fmt.Sprintf("/vod/t%d/", c.size+c.random.IntN(c.size))
	c.now.series[name] = lineup.Set{Name: name, Slug: strings.ReplaceAll(name, " ", "-"), ID: c.made, Image: dir + "series.jpg", Backdrop: dir + "series-backdrop.jpg"}
}

func (c *Catalogue) publish() {
	var pieces []*lineup.Piece
	for kind, all := range c.now.titles {
		c.runs[kind] = ordered.Cutter[*lineup.Entry, *lineup.Piece]{Name: (*lineup.Entry).Name, Make: c.pieceOf}.Cut(all, c.runs[kind])
		for _, r := range c.runs[kind] {
			pieces = append(pieces, r.Value)
		}
	}
	known := c.Lineup.PiecesByHash()
	add := func(p *lineup.Piece) { pieces = append(pieces, cmp.Or(known[p.Seal(nil).Hash], p)) }
	add(&lineup.Piece{Groups: setsOf(c.now.groups)})
	for series := range slices.Chunk(setsOf(c.now.series), 16) {
		add(&lineup.Piece{Series: series})
	}
	c.Lineup = must(lineup.Join(pieces, c.Lineup))
}

func (c *Catalogue) pieceOf(entries []*lineup.Entry) *lineup.Piece {
	p := &lineup.Piece{Videos: entries}
	if entries[0].IsChannel() {
		p = &lineup.Piece{Channels: entries}
	}
	return must(lineup.ReadPiece(p.Text(), c.Lineup))
}

func setsOf(byName map[string]lineup.Set) (all []*lineup.Set) {
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all = append(all, new(byName[name]))
	}
	return all
}

func must[T any](value T, err error) T {
	if err != nil {
		panic("BUG: lineuptest: " + err.Error())
	}
	return value
}
