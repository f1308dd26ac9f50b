package dvr

import (
	"encoding/binary"
	"time"

	"weir/internal/media"
	"weir/internal/web"
	"weir/origin/internal/response"
	"weir/playlist"
)

// A Playlist is a rendered playlist over the past, in one coding.
type Playlist struct {
	first  uint64 // number of its first segment
	lasts  time.Duration
	body   web.Body
	header *web.Header // shared by all responses with it
}

// Response returns the playlist, or what a condition or a range asks for.
func (p *Playlist) Response(req *web.Request, life media.Lifetime) *web.Response {
	return response.SendPlaylist(req, p.header, p.body, life)
}

// A list says what a playlist lists: segments of an index, and behind them some from memory.
type list struct {
	prefix   string // of all its URIs
	gzip     bool
	index    *Index
	from, to int64 // Unix nanoseconds
	tail     tail
	target   int  // seconds; a longer segment raises it
	cut      bool // it ends at to, whatever there is
	trim     bool // gaps at its ends are left out
	delta    bool // it is a delta update, where it can be
}

// render renders the playlist, from blocks that the cache has as far as it has them. head returns the
// playlist without its segments and what follows from them. It returns nil where there are no segments.
func (c *Cache) render(l *list, head func(first *Segment) *playlist.Media, fields ...string) *Playlist {
	if l.delta {
		if u := l.deltaUpdate(); u != nil {
			c.renderings.Inc()
			c.segments.Add(float64(len(u.list)))
			says := head(&u.first)
			says.Skip = &playlist.Skip{Segments: uint64(u.all.n - len(u.list))}
			return l.join(says, &u.first, u.all, []*blockText{l.renderBlock(u.list, &u.before)}, fields)
		}
	}
	list, first := l.allBlocks(&c.blocks)
	if len(list) == 0 {
		return nil
	}
	c.renderings.Inc()
	var all summary
	texts := make([]*blockText, len(list))
	for i := range list {
		texts[i] = c.blocks.text(list[i])
		all.addAll(texts[i].summary)
	}
	return l.join(head(&first), &first, all, texts, fields)
}

// allBlocks returns the blocks that the playlist consists of and its first segment. There are none where
// the playlist is empty. Each block has what the playlist lists of one page of numbers, whether that is in
// the index or in memory: so a text is always compressed in the same pieces, and its tag names the bytes.
func (l *list) allBlocks(kept *blocks) (list []*block, first Segment) {
	read := map[blockKey]*block{}
	for {
		n := len(read)
		if list, first = l.someBlocks(kept, read); len(read) < n+maxRead {
			return list, first // all of them as they were at one time
		}
	}
}

// maxRead is how many blocks have their segments read under the lock of the index, which takes a
// millisecond: publishers wait meanwhile.
const maxRead = 64

// someBlocks is allBlocks as far as blocks are in kept or in read. It adds at most maxRead to read; where
// that is not enough it has to be called again.
func (l *list) someBlocks(kept *blocks, read map[blockKey]*block) (list []*block, first Segment) {
	x, most := l.index, len(read)+maxRead
	x.mu.RLock()
	defer x.mu.RUnlock()
	s := x.extent(l.from, l.to, &l.tail)
	tail := l.tail.list
	if l.trim {
		tail = trimmed(tail, false, true)
		s = x.trim(s, true, len(tail) == 0)
		tail = trimmed(tail, s.empty(), false)
	}
	var before *Segment
	add := func(p listedPage) {
		p.tail = tail[:inPage(tail, p.page)]
		tail = tail[len(p.tail):]
		from, to := p.ends(x)
		key := blockKey{of: x.id, from: p.page, head: before == nil, gzip: l.gzip}
		if key.head {
			key.from, first = from.Number, from
		}
		if l.cut && len(tail) == 0 && !p.more {
			key.until = to.Number
		}
		is := blockVersion{first: from.Number, last: to.Number, changes: p.changes, truncations: x.truncations}
		if len(p.tail) > 0 {
			is.memory, is.revision = p.tail[0].Number, l.tail.revision
		}
		b := read[key]
		if b == nil || b.is != is {
			b = kept.get(key, is)
		}
		if b == nil && len(read) < most {
			b = kept.put(kept.newBlock(l, key, is, append(x.copyOf(p.indexed), p.tail...), before))
			read[key] = b
		}
		list, before = append(list, b), &to
	}
	for n := s.from.page; n <= s.to.page && n < len(x.pages) && !s.empty(); n++ {
		if one := x.within(s, n); !one.empty() { // else all of it is superseded
			add(listedPage{page: x.pages[n].id, indexed: one, changes: x.pages[n].changes, more: x.listedFrom(one.to).before(s.to)})
		}
	}
	for len(tail) > 0 {
		add(listedPage{page: tail[0].Number / pageSize})
	}
	return list, first
}

