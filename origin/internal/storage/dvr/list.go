package dvr

import (
	"hash/maphash"
	"time"

	"weir/internal/media"
	"weir/origin/internal/output/hls"
)

// A List renders the playlist of a time span that no single [Index] covers, as when its older segments are in the
// archive. It implements [hls.Blocks]: each page of segment numbers is rendered as a block of text, which is cached.
type List struct {
	media.Slice        // the segments; at least one
	Cache       *Cache // keeps the rendered blocks
	Channel     string
	Index       *Index // the source of the newest segments; nil if no segment is from an index
	Changed     bool   // older segments have become gaps, which a delta update would hide
}

var listSeed = maphash.MakeSeed()

// Playlist implements [hls.Blocks]. It returns a delta update if the player requests one and segments can be skipped.
// Otherwise it joins the cached blocks, and renders those that are missing or outdated.
func (x *List) Playlist(listing *media.Listing, gzip, delta bool) hls.Text {
	c, list := x.Cache, x.Slice
	var total summary
	for i := range list {
		total.add(list[i].Duration)
	}
	if delta {
		if n := x.skippedSegments(skipBoundary(max(seconds(listing.Target), total.target))); n > 0 {
			return c.update(listing, gzip, &deltaUpdate{list[0], list[n-1], total, list[n:]})
		}
	}
	var texts []*blockText
	var before *media.Segment
	for rest := list; len(rest) > 0; {
		n := inPage(rest, rest[0].Number/pageSize)
		key, version := x.blockIdentity(listing, rest[:n], before, gzip, n == len(rest))
		b := c.blocks.get(key, version)
		if b == nil {
			b = c.blocks.put(c.blocks.newBlock(listing, key, version, rest[:n], before))
		}
		texts, before, rest = append(texts, c.blocks.text(b)), &rest[n-1], rest[n:]
	}
	return c.join(listing, gzip, &list[0], total, nil, texts)
}

// Target returns the target duration in seconds: that of the longest segment, but no less than least.
func Target(least int, list []media.Segment) int {
	for i := range list {
		least = max(least, rounded(list[i].Duration))
	}
	return least
}

// blockIdentity returns the key of a block, and a version that is a hash of all that its text depends on: a segment's name
// stands for its date, duration and tags.
func (x *List) blockIdentity(listing *media.Listing, list []media.Segment, before *media.Segment, gzip, last bool) (key blockKey, version blockVersion) {
	type blockStart struct {
		channel, rendition string
		first              uint64
	}
	type versionInput struct {
		previousHash, number, timeline uint64
		epoch                          string
		gap                            bool
	}
	key = blockKey{from: maphash.Comparable(listSeed, blockStart{x.Channel, listing.Track, list[0].Number}), head: before == nil, gzip: gzip}
	version = blockVersion{first: list[0].Number, last: list[len(list)-1].Number}
	key.mark = listing.MarkAt(version.last)
	if last && listing.Ended {
		key.until = version.last
	}
	add := func(s *media.Segment) {
		version.changes = maphash.Comparable(listSeed, versionInput{version.changes, s.Number, s.Timeline, s.Epoch, s.Gap})
	}
	if before != nil {
		add(before)
	}
	for i := range list {
		add(&list[i])
	}
	return key, version
}

// skippedSegments returns how many segments a delta update leaves out, by the rules of [list.deltaUpdate].
func (x *List) skippedSegments(boundary time.Duration) (n int) {
	if x.Changed || isSentWhole(len(x.Slice)) || x.Index != nil && x.Index.lostWithin(boundary) {
		return 0
	}
	var kept time.Duration
	for n = len(x.Slice); n > 0 && kept <= max(boundary, minUnskipped); n-- {
		kept += x.Slice[n-1].Duration
	}
	for i := 1; i < n; i++ {
		if x.Slice[i].StartsPeriod(&x.Slice[i-1]) {
			return 0
		}
	}
	return n
}
