package pieces

import (
	"bytes"
	"hash/crc32"

	"github.com/klauspost/compress/flate"

	"weir/internal/base/crc"
	"weir/internal/storage/spill"
)

const (
	// level is the best of the library's fast encoders.
	level = 6
	// minDeflated is the size below which a piece is stored as it is, since a table of codes would take what it saves.
	minDeflated = 512
	// maxTextInMemory is how much of the plain text a set keeps if the disk refuses it. Beyond that it keeps none.
	maxTextInMemory = 16 << 20
)

// A Builder makes a [Set]. Its pieces may be read once the last has been added.
type Builder struct {
	// Compressed and Reused count the bytes of text that the builder has compressed, and taken from the earlier set.
	Compressed, Reused int64

	set, earlier *Set
	squares      crc.Squares
	compressor   *flate.Writer // nil: none was needed yet
	text, blocks []byte        // their memory serves all pieces
}

// NewBuilder returns a Builder for the set that follows an earlier one, which may be nil.
func NewBuilder(disk spill.Disk, earlier *Set) *Builder {
	set := &Set{text: &spill.Spool{Disk: disk}, deflated: &spill.Spool{Disk: disk}, byKey: map[Key]*Piece{}}
	return &Builder{set: set, earlier: earlier, squares: crc.NewSquares()}
}

// Set returns the pieces that were added.
func (b *Builder) Set() *Set { return b.set }

// Add returns the piece of a key. It calls text only if neither this set nor the earlier one has that piece, and keeps
// no reference to the result.
func (b *Builder) Add(key Key, text func() ([]byte, error)) (*Piece, error) {
	if p := b.set.byKey[key]; p != nil {
		return p, nil
	}
	if old := b.readEarlier(key); old != nil {
		b.Reused += old.text.n
		return b.store(key, *old, b.text)
	}
	plain, err := text()
	if err != nil {
		return nil, err
	}
	if err := b.deflate(plain); err != nil {
		return nil, err
	}
	n := int64(len(plain))
	b.Compressed += n
	p := Piece{text: span{n: n}, crc: crc32.ChecksumIEEE(plain), shift: b.squares.Power(8 * uint64(n)), digest: KeyOf(b.blocks)}
	return b.store(key, p, plain)
}

// readEarlier reads a piece of the earlier set into b.blocks and b.text. It returns nil if there is none, or if the disk
// has lost it: it is then made anew.
func (b *Builder) readEarlier(key Key) *Piece {
	if b.earlier == nil || b.earlier.byKey[key] == nil {
		return nil
	}
	old := b.earlier.byKey[key]
	var err error
	b.blocks, err = appendFrom(b.blocks[:0], b.earlier.deflated, old.deflated)
	if err == nil && b.set.text != nil {
		b.text, err = old.AppendText(b.text[:0])
	}
	if err != nil {
		return nil
	}
	return old
}

// deflate puts the blocks of a text into b.blocks.
func (b *Builder) deflate(text []byte) (err error) {
	if n := len(text); n < minDeflated { // a stored block: RFC 1951 section 3.2.4
		b.blocks = append(b.blocks[:0], 0, byte(n), byte(n>>8), byte(^n), byte(^n>>8))
		b.blocks = append(b.blocks, text...)
		return nil
	}
	out := bytes.NewBuffer(b.blocks[:0])
	if b.compressor == nil {
		if b.compressor, err = flate.NewWriter(out, level); err != nil {
			return err
		}
	}
	b.compressor.Reset(out) // so that no match reaches into another piece
	if _, err := b.compressor.Write(text); err != nil {
		return err
	}
	err = b.compressor.Flush() // unlike Close, it leaves the stream open
	b.blocks = out.Bytes()
	return err
}

// store writes b.blocks and their text to the set.
func (b *Builder) store(key Key, p Piece, text []byte) (*Piece, error) {
	s := b.set
	p.set = s
	p.deflated = span{s.deflated.Len(), int64(len(b.blocks))}
	if _, err := s.deflated.Write(b.blocks); err != nil {
		return nil, err
	}
	if s.text != nil {
		p.text.off = s.text.Len()
		_, err := s.text.Write(text)
		if err != nil || s.text.InMemory() > maxTextInMemory {
			s.text = nil
		}
	}
	s.byKey[key] = &p
	return &p, nil
}