// A listedPage is what a playlist lists of one page of numbers.
type listedPage struct {
	page    uint64
	indexed extent // empty, or it begins with a segment that is listed
	changes uint64 // of that
	more    bool   // more of the index is listed behind it
	tail    []Segment
}

// ends returns the first and the last segment. The caller holds x.mu.
func (p *listedPage) ends(x *Index) (first, last Segment) {
	if n := len(p.tail); n > 0 {
		first, last = p.tail[0], p.tail[n-1]
	}
	if !p.indexed.empty() {
		first = x.segment(x.at(p.indexed.from))
		if len(p.tail) == 0 {
			to, _ := x.listedBefore(p.indexed.to)
			last = x.segment(x.at(to))
		}
	}
	return first, last
}

// inPage is how many segments at the front have numbers of a page.
func inPage(list []Segment, page uint64) int {
	n := 0
	for n < len(list) && list[n].Number/pageSize == page {
		n++
	}
	return n
}

// join puts a playlist together. says is what stands before the segments, and all a summary of them.
func (l *list) join(says *playlist.Media, first *Segment, all summary, list []*blockText, fields []string) *Playlist {
	says.MediaSequence, says.DiscontinuitySequence, says.EmitDiscontinuitySequence = first.Number, first.Timeline, true
	says.TargetDuration = max(l.target, all.target)
	texts, size := make([][]byte, len(list)+2), 0
	for i, x := range list {
		texts[i+1], size, says.Version = x.text, size+len(x.text), max(says.Version, x.version)
	}
	if says.EndList {
		texts[len(list)+1] = []byte("#EXT-X-ENDLIST\n")
	}
	if says.Type == playlist.Event { // also at its end: what was said stays
		says.Control = &playlist.Control{CanSkipUntil: skipBoundary(says.TargetDuration)}
	}
	says.EndList = false // it stands behind the segments
	texts[0] = says.Append(nil)
	sum := checksumOf(texts[0])
	for _, x := range list {
		sum = sum.then(x.sum)
	}
	sum = sum.then(checksumOf(texts[len(list)+1]))
	p, tag := &Playlist{first: first.Number, lasts: all.lasts}, sum.tag()
	if l.gzip {
		p.body, tag = web.Bytes(gzipOf(texts, size, &sum)), tag+"-gz"
	} else {
		p.body = web.Joined(texts...)
	}
	p.header = response.PlaylistHeader(tag, fields)
	if l.gzip {
		p.header.Set("Content-Encoding", "gzip")
	}
	return p
}

// gzipOf returns texts as one gzip stream (RFC 1952), where all but the first and the last are compressed
// already. Those two are short, and stored as they are (RFC 1951 section 3.2.4).
func gzipOf(texts [][]byte, size int, sum *checksum) []byte {
	n := len(texts) - 1
	out := make([]byte, 0, size+len(texts[0])+len(texts[n])+28)
	out = append(out, "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"...)
	out = appendStored(out, texts[0], 0)
	for _, text := range texts[1:n] {
		out = append(out, text...)
	}
	out = appendStored(out, texts[n], 1)
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(out, sum.sums[0]), uint32(sum.n))
}

// appendStored appends a block of less than 64 KiB that is not compressed.
func appendStored(out, text []byte, last byte) []byte {
	n := uint16(len(text))
	return append(append(out, last, byte(n), byte(n>>8), byte(^n), byte(^n>>8)), text...)
}
