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

	"weir/internal/format/gzipjoin"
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
type Builder[T any] struct {
	// Compressed and Reused count the bytes of text that the builder has compressed, and taken from the earlier set.
	Compressed, Reused int64

	disk         spill.Disk
	earlier      *Set[T]
	kept         map[*Group[T]]bool
	known        map[Key]*Piece   // those of the earlier groups that are not kept; nil before the first Add
	volume       *volume          // to which it writes
	sound        map[*volume]bool // those of the earlier set in which pieces may stay
	failed       error            // a write to it
	compressor   *flate.Writer    // nil: none was needed yet
	text, blocks []byte           // their memory serves all pieces
}

// NewBuilder returns a Builder for the set that follows an earlier one, which may be nil. Its files have no names.
func NewBuilder[T any](disk spill.Disk, earlier *Set[T]) *Builder[T] {
	b := &Builder[T]{disk: disk, earlier: cmp.Or(earlier, &Set[T]{}),
		volume: &volume{text: &spill.Spool{Disk: disk}, deflated: &spill.Spool{Disk: disk}},
		sound:  map[*volume]bool{}, kept: map[*Group[T]]bool{}}
	for _, v := range b.earlier.volumes {
		b.sound[v] = v.isSound()
	}
	return b
}

// NewSavingBuilder is [NewBuilder] for a set that may be saved. The directory is for the versions of one text, which are
// built one at a time.
func NewSavingBuilder[T any](disk spill.Disk, earlier *Set[T]) *Builder[T] {
	b := NewBuilder(disk, earlier)
	_ = removeVolumes(disk, b.earlier.volumes) // those of a builder that has failed; Save tries again, and reports it
	v := b.volume
	v.name = rand.Text()
	v.text.Name, v.deflated.Name = v.name+textSuffix, v.name+blocksSuffix
	return b
}

// Keep says that the set will have a group of the earlier one. It comes before the first [Builder.Add], which then has no
// need to look at those pieces.
func (b *Builder[T]) Keep(g *Group[T]) {
	b.kept[g] = true
	b.Reused += g.size
}

// earlierPiece returns the piece of a key among the groups that are not kept, or nil.
func (b *Builder[T]) earlierPiece(key Key) *Piece {
	if b.known != nil {
		return b.known[key]
	}
	b.known = map[Key]*Piece{}
	for _, g := range b.earlier.Groups {
		if b.kept[g] {
			continue
		}
		for _, p := range g.Pieces {
			b.known[p.key] = p
		}
	}
	return b.known[key]
}

// Add returns the piece of a key. It calls text only if no earlier group that is not kept has that piece, or if the
// disk has lost it. It keeps no reference to the result.
func (b *Builder[T]) Add(key Key, text func() ([]byte, error)) (*Piece, error) {
	switch old := b.earlierPiece(key); {
	case old == nil:
	case b.sound[old.volume] && old.hasText():
		b.Reused += old.text.n
		return old, nil
	case b.read(old) == nil:
		b.Reused += old.text.n
		return b.store(*old, b.text)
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
	p := Piece{key: key, text: span{n: n}, crc: crc32.ChecksumIEEE(plain), shift: gzipjoin.IEEE.Shift(n),
		digest: KeyOf(b.blocks), blocksCRC: crc32.ChecksumIEEE(b.blocks)}
	return b.store(p, plain)
}

// AddText is [Builder.Add] for a text that is at hand.
func (b *Builder[T]) AddText(text []byte) (*Piece, error) {
	return b.Add(KeyOf(text), func() ([]byte, error) { return text, nil })
}

// Reuse adds pieces of the earlier set. It returns an error if the disk has lost one.
func (b *Builder[T]) Reuse(keys []Key) ([]*Piece, error) {
	all := make([]*Piece, len(keys))
	for i, key := range keys {
		var err error
		if all[i], err = b.Add(key, func() ([]byte, error) { return nil, errDamaged }); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Finish returns the set of some groups: kept ones, and new ones of the pieces that were added. The set has copies of
// those that are new or that have to move.
func (b *Builder[T]) Finish(groups []*Group[T]) (*Set[T], error) {
	s := &Set[T]{Groups: slices.Clone(groups), disk: b.disk, volumes: b.stayingVolumes(groups)}
	var made []*Group[T]
	for i, g := range groups {
		stays := g.home != nil
		for v := range g.used {
			stays = stays && slices.Contains(s.volumes, v)
		}
		if stays {
			continue
		}
		moved, err := b.settle(g, s.volumes, len(made))
		if err != nil {
			return nil, err
		}
		s.Groups[i], made = moved, append(made, moved)
	}
	if len(made) > 0 {
		s.volumes = append(s.volumes, b.volume)
	}
	if b.volume.name != "" && b.failed == nil {
		b.failed = writeRecords(b.volume, made)
	}
	if b.failed != nil {
		return nil, b.failed
	}
	return s, nil
}

// stayingVolumes returns the earlier volumes in which the pieces of some groups stay. They leave each that is more than half
// unused, and each that is not much larger than the new one. So a set takes at most twice its size, its volumes are as
// few as the logarithm of that, and what is written grows with what has changed.
func (b *Builder[T]) stayingVolumes(groups []*Group[T]) (staying []*volume) {
	used := map[*volume]int64{}
	for _, g := range groups {
		for v, n := range g.used {
			used[v] += n
		}
		if g.home == nil {
			used[b.volume] += g.recordSize()
			countText(used, g.Pieces)
		}
	}
	written := used[b.volume]
	delete(used, b.volume)
	for _, v := range slices.SortedFunc(maps.Keys(used), func(a, b *volume) int { return cmp.Compare(used[a], used[b]) }) {
		if b.sound[v] && 2*used[v] >= v.text.Len() && used[v] > 2*written {
			staying = append(staying, v)
		} else {
			written += used[v]
		}
	}
	return staying
}

func countText(used map[*volume]int64, all []*Piece) {
	for _, p := range all {
		used[p.volume] += p.text.n
	}
}

// settle returns a copy of a group whose record has a place in the new volume. Its pieces go there too unless theirs stays.
func (b *Builder[T]) settle(g *Group[T], staying []*volume, place int) (_ *Group[T], err error) {
	all := slices.Clone(g.Pieces)
	for i, p := range all {
		if p.volume == b.volume || slices.Contains(staying, p.volume) {
			continue
		}
		if err := b.read(p); err != nil {
			return nil, err
		}
		if all[i], err = b.store(*p, b.text); err != nil {
			return nil, err
		}
	}
	return newGroup(all, g.About, b.volume, place), nil
}

func newGroup[T any](all []*Piece, about T, home *volume, place int) *Group[T] {
	g := &Group[T]{Pieces: all, About: about, home: home, place: place}
	for _, p := range all {
		g.size += p.text.n
	}
	g.used = map[*volume]int64{home: g.recordSize()}
	countText(g.used, all)
	return g
}

// read reads a piece of the earlier set into b.blocks and b.text.
func (b *Builder[T]) read(p *Piece) (err error) {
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
func (b *Builder[T]) deflate(text []byte) (err error) {
	if len(text) < minDeflated {
		b.blocks = gzipjoin.AppendStored(b.blocks[:0], text, false)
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

// store writes b.blocks and their text to the new volume, and returns a piece as it lies there.
func (b *Builder[T]) store(p Piece, text []byte) (*Piece, error) {
	v := b.volume
	p.volume, p.isTextWhole = v, nil
	p.deflated = span{v.deflated.Len(), int64(len(b.blocks))}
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
	return &p, b.failed
}
