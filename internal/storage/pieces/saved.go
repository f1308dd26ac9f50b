package pieces

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"weir/internal/base/crc"
	"weir/internal/storage/spill"
)

// A saved set is a directory with an index, and two files for each volume.
const (
	indexFile    = "index"
	textSuffix   = ".text"
	blocksSuffix = ".deflate"
)

type index[T any] struct {
	Volumes []savedVolume
	Pieces  []savedPiece
	About   T
}

type savedVolume struct {
	Name    string
	HasText bool
}

type savedPiece struct {
	Volume             int
	Key, Digest        Key
	Text, Blocks       [2]int64 // the offset and the length
	TextCRC, BlocksCRC uint32
}

// Save makes a set of [NewSavingBuilder] the one that [Load] returns, with what its owner knows about it. It writes only
// the index and the rest of the new volume. After an error the directory has no set.
func Save[T any](s *Set, about T) error {
	x, places := index[T]{About: about}, map[*volume]int{}
	for i, v := range s.volumes {
		if err := v.sync(); err != nil {
			return errors.Join(err, Forget(s.disk))
		}
		places[v] = i
		x.Volumes = append(x.Volumes, savedVolume{v.name, v.text != nil})
	}
	for _, p := range s.byKey {
		x.Pieces = append(x.Pieces, savedPiece{Volume: places[p.volume], Key: p.key, Digest: p.digest, TextCRC: p.crc, BlocksCRC: p.blocksCRC,
			Text: [2]int64{p.text.off, p.text.n}, Blocks: [2]int64{p.deflated.off, p.deflated.n}})
	}
	if err := s.disk.Save(indexFile, x); err != nil {
		return errors.Join(err, Forget(s.disk))
	}
	return removeVolumes(s.disk, s.volumes)
}

// Load returns the set that was last saved in a directory, or nil if there is none. It checks all blocks, and returns an
// error if any is damaged. The text of a piece is several times as long, and is checked at its first use.
func Load[T any](disk spill.Disk) (_ *Set, about T, _ error) {
	var x index[T]
	if err := disk.Load(indexFile, &x); errors.Is(err, fs.ErrNotExist) {
		return nil, about, nil
	} else if err != nil {
		return nil, about, err
	}
	s := &Set{disk: disk, byKey: make(map[Key]*Piece, len(x.Pieces))}
	for _, saved := range x.Volumes {
		v, err := openVolume(disk, saved)
		if err != nil {
			return nil, about, err
		}
		s.volumes = append(s.volumes, v)
	}
	slices.SortFunc(x.Pieces, func(a, b savedPiece) int { return int(a.Blocks[0] - b.Blocks[0]) }) // so that the disk reads ahead
	squares := crc.NewSquares()
	var blocks []byte
	for _, saved := range x.Pieces {
		p := &Piece{volume: s.volumes[saved.Volume], key: saved.Key, digest: saved.Digest, crc: saved.TextCRC, blocksCRC: saved.BlocksCRC,
			text: span{saved.Text[0], saved.Text[1]}, deflated: span{saved.Blocks[0], saved.Blocks[1]}}
		p.shift = squares.Power(8 * uint64(p.text.n))
		p.isTextWhole = sync.OnceValue(p.checkText)
		var err error
		if blocks, err = p.appendBlocks(blocks[:0]); err != nil {
			return nil, about, fmt.Errorf("read %s: %w", filepath.Join(disk.Dir, p.volume.deflated.Name), err)
		}
		s.byKey[p.key] = p
	}
	return s, x.About, nil
}

func openVolume(disk spill.Disk, saved savedVolume) (v *volume, err error) {
	v = &volume{name: saved.Name}
	if saved.HasText {
		v.text, _ = disk.Open(saved.Name + textSuffix) // without it readers decompress, and the next version has it again
	}
	v.deflated, err = disk.Open(saved.Name + blocksSuffix)
	return v, err
}

// checkText reports whether the volume has the text of a piece as it was written.
func (p *Piece) checkText() bool {
	text, err := appendFrom(nil, p.volume.text, p.text)
	return err == nil && crc32.ChecksumIEEE(text) == p.crc
}

// Forget removes the saved set of a directory. Its pieces can still be read.
func Forget(disk spill.Disk) error {
	err := os.Remove(filepath.Join(disk.Dir, indexFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return removeVolumes(disk, nil)
}

// removeVolumes removes the files of all volumes but some. Those that are open can still be read.
func removeVolumes(disk spill.Disk, kept []*volume) error {
	files, err := os.ReadDir(disk.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, f := range files {
		suffix := filepath.Ext(f.Name())
		isKept := slices.ContainsFunc(kept, func(v *volume) bool {
			return v.name == strings.TrimSuffix(f.Name(), suffix) && (suffix != textSuffix || v.text != nil)
		})
		if !isKept && (suffix == textSuffix || suffix == blocksSuffix) {
			err = errors.Join(err, os.Remove(filepath.Join(disk.Dir, f.Name())))
		}
	}
	return err
}
