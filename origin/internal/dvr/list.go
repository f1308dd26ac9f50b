package dvr

import (
	"hash/maphash"
	"time"

	"weir/internal/web"
	"weir/origin/internal/response"
	"weir/playlist"
)

// A List is a playlist over a span whose segments no one [Index] has, as when some are in the archive.
type List struct {
	Channel, Rendition string
	Span               playlist.Span
	Segments           []Segment // at least one
	Epoch              string    // that its header names
	Target             int       // seconds; a longer segment raises it
	Independent        bool
	Ended              bool
	Index              *Index // that its last segments are from; nil: none are
	Changed            bool   // segments before those have become gaps, so it is never a delta update
}

var listSeed = maphash.MakeSeed()

// Render returns the playlist of a list as a request asks for it, from blocks that the cache has as far as it has them.
func (c *Cache) Render(req *web.Request, x *List) *Playlist {
	l := list{prefix: "../../" + x.Rendition + "/", gzip: web.AcceptsGzip(&req.Header), target: x.Target}
	first, fields := &x.Segments[0], []string{response.PublishingField, x.Epoch}
	says := &playlist.Media{Type: playlist.VOD, EndList: x.Ended, IndependentSegments: x.Independent}
	if x.Span.Open() {
		says.Type, says.Start = playlist.Event, StartOf(x.Span, first.Date)
	}
	var all summary
	for i := range x.Segments {
		all.add(x.Segments[i].Duration)
	}
	c.renderings.Inc()
	if d, err := playlist.ParseDirectives(req.Query); err == nil && d.Skip != "" {
		if n := x.skippable(skipBoundary(max(x.Target, all.target))); n > 0 {
			says.Skip = &playlist.Skip{Segments: uint64(n)}
			c.segments.Add(float64(len(x.Segments) - n))
			return l.join(says, first, all, []*blockText{l.renderBlock(x.Segments[n:], &x.Segments[n-1])}, fields)
		}
	}
	var texts []*blockText
	var before *Segment
	for rest := x.Segments; len(rest) > 0; {
		n := inPage(rest, rest[0].Number/pageSize)
		key, is := x.identify(rest[:n], before, l.gzip, n == len(rest))
		b := c.blocks.get(key, is)
		if b == nil {
			b = c.blocks.put(c.blocks.newBlock(&l, key, is, rest[:n], before))
		}
		texts, before, rest = append(texts, c.blocks.text(b)), &rest[n-1], rest[n:]
	}
	return l.join(says, first, all, texts, fields)
}

// identify returns the key of a block, and a version that is a hash of all that its text depends on: a segment's name
// stands for its date, duration and tags.
func (x *List) identify(list []Segment, before *Segment, gzip, last bool) (key blockKey, is blockVersion) {
	type place struct {
		channel, rendition string
		first              uint64
	}
	type facts struct {
		earlier, number, timeline uint64
		epoch                     string
		gap                       bool
	}
	key = blockKey{from: maphash.Comparable(listSeed, place{x.Channel, x.Rendition, list[0].Number}), head: before == nil, gzip: gzip}
	is = blockVersion{first: list[0].Number, last: list[len(list)-1].Number}
	if last && x.Ended {
		key.until = is.last
	}
	add := func(s *Segment) {
		is.changes = maphash.Comparable(listSeed, facts{is.changes, s.Number, s.Timeline, s.Epoch, s.Gap})
	}
	if before != nil {
		add(before)
	}
	for i := range list {
		add(&list[i])
	}
	return key, is
}

// skippable returns how many segments a delta update leaves out, by the rules of [list.deltaUpdate].
func (x *List) skippable(boundary time.Duration) (n int) {
	if x.Ended || x.Changed || x.Index != nil && x.Index.lostWithin(boundary) {
		return 0
	}
	var behind time.Duration
	for n = len(x.Segments); n > 0 && behind <= boundary; n-- {
		behind += x.Segments[n-1].Duration
	}
	for i := 1; i < n; i++ {
		if s, before := &x.Segments[i], &x.Segments[i-1]; s.Timeline != before.Timeline || s.Number != before.Number+1 {
			return 0
		}
	}
	return n
}
