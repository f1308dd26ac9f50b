package pieces

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"hash/crc32"
	"maps"
	"slices"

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

// A Builder makes a [Set]. Its pieces may be read once it has finished, or without an earlier set once the last is added.
type Builder struct {
	// Compressed and Reused count the bytes of text that the builder has compressed, and taken from the earlier set.
	Compressed, Reused int64

	set, earlier *Set
	volume       *volume              // to which it writes
	sound        map[*volume]bool     // those of the earlier set in which pieces may stay
	staying      map[*volume][]*Piece // the pieces of this set that do
	written      int64                // bytes of text in the volume
	failed       error                // a write to it
	squares      crc.Squares
	compressor   *flate.Writer // nil: none was needed yet
	text, blocks []byte        // their memory serves all pieces
}

// NewBuilder returns a Builder for the set that follows an earlier one, which may be nil. Its files have no names.
func NewBuilder(disk spill.Disk, earlier *Set) *Builder {
	b := &Builder{set: &Set{disk: disk, byKey: map[Key]*Piece{}}, earlier: cmp.Or(earlier, &Set{}), squares: crc.NewSquares(),
		volume: &volume{text: &spill.Spool{Disk: disk}, deflated: &spill.Spool{Disk: disk}},
		sound:  map[*volume]bool{}, staying: map[*volume][]*Piece{}}
	for _, v := range b.earlier.volumes {
		b.sound[v] = v.isSound()
	}
	return b
}

// NewSavingBuilder is [NewBuilder] for a set that may be saved. The directory is for the versions of one text, which are
// built one at a time.
func NewSavingBuilder(disk spill.Disk, earlier *Set) *Builder {
	b := NewBuilder(disk, earlier)
	_ = removeVolumes(disk, b.earlier.volumes) // those of a builder that has failed; Save tries again, and reports it
	v := b.volume
	v.name = rand.Text()
	v.text.Name, v.deflated.Name = v.name+textSuffix, v.name+blocksSuffix
	return b
}

// Add returns the piece of a key. It calls text only if neither this set nor the earlier one has that piece, or if the
// disk has lost it. It keeps no reference to the result.
func (b *Builder) Add(key Key, text func() ([]byte, error)) (*Piece, error) {
	if p := b.set.byKey[key]; p != nil {
		return p, nil
	}
	if old := b.earlier.byKey[key]; old != nil {
		p := new(*old)
		stays := b.sound[p.volume] && p.hasText()
		if stays || b.read(p) == nil {
			b.Reused += p.text.n
			b.set.byKey[key] = p
			if !stays {
				return p, b.store(p, b.text)
			}
			b.staying[p.volume] = append(b.staying[p.volume], p)
			return p, nil
		}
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
	p := &Piece{key: key, text: span{n: n}, crc: crc32.ChecksumIEEE(plain), shift: b.squares.Power(8 * uint64(n)),
		digest: KeyOf(b.blocks), blocksCRC: crc32.ChecksumIEEE(b.blocks)}
	b.set.byKey[key] = p
	return p, b.store(p, plain)
}

// Reuse adds pieces of the earlier set. It returns an error if the disk has lost one.
func (b *Builder) Reuse(keys []Key) ([]*Piece, error) {
	all := make([]*Piece, len(keys))
	for i, key := range keys {
		var err error
		if all[i], err = b.Add(key, func() ([]byte, error) { return nil, errDamaged }); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Finish returns the pieces that were added. First it moves them out of each volume that is more than half unused, and
// out of each that is not much larger than the new one. So a set takes at most twice its size, its volumes are as few as
// the logarithm of that, and what is written grows with what has changed.
func (b *Builder) Finish() (*Set, error) {
	if b.failed != nil {
		return nil, b.failed
	}
	used := map[*volume]int64{}
	for v, all := range b.staying {
		_, used[v] = Sum(all)
	}
	for _, v := range slices.SortedFunc(maps.Keys(used), func(a, b *volume) int { return cmp.Compare(used[a], used[b]) }) {
		if 2*used[v] >= v.text.Len() && used[v] > 2*b.written {
			b.set.volumes = append(b.set.volumes, v)
			continue
		}
		for _, p := range b.staying[v] {
			if err := b.read(p); err != nil {
				return nil, err
			}
			if err := b.store(p, b.text); err != nil {
				return nil, err
			}
		}
	}
	if b.volume.deflated.Len() > 0 {
		b.set.volumes = append(b.set.volumes, b.volume)
	}
	return b.set, nil
}

// read reads a piece of the earlier set into b.blocks and b.text.
func (b *Builder) read(p *Piece) (err error) {
	b.blocks, err = p.appendBlocks(b.blocks[:0])
	if err != nil || b.volume.text == nil {
		return err
	}
	b.text, err = p.AppendText(b.text[:0])
	if err != nil || crc32.ChecksumIEEE(b.text) != p.crc {
		p.volume.damaged.Store(true)
		return errors.Join(errDamaged, err)
	}
	return nil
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

// store writes b.blocks and their text to the new volume, and puts a piece there.
func (b *Builder) store(p *Piece, text []byte) error {
	v := b.volume
	p.volume, p.isTextWhole = v, nil
	p.deflated = span{v.deflated.Len(), int64(len(b.blocks))}
	b.written += p.text.n
	if b.failed == nil {
		_, b.failed = v.deflated.Write(b.blocks)
	}
	if v.text != nil {
		p.text.off = v.text.Len()
		_, err := v.text.Write(text)
		if err != nil || v.text.InMemory() > maxTextInMemory {
			v.text = nil
		}
	}
	return b.failed
}
