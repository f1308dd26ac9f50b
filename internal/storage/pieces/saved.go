package pieces

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"weir/internal/format/gzipjoin"
	"weir/internal/storage/spill"
)

// A saved set is a directory with an index, and two files for each volume. The index only says where the records of the
// groups are, so that a version writes those of its new groups alone.
const (
	indexFile    = "index"
	textSuffix   = ".text"
	blocksSuffix = ".deflate"
)

type index[A any] struct {
	Volumes []savedVolume
	Places  []savedPlace // of the groups' records
	About   A
}

type savedVolume struct {
	Name       string
	HasText    bool
	Records    [2]int64 // the offset and the length
	RecordsCRC uint32
}

type savedPlace struct {
	Volume string
	Place  int
}

type record[T any] struct {
	Pieces []savedPiece
	About  T
}

type savedPiece struct {
	Volume             string
	Key, Digest        []byte   // gob is many times slower with arrays
	Text, Blocks       [2]int64 // the offset and the length
	TextCRC, BlocksCRC uint32
}

// writeRecords ends a volume with what describes some groups.
func writeRecords[T any](v *volume, groups []*Group[T]) error {
	records := make([]record[T], len(groups))
	for i, g := range groups {
		records[i] = record[T]{make([]savedPiece, len(g.Pieces)), g.About}
		for j, p := range g.Pieces {
			records[i].Pieces[j] = savedPiece{Volume: p.volume.name, Key: p.key[:], Digest: p.digest[:], TextCRC: p.crc, BlocksCRC: p.blocksCRC,
				Text: [2]int64{p.text.off, p.text.n}, Blocks: [2]int64{p.deflated.off, p.deflated.n}}
		}
	}
	var text bytes.Buffer
	if err := gob.NewEncoder(&text).Encode(records); err != nil {
		return fmt.Errorf("encode the records of the EPG: %w", err)
	}
	v.records, v.recordsCRC = span{v.deflated.Len(), int64(text.Len())}, crc32.ChecksumIEEE(text.Bytes())
	_, err := v.deflated.Write(text.Bytes())
	return err
}

func readRecords[T any](v *volume) (records []record[T], _ error) {
	text, err := v.appendChecked(nil, v.records, v.recordsCRC)
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(text)).Decode(&records)
	}
	return records, err
}

// Save makes a set of [NewSavingBuilder] the one that [Load] returns, with what its owner knows about it. It writes only
// the index and the rest of the new volume. After an error the directory has no set.
func Save[T, A any](s *Set[T], about A) error {
	x := index[A]{About: about}
	for _, v := range s.volumes {
		if err := v.sync(); err != nil {
			return errors.Join(err, forget(s.disk, nil))
		}
		x.Volumes = append(x.Volumes, savedVolume{v.name, v.text != nil, [2]int64{v.records.off, v.records.n}, v.recordsCRC})
	}
	for _, g := range s.Groups {
		x.Places = append(x.Places, savedPlace{g.home.name, g.place})
	}
	if err := s.disk.Save(indexFile, x); err != nil {
		return errors.Join(err, forget(s.disk, nil))
	}
	return removeVolumes(s.disk, s.volumes)
}

// Load returns the set that was last saved in a directory, or nil if there is none. It checks all blocks, and returns an
// error if any is damaged. The text of a piece is several times as long, and is checked at its first use.
func Load[T, A any](disk spill.Disk) (_ *Set[T], about A, _ error) {
	var x index[A]
	if err := disk.Load(indexFile, &x); errors.Is(err, fs.ErrNotExist) {
		return nil, about, nil
	} else if err != nil {
		return nil, about, err
	}
	s, volumes, records := &Set[T]{disk: disk}, map[string]*volume{}, map[string][]record[T]{}
	for _, saved := range x.Volumes {
		v, err := openVolume(disk, saved)
		if err == nil {
			records[v.name], err = readRecords[T](v)
		}
		if err != nil {
			return nil, about, fmt.Errorf("read %s: %w", filepath.Join(disk.Dir, saved.Name+blocksSuffix), err)
		}
		s.volumes, volumes[v.name] = append(s.volumes, v), v
	}
	var all []*Piece
	for _, at := range x.Places {
		r, first := records[at.Volume][at.Place], len(all)
		for _, saved := range r.Pieces {
			p := &Piece{volume: volumes[saved.Volume], key: Key(saved.Key), digest: Key(saved.Digest), crc: saved.TextCRC, blocksCRC: saved.BlocksCRC,
				text: span{saved.Text[0], saved.Text[1]}, deflated: span{saved.Blocks[0], saved.Blocks[1]}}
			p.shift = gzipjoin.IEEE.Shift(p.text.n)
			p.isTextWhole = sync.OnceValue(p.checkText)
			all = append(all, p)
		}
		s.Groups = append(s.Groups, newGroup(slices.Clone(all[first:]), r.About, volumes[at.Volume], at.Place))
	}
	if err := checkBlocks(disk, all); err != nil {
		return nil, about, err
	}
	return s, x.About, nil
}

// checkBlocks returns an error if those of a piece are damaged. It sorts the pieces, so that the disk reads ahead.
func checkBlocks(disk spill.Disk, all []*Piece) (err error) {
	slices.SortFunc(all, func(a, b *Piece) int { return cmp.Compare(a.deflated.off, b.deflated.off) })
	var blocks []byte
	for _, p := range all {
		if blocks, err = p.appendBlocks(blocks[:0]); err != nil {
			return fmt.Errorf("read %s: %w", filepath.Join(disk.Dir, p.volume.deflated.Name), err)
		}
	}
	return nil
}

func openVolume(disk spill.Disk, saved savedVolume) (v *volume, err error) {
	v = &volume{name: saved.Name, records: span{saved.Records[0], saved.Records[1]}, recordsCRC: saved.RecordsCRC}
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

// Forget is [Save] for a set that is not worth saving: afterwards its directory has none.
func Forget[T any](s *Set[T]) error { return forget(s.disk, s.volumes) }

// forget removes the index, and the files of all volumes but some.
func forget(disk spill.Disk, kept []*volume) error {
	err := os.Remove(filepath.Join(disk.Dir, indexFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return removeVolumes(disk, kept)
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
