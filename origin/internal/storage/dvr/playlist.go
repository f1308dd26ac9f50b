package dvr

import (
	"weir/internal/format/gzipjoin"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
	"weir/playlist"
)

// A Playlist is a rendered playlist over the past, in one coding.
type Playlist struct {
	first  uint64 // number of its first segment
	body   web.Body
	header *web.Header // shared by all responses with it
}

// Response returns the playlist, or what a condition or a range requests.
func (p *Playlist) Response(req *web.Request, life media.Lifetime) *web.Response {
	return response.SendPlaylist(req, p.header, p.body, life)
}

// A list says what a playlist lists: segments of an index, and behind them some from memory.
type list struct {
	index    *Index
	from, to int64 // Unix nanoseconds
	tail     tail
	cut      bool // it ends at to, whatever there is
	trim     bool // gaps at its ends are left out
}

// extent returns what is listed of the index, and of memory. The caller holds the lock of the index.
func (l *list) extent() (extent, []media.Segment) {
	s, tail := l.index.pages.extent(l.from, l.to, &l.tail), l.tail.list
	if l.trim {
		tail = trimmed(tail, false, true)
		s = l.index.pages.trim(s, true, len(tail) == 0)
		tail = trimmed(tail, s.empty(), false)
	}
	return s, tail
}

// summary returns the first segment, if there is any, and a summary of all. The caller holds the lock of the index.
func (l *list) summary() (first media.Segment, all summary) {
	s, tail := l.extent()
	if !s.empty() {
		all = l.index.pages.summaryOf(s)
	}
	if all.n > 0 {
		first = l.index.segment(l.index.pages.at(l.index.pages.listedFrom(s.from)))
	} else if len(tail) > 0 {
		first = tail[0]
	}
	for i := range tail {
		all.add(tail[i].Duration)
	}
	return first, all
}

// render renders the playlist of a listing, from blocks that the cache has as far as it has them. It returns nil where
// there are no segments.
func (c *Cache) render(of *media.Listing, l *list, gzip, delta bool) *Playlist {
	if delta {
		if u := l.deltaUpdate(seconds(of.Target)); u != nil {
			return c.update(of, gzip, u)
		}
	}
	list, first := l.allBlocks(&c.blocks, of, gzip)
	if len(list) == 0 {
		return nil
	}
	var all summary
	texts := make([]*blockText, len(list))
	for i := range list {
		texts[i] = c.blocks.text(list[i])
		all.addAll(texts[i].summary)
	}
	return c.join(of, gzip, &first, all, nil, texts)
}

// update renders a delta update of a listing.
func (c *Cache) update(of *media.Listing, gzip bool, u *deltaUpdate) *Playlist {
	c.segments.Add(float64(len(u.list)))
	skip := &playlist.Skip{Segments: uint64(u.all.n - len(u.list))}
	return c.join(of, gzip, &u.first, u.all, skip, []*blockText{renderBlock(of.Dir(), of.Encrypt, gzip, u.list, &u.before)})
}

// allBlocks returns the blocks that the playlist consists of and its first segment. There are none where
// the playlist is empty. Each block has what the playlist lists of one page of numbers, whether that is in
// the index or in memory: so a text is always compressed in the same pieces, and its tag names the bytes.
func (l *list) allBlocks(kept *blocks, of *media.Listing, gzip bool) (list []*block, first media.Segment) {
	read := map[blockKey]*block{}
	for {
		n := len(read)
		list, first = l.someBlocks(kept, read, of, gzip)
		if len(read) < n+maxRead {
			return list, first // all of them as they were at one time
		}
	}
}

// maxRead is how many blocks have their segments read under the lock of the index, which takes a
// millisecond: publishers wait meanwhile.
const maxRead = 64

// someBlocks is allBlocks as far as blocks are in kept or in read. It adds at most maxRead to read; where
// that is not enough it has to be called again.
func (l *list) someBlocks(kept *blocks, read map[blockKey]*block, of *media.Listing, gzip bool) (list []*block, first media.Segment) {
	x, most := l.index, len(read)+maxRead
	x.mu.RLock()
	defer x.mu.RUnlock()
	s, tail := l.extent()
	var before *media.Segment
	add := func(p listedPage) {
		p.tail = tail[:inPage(tail, p.page)]
		tail = tail[len(p.tail):]
		from, to := p.ends(x)
		key := blockKey{of: x.id, from: p.page, head: before == nil, gzip: gzip, mark: of.MarkAt(to.Number)}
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
			b = kept.put(kept.newBlock(of, key, is, x.copyOf(p.indexed, p.tail), before))
			read[key] = b
		}
		list, before = append(list, b), &to
	}
	for n := s.from.page; n <= s.to.page && n < len(x.pages) && !s.empty(); n++ {
		if one := x.pages.within(s, n); !one.empty() { // else all of it is superseded
			add(listedPage{page: x.pages[n].id, indexed: one, changes: x.pages[n].changes, more: x.pages.listedFrom(one.to).before(s.to)})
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
	tail    []media.Segment
}

// ends returns the first and the last segment. The caller holds x.mu.
func (p *listedPage) ends(x *Index) (first, last media.Segment) {
	if n := len(p.tail); n > 0 {
		first, last = p.tail[0], p.tail[n-1]
	}
	if !p.indexed.empty() {
		first = x.segment(x.pages.at(p.indexed.from))
		if len(p.tail) == 0 {
			to, _ := x.pages.listedBefore(p.indexed.to)
			last = x.segment(x.pages.at(to))
		}
	}
	return first, last
}

// inPage is how many segments at the front have numbers of a page.
func inPage(list []media.Segment, page uint64) int {
	n := 0
	for n < len(list) && list[n].Number/pageSize == page {
		n++
	}
	return n
}

// join puts the playlist of a listing together. all is a summary of its segments.
func (c *Cache) join(of *media.Listing, gzip bool, first *media.Segment, all summary, skip *playlist.Skip, list []*blockText) *Playlist {
	c.renderings.Inc()
	says := hls.Head(of, first)
	says.TargetDuration, says.Skip = max(says.TargetDuration, all.target), skip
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
	p, tag := &Playlist{first: first.Number}, sum.tag()
	if gzip {
		p.body, tag = web.Bytes(gzipOf(texts, size, &sum)), tag+"-gz"
	} else {
		p.body = web.Joined(texts...)
	}
	p.header = response.PlaylistHeader(tag, hls.Fields(of))
	if gzip {
		p.header.Set("Content-Encoding", "gzip")
	}
	return p
}

// gzipOf returns texts as one gzip member, where all but the first and the last are compressed already. Those two are
// short, and stored as they are.
func gzipOf(texts [][]byte, size int, sum *checksum) []byte {
	const framing = len(gzipjoin.Header) + 2*gzipjoin.StoredOverhead + gzipjoin.TrailerSize
	n := len(texts) - 1
	out := append(make([]byte, 0, size+len(texts[0])+len(texts[n])+framing), gzipjoin.Header...)
	out = gzipjoin.AppendStored(out, texts[0], false)
	for _, text := range texts[1:n] {
		out = append(out, text...)
	}
	return gzipjoin.AppendTrailer(gzipjoin.AppendStored(out, texts[n], true), sum.sums[0], sum.n)
}
