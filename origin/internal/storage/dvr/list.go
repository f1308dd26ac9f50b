package dvr

import (
	"hash/maphash"
	"time"

	"weir/internal/media"
	"weir/origin/internal/output/hls"
)

// A List is the segments of a span that no one [Index] has, as when some are in the archive. It is [hls.Blocks].
type List struct {
	media.Slice        // at least one
	Cache       *Cache // of its blocks
	Channel     string
	Index       *Index // that its last segments are from; nil: none are
	Changed     bool   // segments before those have become gaps, so it is never a delta update
}

var listSeed = maphash.MakeSeed()

// Playlist implements [hls.Blocks].
func (x *List) Playlist(of *media.Listing, gzip, delta bool) hls.Text {
	c, list := x.Cache, x.Slice
	var all summary
	for i := range list {
		all.add(list[i].Duration)
	}
	if delta {
		if n := x.skippable(skipBoundary(max(seconds(of.Target), all.target))); n > 0 {
			return c.update(of, gzip, &deltaUpdate{list[0], list[n-1], all, list[n:]})
		}
	}
	var texts []*blockText
	var before *media.Segment
	for rest := list; len(rest) > 0; {
		n := inPage(rest, rest[0].Number/pageSize)
		key, is := x.identify(of, rest[:n], before, gzip, n == len(rest))
		b := c.blocks.get(key, is)
		if b == nil {
			b = c.blocks.put(c.blocks.newBlock(of, key, is, rest[:n], before))
		}
		texts, before, rest = append(texts, c.blocks.text(b)), &rest[n-1], rest[n:]
	}
	return c.join(of, gzip, &list[0], all, nil, texts)
}

// Target returns the target duration of segments: so many seconds, unless one is longer.
func Target(least int, list []media.Segment) int {
	for i := range list {
		least = max(least, rounded(list[i].Duration))
	}
	return least
}

// identify returns the key of a block, and a version that is a hash of all that its text depends on: a segment's name
// stands for its date, duration and tags.
func (x *List) identify(of *media.Listing, list []media.Segment, before *media.Segment, gzip, last bool) (key blockKey, is blockVersion) {
	type place struct {
		channel, rendition string
		first              uint64
	}
	type facts struct {
		earlier, number, timeline uint64
		epoch                     string
		gap                       bool
	}
	key = blockKey{from: maphash.Comparable(listSeed, place{x.Channel, of.Track, list[0].Number}), head: before == nil, gzip: gzip}
	is = blockVersion{first: list[0].Number, last: list[len(list)-1].Number}
	key.mark = of.MarkAt(is.last)
	if last && of.Ended {
		key.until = is.last
	}
	add := func(s *media.Segment) {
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
	if x.Changed || isSentWhole(len(x.Slice)) || x.Index != nil && x.Index.lostWithin(boundary) {
		return 0
	}
	var behind time.Duration
	for n = len(x.Slice); n > 0 && behind <= max(boundary, minUnskipped); n-- {
		behind += x.Slice[n-1].Duration
	}
	for i := 1; i < n; i++ {
		if x.Slice[i].StartsPeriod(&x.Slice[i-1]) {
			return 0
		}
	}
	return n
}
