package rewrite

import (
	"hash/crc32"
	"sort"

	"weir/internal/format/gzipjoin"
)

// A Zipped is the result of [Splice], compressed with gzip, for all queries of one length. It is
// compressed once for all viewers, and each viewer's query is inserted. It never changes.
type Zipped struct {
	list   []*Stretch
	ends   []int // where each element of list ends
	query  int
	plain  int    // bytes of the uncompressed text
	zeros  uint32 // the checksum for a query of zeros
	factor uint32 // factor of the query's own CRC in the checksum
}

// A Stretch is a part of a playlist, whole lines, compressed for queries of one length. Versions of
// a playlist that have these lines in common can share it. The first occurrence of the query is
// stored as it is, the others repeat it. It never changes.
type Stretch struct {
	pieces [][]byte // the query comes after each but the last
	size   int      // of all pieces with the query
	query  int
	plain  int // bytes of the text
	zeros  uint32
	factor uint32
}

const gzipTail = len(gzipjoin.LastBlock) + gzipjoin.TrailerSize

// Zip compresses a playlist with the given [QuerySlots] for queries of n bytes, as [EscapeQuery] returns
// them.
func Zip(playlist []byte, slots []QuerySlot, n int) *Zipped { return Join(Pack(playlist, slots, n)) }

// Pack compresses a part that [Cut] has cut from a playlist.
func Pack(text []byte, slots []QuerySlot, n int) *Stretch {
	p := packer{query: n, holes: make([]int, 0, len(slots)), text: make([]byte, 0, len(text)+len(slots))}
	at := 0
	for _, m := range slots {
		p.text = append(p.text, text[at:m.At]...)
		at = m.At
		if m.Sign != 0 {
			p.text = append(p.text, m.Sign)
		}
		p.holes = append(p.holes, len(p.text))
	}
	p.text = append(p.text, text[at:]...)
	s := &Stretch{query: n, plain: len(p.text) + n*len(slots), pieces: p.pack()}
	s.size = (len(s.pieces) - 1) * n
	for _, piece := range s.pieces {
		s.size += len(piece)
	}
	s.zeros, s.factor = p.checksum()
	return s
}

// Deflate is [Pack] for a text without slots and a query of no bytes. It takes longer, and compresses better.
func Deflate(text []byte) *Stretch {
	blocks := gzipjoin.Deflate(text)
	return &Stretch{plain: len(text), pieces: [][]byte{blocks}, size: len(blocks), zeros: crc32.ChecksumIEEE(text)}
}

// Len returns about how much memory it takes, in bytes.
func (s *Stretch) Len() int { return s.size }

// Join returns the playlist that consists of the stretches, all for queries of one length.
func Join(list ...*Stretch) *Zipped {
	z := &Zipped{list: list, ends: make([]int, len(list)), query: list[0].query}
	end := len(gzipjoin.Header)
	for i, s := range list {
		if i > 0 { // what stands n bytes before the end counts x^8n times
			behind := gzipjoin.IEEE.Shift(int64(s.plain))
			z.zeros, z.factor = gzipjoin.IEEE.Multiply(z.zeros, behind), gzipjoin.IEEE.Multiply(z.factor, behind)
		}
		z.zeros, z.factor, z.plain = z.zeros^s.zeros, z.factor^s.factor, z.plain+s.plain
		end += s.size
		z.ends[i] = end
	}
	return z
}

// Plain returns the size of a viewer's uncompressed playlist.
func (z *Zipped) Plain() int { return z.plain }

// Len returns the size of a viewer's compressed playlist.
func (z *Zipped) Len() int { return z.ends[len(z.ends)-1] + gzipTail }

// Append appends the playlist with the query, which must have the length that z was made for.
func (z *Zipped) Append(dst []byte, query string) []byte {
	z.check(query)
	dst = append(dst, gzipjoin.Header...)
	var written []byte // the last place of the query
	for _, s := range z.list {
		for i, piece := range s.pieces {
			if i > 0 {
				dst = append(dst, query...)
				written = dst[len(dst)-len(query):]
			}
			dst = append(dst, piece...)
		}
	}
	return z.appendTail(dst, written)
}

func (z *Zipped) check(query string) {
	if len(query) != z.query {
		panic("BUG: playlist: a query of another length")
	}
}

// appendTail appends the trailer of gzip, whose checksum covers the query.
func (z *Zipped) appendTail(dst, query []byte) []byte {
	sum := z.zeros
	if z.factor != 0 {
		sum ^= gzipjoin.IEEE.Multiply(remainder(query), z.factor)
	}
	return gzipjoin.AppendTrailer(append(dst, gzipjoin.LastBlock...), sum, int64(z.plain))
}

// For returns the same as Append without copying the shared bytes.
func (z *Zipped) For(query string) *Answer {
	z.check(query)
	a := &Answer{z: z, query: []byte(query)}
	a.tail = z.appendTail(a.room[:0], a.query)
	return a
}

// An Answer is a [Zipped] with one query.
type Answer struct {
	z     *Zipped
	query []byte
	tail  []byte
	room  [gzipTail]byte
}

// Len returns the size in bytes.
func (a *Answer) Len() int { return a.z.Len() }

// From returns the bytes from an offset on, as many as are in one piece; none at the end.
func (a *Answer) From(off int) []byte {
	z := a.z
	if off < len(gzipjoin.Header) {
		return gzipStart[off:]
	}
	i := sort.SearchInts(z.ends, off+1)
	if i == len(z.ends) {
		return a.tail[min(off-z.ends[i-1], len(a.tail)):]
	}
	s := z.list[i]
	off -= z.ends[i] - s.size
	for i, piece := range s.pieces {
		if i > 0 {
			if off < len(a.query) {
				return a.query[off:]
			}
			off -= len(a.query)
		}
		if off < len(piece) {
			return piece[off:]
		}
		off -= len(piece)
	}
	panic("BUG: playlist: a stretch shorter than its size")
}

var gzipStart = []byte(gzipjoin.Header)
