// Package pieces keeps a large text on disk in pieces that are compressed one by one, and joins any choice of them.
//
// It promises that a choice is one gzip member with the right checksum, that joining neither reads nor copies a piece,
// that a piece which the next version of the text has too is not compressed again and mostly stays where it is, that a
// group of pieces which stays costs the next version no more than one piece, and that no damaged byte of a saved
// version is passed on.
package pieces

import (
	"crypto/sha256"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/klauspost/compress/flate"

	"weir/internal/format/gzipjoin"
	"weir/internal/storage/spill"
)

// A Key tells a piece from the others of its [Set], and finds it again in the next.
type Key [16]byte

// KeyOf returns the key for a piece that is made of a text.
func KeyOf(text []byte) Key {
	sum := sha256.Sum256(text)
	return Key(sum[:len(Key{})])
}

// A Set has the pieces of one version of a text. It never changes once it is built.
type Set[T any] struct {
	Groups []*Group[T]

	disk    spill.Disk
	volumes []*volume
}

// A Group is some pieces that the next version can keep as a whole. It never changes.
type Group[T any] struct {
	Pieces []*Piece
	About  T // what the owner knows about them. Its exported fields are saved

	// [Builder.Finish] sets these.
	size  int64             // of the text
	home  *volume           // has its record
	place int               // among the records there
	used  map[*volume]int64 // bytes of text, and about those of the record
}

// recordSize returns about how many bytes describe the group on disk.
func (g *Group[T]) recordSize() int64 { return 100 * int64(1+len(g.Pieces)) }

// IsSound reports whether the disk seems to have all pieces as they were written.
func (s *Set[T]) IsSound() bool {
	return !slices.ContainsFunc(s.volumes, func(v *volume) bool { return !v.isSound() })
}

// HasFailed reports whether a read of one of its pieces has. The next set makes anew what is lost.
func (s *Set[T]) HasFailed() bool {
	return slices.ContainsFunc(s.volumes, func(v *volume) bool {
		return v.damaged.Load() || v.deflated.HasFailed() || v.text != nil && v.text.HasFailed()
	})
}

// A volume has the pieces that one builder has written. Later versions share it, and it is closed with the last
// reference to one of its pieces.
type volume struct {
	name     string       // with which those of its files begin; "": they have none
	text     *spill.Spool // nil: the disk had no room for it, so readers decompress
	deflated *spill.Spool
	damaged  atomic.Bool

	records    span // of the groups that the builder has made. They follow the blocks
	recordsCRC uint32
}

// isSound reports whether the next version may leave pieces in the volume.
func (v *volume) isSound() bool {
	return v.text != nil && !v.damaged.Load() && v.text.IsSound() && v.deflated.IsSound()
}

func (v *volume) sync() error {
	if v.text == nil {
		return v.deflated.Sync()
	}
	return errors.Join(v.text.Sync(), v.deflated.Sync())
}

// A Piece is a part of a text, and its blocks of DEFLATE. Those refer to nothing before them, end with a whole byte,
// and are not the last of a stream.
type Piece struct {
	key            Key
	volume         *volume
	text, deflated span
	crc            uint32 // of the text
	shift          uint32 // the factor for the CRC of what stands before it
	digest         Key    // of the blocks
	blocksCRC      uint32
	isTextWhole    func() bool // nil: this process has written it
}

// Key returns the key with which the piece was added.
func (p *Piece) Key() Key { return p.key }

// Size returns how many bytes its text has.
func (p *Piece) Size() int64 { return p.text.n }

// A span is a part of a spool.
type span struct{ off, n int64 }

// AppendText appends the text of the piece.
func (p *Piece) AppendText(dst []byte) ([]byte, error) {
	from, off := p.source()
	return appendFrom(dst, from, span{off, p.text.n})
}

// source returns where the text can be read.
func (p *Piece) source() (from io.ReaderAt, off int64) {
	if !p.hasText() {
		return inflater{p}, 0
	}
	return p.volume.text, p.text.off
}

// hasText reports whether the volume has the text. If not, readers decompress.
func (p *Piece) hasText() bool {
	return p.volume.text != nil && (p.isTextWhole == nil || p.isTextWhole())
}

var errDamaged = errors.New("a piece of the EPG is damaged")

// appendBlocks appends the blocks of the piece, and checks them.
func (p *Piece) appendBlocks(dst []byte) ([]byte, error) {
	return p.volume.appendChecked(dst, p.deflated, p.blocksCRC)
}

// appendChecked appends a part of the file with the blocks, which must have a checksum.
func (v *volume) appendChecked(dst []byte, s span, sum uint32) ([]byte, error) {
	all, err := appendFrom(dst, v.deflated, s)
	if err == nil && crc32.ChecksumIEEE(all[len(dst):]) != sum {
		err = errDamaged
	}
	if err != nil {
		v.damaged.Store(true)
	}
	return all, err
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
	blocks := io.NewSectionReader(i.piece.volume.deflated, i.piece.deflated.off, i.piece.deflated.n)
	text := flate.NewReader(io.MultiReader(blocks, strings.NewReader(gzipjoin.LastBlock)))
	if _, err := io.CopyN(io.Discard, text, off); err != nil {
		return 0, err
	}
	return io.ReadFull(text, p)
}
