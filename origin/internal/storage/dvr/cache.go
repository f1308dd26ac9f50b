// Package dvr lists what is kept of a channel on disk, and renders playlists over any part of it.
//
// An [Index] knows the segments of a rendition that memory has no more. Playlists over the past name
// the same segments as live ones, under the same names, so that caches have them already. They may
// list days and change with every segment: a [Cache] renders only what is new of each.
//
// An older segment takes 80 bytes in the index. It is read back once for all requests, and checked
// against its checksum. A segment is kept longer by the length of the longest playlist that listed it.
//
// Long playlists consist of blocks of 256 segments. Each block is rendered and compressed once for all
// viewers, within a thirty-second of the origin's memory, and the checksum of the whole, for gzip and
// the ETag, is combined from those of the blocks. A new segment costs its own block, and about a
// millisecond at three days of DVR. Players load such a playlist, and then get delta updates with its
// last minute. They get the whole playlist from time to time. They also get it if a discontinuity would be
// skipped, which older versions of hls.js miscount, and for six target durations after media in it were lost.
package dvr

import (
	"errors"
	"iter"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/media"
	"weir/origin/internal/output/hls"
	"weir/playlist"
)

// maxListings is how many listings are kept.
const maxListings = 2048

// Options configures a [Cache].
type Options struct {
	Bytes      int64   // that it may keep
	Renderings Counter // of playlists
	Segments   Counter // that were rendered
}

// A Counter is a metric.
type Counter interface {
	Inc()
	Add(n float64)
}

// A Cache keeps listings over the past, their playlists, and the blocks of those. The playlist of a closed
// span is rendered once, that of an open one once for each version of its rendition.
type Cache struct {
	limit      int64 // bytes of playlists kept
	blocks     blocks
	renderings Counter
	segments   Counter

	mu    sync.Mutex // guards what follows
	all   map[cacheKey]*cached
	used  []cacheKey // in the order they were made
	bytes int64
}

// NewCache returns an empty cache.
func NewCache(o Options) (*Cache, error) {
	if o.Bytes < 0 || o.Renderings == nil || o.Segments == nil {
		return nil, errors.New("dvr.Options: Renderings and Segments must be given, and Bytes not be negative")
	}
	return &Cache{all: map[cacheKey]*cached{}, limit: o.Bytes / 4, blocks: blocks{limit: o.Bytes / 4 * 3, segments: o.Segments}, renderings: o.Renderings, segments: o.Segments}, nil
}

type cacheKey struct {
	of   *indexID
	span playlist.Span
}

// A version is what a listing depends on besides its key.
type version struct {
	memory   Media  // nil: on none
	changes  uint64 // of the index
	revision uint64 // of the segments in memory
	epoch    string // that its header names
	oldest   uint64 // number of the first segment that is kept
}

// A cached is a listing over an index, which keeps the playlists that are rendered of it. It is [hls.Blocks].
type cached struct {
	version
	cache *Cache
	key   cacheKey
	first atomic.Uint64 // number of its first segment; 0: not yet known
	bytes int64         // of its playlists; guarded by Cache.mu
	stale bool          // the index has lost its first segment; likewise

	once    sync.Once      // sets what follows
	listing *media.Listing // nil: there is nothing to list
	list    list
	all     summary
}

// get returns the cached listing of a key, or completes the one that begin returns, once for all concurrent requests.
// The version was read before. A listing of what is not kept any more is made again. nil: there is nothing to list.
func (c *Cache) get(key cacheKey, is version, begin func() (*media.Listing, list)) *media.Listing {
	c.mu.Lock()
	e := c.all[key]
	if e == nil || e.stale || e.changes != is.changes || e.revision != is.revision || e.epoch != is.epoch || e.memory != is.memory || e.first.Load() > 0 && e.first.Load() < is.oldest {
		if e == nil {
			c.used = append(c.used, key)
		} else {
			c.bytes -= e.bytes
		}
		e = &cached{version: is, cache: c, key: key}
		c.all[key] = e
		c.shrink()
	}
	c.mu.Unlock()
	e.once.Do(func() {
		var l *media.Listing
		var first media.Segment
		l, e.list = begin()
		e.list.index.mu.RLock()
		first, e.all = e.list.summary()
		e.list.index.mu.RUnlock()
		if e.all.n > 0 {
			l.Segments, l.Target, e.listing = e, max(l.Target, time.Duration(e.all.target)*time.Second), l
			e.first.Store(first.Number)
			e.list.index.served(e.all.lasts)
		}
	})
	return e.listing
}

