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
// millisecond at three days of DVR. Players load such a playlist once, and then get delta updates of
// about a kilobyte. They get the whole playlist if a discontinuity would be skipped, which older
// versions of hls.js miscount, and for six target durations after media in it were lost.
package dvr

import (
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"weir/playlist"
)

// maxPlaylists is how many playlists are kept.
const maxPlaylists = 256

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

// A Cache keeps playlists over the past, and the blocks that they consist of. The playlist of a closed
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
	return &Cache{limit: o.Bytes / 4, blocks: blocks{limit: o.Bytes / 4 * 3, segments: o.Segments}, renderings: o.Renderings, segments: o.Segments}, nil
}

type cacheKey struct {
	of    *indexID
	span  playlist.Span
	gzip  bool
	delta bool // it is a delta update
}

// A version is what a playlist depends on besides its key.
type version struct {
	media    Media  // nil: on none
	changes  uint64 // of the index
	revision uint64 // of the segments in memory
	epoch    string // that its header names
	oldest   uint64 // number of the first segment that is kept
}

type cached struct {
	version
	first  atomic.Uint64 // number of the first segment in it; 0: not yet known
	bytes  int64         // 0: not yet known; guarded by Cache.mu
	render func() *Playlist
}

// A renderer renders a playlist; nil: there is nothing to list.
type renderer interface{ render(c *Cache) *Playlist }

// get returns the cached playlist of a key, or what r renders, once for all concurrent requests. The
// version was read before. A playlist that lists what is not kept any more is rendered again.
func (c *Cache) get(key cacheKey, is version, r renderer) *Playlist {
	c.mu.Lock()
	e := c.all[key]
	if e == nil || e.changes != is.changes || e.revision != is.revision || e.epoch != is.epoch || e.media != is.media || e.first.Load() > 0 && e.first.Load() < is.oldest {
		if e == nil {
			c.used = append(c.used, key)
		} else {
			c.bytes -= e.bytes
		}
		e = &cached{version: is}
		e.render = sync.OnceValue(func() *Playlist {
			p := r.render(c)
			if p != nil {
				e.first.Store(p.first)
			}
			return p
		})
		if c.all == nil {
			c.all = map[cacheKey]*cached{}
		}
		c.all[key] = e
	}
	c.mu.Unlock()
	p := e.render()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all[key] == e && e.bytes == 0 && p != nil {
		e.bytes = p.body.Len() // its blocks may be kept for it alone
		c.bytes += e.bytes
	}
	for len(c.used) > 1 && (len(c.used) > maxPlaylists || c.bytes > c.limit) {
		c.bytes -= c.all[c.used[0]].bytes
		delete(c.all, c.used[0])
		c.used = c.used[1:]
	}
	return p
}

// Finished returns the playlist of a finished programme, of which all segments are in an index. It only
// changes where media turn out to be damaged. It returns nil where nothing is left.
func (c *Cache) Finished(x *Index, target int, independent, gzip bool) *Playlist {
	return c.get(cacheKey{of: x.id, gzip: gzip}, version{changes: x.changeCount()}, &finished{x, target, independent, gzip})
}

// finished renders the playlist of a finished programme.
type finished struct {
	index             *Index
	target            int
	independent, gzip bool
}

func (f *finished) render(c *Cache) *Playlist {
	l := list{gzip: f.gzip, index: f.index, from: math.MinInt64, to: math.MaxInt64, tail: noTail, target: f.target, trim: true}
	return c.render(&l, func(*Segment) *playlist.Media {
		return &playlist.Media{Type: playlist.VOD, EndList: true, IndependentSegments: f.independent}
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
