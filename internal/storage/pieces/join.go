package pieces

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"sort"
	"strings"

	"weir/internal/format/gzipjoin"
)

// Text returns the texts of pieces in a row.
func Text(all []*Piece) *io.SectionReader {
	var j joined
	for _, p := range all {
		if p.isTextWhole != nil {
			j.add(savedText{p}, span{0, p.text.n})
			continue
		}
		from, off := p.source()
		j.add(from, span{off, p.text.n})
	}
	return io.NewSectionReader(&j, 0, j.size)
}

// A savedText reads a piece from before the start. It is checked when a reader gets to it, so that the first byte of a
// large text does not wait for the check of the last.
type savedText struct{ *Piece }

// ReadAt implements [io.ReaderAt].
func (s savedText) ReadAt(p []byte, off int64) (int, error) {
	from, start := s.source()
	return from.ReadAt(p, start+off)
}

// Gzip returns [Text] as one gzip member.
func Gzip(all []*Piece) *io.SectionReader {
	var j joined
	j.add(strings.NewReader(gzipjoin.Header), span{0, int64(len(gzipjoin.Header))})
	for _, p := range all {
		j.add(p.volume.deflated, p.deflated)
	}
	sum, size := Sum(all)
	trailer := gzipjoin.AppendTrailer([]byte(gzipjoin.LastBlock), sum, size)
	j.add(bytes.NewReader(trailer), span{0, int64(len(trailer))})
	return io.NewSectionReader(&j, 0, j.size)
}

// Sum returns the CRC-32 and the length of [Text].
func Sum(all []*Piece) (sum uint32, size int64) {
	for _, p := range all {
		sum = gzipjoin.IEEE.Combine(sum, p.crc, p.shift)
		size += p.text.n
	}
	return sum, size
}

// Digest returns what stands for the bytes of both [Text] and [Gzip].
func Digest(all []*Piece) string {
	sum := sha256.New()
	for _, p := range all {
		sum.Write(p.digest[:])
	}
	return hex.EncodeToString(sum.Sum(nil)[:12])
}

// A joined reads parts of other readers in a row.
type joined struct {
	extents []extent
	size    int64
}

// An extent is a part of a reader.
type extent struct {
	span
	from io.ReaderAt
	end  int64 // in the whole
}

// add appends a part. Neighbours become one extent, and so take one read.
func (j *joined) add(from io.ReaderAt, s span) {
	j.size += s.n
	if n := len(j.extents); n > 0 {
		if last := &j.extents[n-1]; last.from == from && last.off+last.n == s.off {
			last.n += s.n
			last.end = j.size
			return
		}
	}
	j.extents = append(j.extents, extent{s, from, j.size})
}

// ReadAt implements [io.ReaderAt].
func (j *joined) ReadAt(p []byte, off int64) (done int, _ error) {
	first := sort.Search(len(j.extents), func(i int) bool { return j.extents[i].end > off })
	for _, e := range j.extents[first:] {
		if done == len(p) {
			break
		}
		left := e.end - off - int64(done)
		part := p[done : done+int(min(left, int64(len(p)-done)))]
		n, err := e.from.ReadAt(part, e.off+e.n-left)
		done += n
		if n < len(part) {
			return done, err
		}
	}
	if done < len(p) {
		return done, io.EOF
	}
	return done, nil
}
