package dvr

import (
	"bytes"
	"sync"

	"weir/internal/format/gzipjoin"
	"weir/internal/media"
	"weir/origin/internal/output/hls"
	"weir/playlist"
)

// Playlists over the past are put together from blocks: the text of a page of segments, which is the same
// in all playlists that list the page, whatever their start, and is rendered and compressed once. What
// differs from playlist to playlist is the header, the block that the start is in, and the last ones.

// A block is the text of consecutive segments in a playlist, in one coding.
type block struct {
	key   blockKey
	is    blockVersion
	once  func() *blockText
	bytes int64 // that are counted; guarded by blocks.mu
}

// A blockKey says which part of which playlists a block is.
type blockKey struct {
	of    *indexID
	from  uint64 // the page's id, or where the block begins the playlist its first number
	until uint64 // the last number where the playlist ends before what there is; 0: it does not
	head  bool   // it begins the playlist
	gzip  bool
	mark  string // of the listing
}

// A blockVersion tells segments of one key from others, and from what they were.
type blockVersion struct {
	first, last uint64 // their numbers
	memory      uint64 // number of the first that was in memory; 0: all were in the index
	changes     uint64 // of the page there, when they were read
	truncations uint64 // of the index: other segments may have these numbers since
	revision    uint64 // of those in memory
}

// A blockText never changes.
type blockText struct {
	text    []byte // as it is sent: compressed, it is DEFLATE blocks that end with a whole byte
	sum     checksum
	version int // EXT-X-VERSION that it needs
	summary
}

// scratch has memory to render into.
var scratch = sync.Pool{New: func() any { return new([]byte) }}

// renderBlock renders segments behind another one, nil where they begin the playlist.
func renderBlock(dir string, encrypt func(*media.Segment), gzip bool, list []media.Segment, before *media.Segment) *blockText {
	room := scratch.Get().(*[]byte)
	defer scratch.Put(room)
	run, t := playlist.Run{Text: (*room)[:0]}, &blockText{}
	lines := hls.NewLines(dir, len(list)+1)
	var listed media.Segment
	next := func(s *media.Segment) *playlist.Segment {
		if encrypt != nil {
			listed, s = *s, &listed
			encrypt(s)
		}
		return lines.Next(&playlist.Segment{}, s)
	}
	if before != nil {
		run.Behind(next(before))
	}
	for i := range list {
		run.Add(next(&list[i]))
		t.add(list[i].Duration)
	}
	*room = run.Text
	t.version, t.sum = run.Version, checksumOf(run.Text)
	if gzip {
		t.text = gzipjoin.Deflate(run.Text)
	} else {
		t.text = bytes.Clone(run.Text)
	}
	return t
}

// blocks is a cache of blocks, bounded by the bytes of their text.
type blocks struct {
	limit    int64
	segments Counter // that are rendered

	mu    sync.Mutex // guards what follows
	all   map[blockKey]*block
	bytes int64
}

// newBlock returns a block that is rendered when its text is needed first.
func (c *blocks) newBlock(of *media.Listing, key blockKey, is blockVersion, list []media.Segment, before *media.Segment) *block {
	return &block{key: key, is: is, once: sync.OnceValue(func() *blockText {
		c.segments.Add(float64(len(list)))
		return renderBlock(of.Dir(), of.Encrypt, key.gzip, list, before)
	})}
}

// get returns the block of a key, if it is of that version.
func (c *blocks) get(key blockKey, is blockVersion) *block {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b := c.all[key]; b != nil && b.is == is {
		return b
	}
	return nil
}

// put keeps a block in place of the one that the key had, unless another request was first.
func (c *blocks) put(b *block) *block {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.all[b.key]
	if was != nil {
		if was.is == b.is {
			return was
		}
		c.bytes -= was.bytes
	}
	if c.all == nil {
		c.all = map[blockKey]*block{}
	}
	c.all[b.key] = b
	return b
}

// text returns the text of a block, and renders it at the first call.
func (c *blocks) text(b *block) *blockText {
	t := b.once()
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.bytes == 0 && c.all[b.key] == b {
		b.bytes = int64(len(t.text)) + blockCost
		c.bytes += b.bytes
		c.shrink()
	}
	return t
}

// blockCost is what a block takes beside its text.
const blockCost = 512

// shrink evicts blocks until the rest is within the bound. It picks them at random, as the order of a map
// is: each request for a playlist needs all its blocks in turn, and of a playlist larger than the bound the
// least recently used block would always be the next that is needed.
func (c *blocks) shrink() {
	for key, b := range c.all {
		if c.bytes <= c.limit {
			return
		}
		if b.bytes > 0 {
			c.bytes -= b.bytes
			delete(c.all, key)
		}
	}
}

// forget removes the blocks of indexes that are gone.
func (c *blocks) forget(gone func(*indexID) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, b := range c.all {
		if gone(key.of) {
			c.bytes -= b.bytes
			delete(c.all, key)
		}
	}
}
