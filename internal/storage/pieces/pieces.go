// Package pieces keeps a large text on disk in pieces that are compressed one by one, and joins any choice of them.
//
// It promises that a choice is one gzip member with the right checksum, that joining neither reads nor copies a piece,
// and that a piece which the next version of the text has too is not compressed again.
package pieces

import (
	"crypto/sha256"
	"io"
	"slices"
	"strings"

	"github.com/klauspost/compress/flate"

	"weir/internal/storage/spill"
)

// A Key tells a piece from the others of its [Set], and finds it again in the next.
type Key [16]byte

// KeyOf returns the key for a piece that is made of a text.
func KeyOf(text []byte) Key {
	sum := sha256.Sum256(text)
	return Key(sum[:len(Key{})])
}

// A Set has the pieces of one version of a text. It never changes once it is built. Its files go with the last
// reference to it or to one of its pieces.
type Set struct {
	text     *spill.Spool // nil: the disk had no room for it, so readers decompress
	deflated *spill.Spool
	byKey    map[Key]*Piece
}

// A Piece is a part of a text, and its blocks of DEFLATE. Those refer to nothing before them, end with a whole byte,
// and are not the last of a stream.
type Piece struct {
	set            *Set
	text, deflated span
	crc            uint32 // of the text
	shift          uint32 // the factor for the CRC of what stands before it
	digest         Key    // of the blocks
}

// A span is a part of a spool.
type span struct{ off, n int64 }

// AppendText appends the text of the piece.
func (p *Piece) AppendText(dst []byte) ([]byte, error) {
	from, off := p.source()
	return appendFrom(dst, from, span{off, p.text.n})
}

// source returns where the text can be read.
func (p *Piece) source() (from io.ReaderAt, off int64) {
	if p.set.text == nil {
		return inflater{p}, 0
	}
	return p.set.text, p.text.off
}

func appendFrom(dst []byte, from io.ReaderAt, s span) ([]byte, error) {
	dst = slices.Grow(dst, int(s.n))
	n, err := from.ReadAt(dst[len(dst):len(dst)+int(s.n)], s.off)
	return dst[:len(dst)+n], err
}

// An inflater reads the text of a piece from its blocks.
type inflater struct{ piece *Piece }

// ReadAt implements [io.ReaderAt].
func (i inflater) ReadAt(p []byte, off int64) (int, error) {
	blocks := io.NewSectionReader(i.piece.set.deflated, i.piece.deflated.off, i.piece.deflated.n)
	text := flate.NewReader(io.MultiReader(blocks, strings.NewReader(lastBlock)))
	if _, err := io.CopyN(io.Discard, text, off); err != nil {
		return 0, err
	}
	return io.ReadFull(text, p)
}