// shrink drops the oldest listings until the rest is within the bounds. The caller holds c.mu.
func (c *Cache) shrink() {
	for len(c.used) > 1 && (len(c.used) > maxListings || c.bytes > c.limit) {
		c.bytes -= c.all[c.used[0]].bytes
		delete(c.all, c.used[0])
		c.used = c.used[1:]
	}
}

// Len implements [media.Segments].
func (e *cached) Len() int { return e.all.n }

// All implements [media.Segments].
func (e *cached) All() iter.Seq[media.Segment] {
	e.list.index.mu.RLock()
	defer e.list.index.mu.RUnlock()
	return slices.Values(e.list.index.copyOf(e.list.extent()))
}

// Skip implements [media.Skipper].
func (e *cached) Skip(s *media.Segment, until time.Time) (media.Segment, bool) {
	x := e.list.index
	x.mu.RLock()
	defer x.mu.RUnlock()
	listed, tail := e.list.extent()
	p, end := listed.from, int64(math.MaxInt64)
	if s != nil {
		if next := x.pages.fromNumber(s.Number + 1); p.before(next) {
			p = next
		}
	}
	if !until.IsZero() {
		end = until.UnixNano()
	}
	for p = x.pages.listedFrom(p); p.before(listed.to); p = x.pages.listedFrom(position{p.page, p.at + 1}) {
		n := x.pages.at(p)
		if s == nil || n.date >= end || n.timeline != s.Timeline || n.gap() != s.Gap || x.inits[n.init] != s.Init ||
			x.names.at(n.name) != (nameForm{s.Epoch, s.Ext}) || x.tags[n.number].Encrypted() {
			return x.segment(n), true
		}
	}
	if i := slices.IndexFunc(tail, func(n media.Segment) bool { return s == nil || n.Number > s.Number }); i >= 0 {
		return tail[i], true
	}
	return media.Segment{}, false
}

// MayHaveInit implements [twins.Indexed]. It asks about the init segments of the whole index.
func (e *cached) MayHaveInit(is func(*media.Init) bool) bool {
	x := e.list.index
	x.mu.RLock()
	defer x.mu.RUnlock()
	_, tail := e.list.extent()
	return slices.ContainsFunc(x.inits, is) || slices.ContainsFunc(tail, func(s media.Segment) bool { return is(s.Init) })
}

// Playlist implements [hls.Blocks].
func (e *cached) Playlist(l *media.Listing, gzip, delta bool) hls.Text {
	form := "plain"
	switch {
	case gzip && delta:
		form = "gzip delta"
	case gzip:
		form = "gzip"
	case delta:
		form = "delta"
	}
	c := e.cache
	if p := media.Once(&l.Memo, form, func() *Playlist {
		p := c.render(l, &e.list, gzip, delta)
		c.mu.Lock()
		defer c.mu.Unlock()
		if p == nil || p.first != e.first.Load() {
			e.stale = true
			return nil
		}
		if c.all[e.key] == e { // its blocks may be kept for it alone
			e.bytes, c.bytes = e.bytes+p.body.Len(), c.bytes+p.body.Len()
			c.shrink()
		}
		return p
	}); p != nil {
		return p
	}
	return nil
}

// Finished returns the listing of a finished programme, of which all segments are in an index. It only
// changes where media turn out to be damaged. It returns nil where nothing is left.
func (c *Cache) Finished(x *Index, track string, target int, independent bool) *media.Listing {
	return c.get(cacheKey{of: x.id}, version{changes: x.changeCount()}, func() (*media.Listing, list) {
		return &media.Listing{Track: track, Target: time.Duration(target) * time.Second, Independent: independent, Ended: true},
			list{index: x, from: math.MinInt64, to: math.MaxInt64, tail: noTail, trim: true}
	})
}

// Bytes returns how many bytes of playlists and blocks are kept.
func (c *Cache) Bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.blocks.mu.Lock()
	defer c.blocks.mu.Unlock()
	return c.bytes + c.blocks.bytes
}

// Forget removes what is kept of indexes that are gone.
func (c *Cache) Forget(list []*Index) {
	gone := func(id *indexID) bool {
		return slices.ContainsFunc(list, func(x *Index) bool { return x.id == id })
	}
	c.blocks.forget(gone)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used = slices.DeleteFunc(c.used, func(k cacheKey) bool {
		if !gone(k.of) {
			return false
		}
		c.bytes -= c.all[k].bytes
		delete(c.all, k)
		return true
	})
}
