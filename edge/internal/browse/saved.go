package browse

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"
	"unsafe"

	"weir/edge/internal/apps"
	"weir/internal/base/cowmap"
	"weir/internal/storage/disk"
	"weir/internal/storage/spill"
)

// The guide is saved after each whole reading of the EPG. The changes since then are in a small file of their own.
const (
	guideFile   = "grid"
	changesFile = "grid-changes"
	// arraysFile has the guide's arrays as they are in memory, since viewers would wait for their decoding after each
	// start. It takes another name when the layout of a slot, a content or a textEnd changes.
	arraysFile = "grid-arrays"
)

// A savedGuide describes the arrays of a guide. It has all channels, so it says nothing about rights.
type savedGuide struct {
	Version                 apps.GuideVersion
	Slots                   map[string]int // by guide ID
	Distinct, Texts         int            // the number of contents, and of the ends of texts
	ShownBytes, FoldedBytes int
	CRC                     uint32
}

type savedChanges struct {
	Base    string            // the tag of the saved guide that they belong to
	Changes apps.GuideChanges // without the runs of the sections that it has too
}

// saveGuide keeps the guide that follows last over a restart.
func (s *Server) saveGuide(g, last *guide) {
	var err error
	switch disk := s.opts.Source.GuideDisk(); {
	case disk.Dir == "":
	case g.isWhole:
		err = saveWhole(disk, g)
		if err == nil { // the EPG may have returned to the base of earlier changes
			err = disk.Save(changesFile, savedChanges{})
		}
	case g.changed != last.changed: // else the saved one has the same programmes
		err = disk.Save(changesFile, g.changesToSave())
	}
	if err != nil {
		s.opts.Log.Warn("the EPG of the viewers' app is not saved: after a restart viewers may wait for it", "error", err)
	}
}

func (g *guide) changesToSave() savedChanges {
	version, known := g.version, g.base.RunsBySection()
	version.Sections = slices.Clone(version.Sections)
	for i, s := range version.Sections {
		if known[s.Sum] != nil {
			version.Sections[i].Runs = nil
		}
	}
	return savedChanges{g.base.Tag, apps.GuideChanges{Version: version, Programmes: maps.Collect(g.changed.All())}}
}

// withSaved returns the guide that the result of changesToSave makes of its base.
func (g *guide) withSaved(c *apps.GuideChanges) guide {
	known := g.base.RunsBySection()
	for i, s := range c.Version.Sections {
		if s.Runs == nil {
			c.Version.Sections[i].Runs = known[s.Sum]
		}
	}
	return g.with(c)
}

// ReadSaved reads the saved guide.
func (s *Server) ReadSaved() { s.guide.restored.Do(s.guide.begin) }

// restoreGuide returns the saved guide, if it has a programme that is still to end.
func (s *Server) restoreGuide() (g guide, ok bool) {
	disk := s.opts.Source.GuideDisk()
	if disk.Dir == "" {
		return g, false
	}
	var since savedChanges
	g, err := loadWhole(disk)
	if err == nil {
		err = disk.Load(changesFile, &since)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			s.opts.Log.Warn("the saved EPG of the viewers' app is of no use, and is made anew", "error", err)
		}
		return guide{}, false
	}
	if since.Base == g.base.Tag && since.Base != "" {
		g = g.withSaved(&since.Changes)
	}
	for _, slots := range g.channels.All() {
		if len(slots) > 0 && int64(slots[len(slots)-1].end) > time.Now().Unix() {
			return g, true
		}
	}
	return guide{}, false
}

// saveWhole writes the arrays of a guide, and then what describes them. After a crash between those the checksum differs.
func saveWhole(to spill.Disk, g *guide) error {
	saved := savedGuide{Version: g.version, Slots: map[string]int{}, Distinct: len(g.contents), Texts: len(g.texts.ends),
		ShownBytes: len(g.texts.shown), FoldedBytes: len(g.texts.folded)}
	for id, slots := range g.channels.All() {
		saved.Slots[id] = len(slots)
	}
	arrays, size := g.arrays(), 0
	for _, array := range arrays {
		saved.CRC = crc32.Update(saved.CRC, crc32.IEEETable, array)
		size += len(array)
	}
	if err := to.Room(size); err != nil {
		return err
	}
	err := disk.ReplaceBy(disk.Private(), filepath.Join(to.Dir, arraysFile), func(w io.Writer) error {
		for _, array := range arrays {
			if _, err := w.Write(array); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return to.Save(guideFile, saved)
}

// loadWhole reads what saveWhole has written.
func loadWhole(from spill.Disk) (guide, error) {
	var saved savedGuide
	if err := from.Load(guideFile, &saved); err != nil {
		return guide{}, err
	}
	f, err := os.Open(filepath.Join(from.Dir, arraysFile))
	if err != nil {
		return guide{}, err
	}
	defer f.Close()
	g := guide{version: saved.Version, base: saved.Version, contents: newArray[content](saved.Distinct),
		texts: texts{newArray[byte](saved.ShownBytes), newArray[byte](saved.FoldedBytes), newArray[textEnd](saved.Texts)}}
	channels := make(map[string][]slot, len(saved.Slots))
	for id, n := range saved.Slots {
		channels[id] = make([]slot, n)
		g.programmes += n
	}
	g.channels = cowmap.Of(channels)
	var sum uint32
	for _, array := range g.arrays() {
		if _, err := io.ReadFull(f, array); err != nil {
			return guide{}, fmt.Errorf("read %s: %w", f.Name(), err)
		}
		sum = crc32.Update(sum, crc32.IEEETable, array)
	}
	if sum != saved.CRC {
		return guide{}, fmt.Errorf("%s is damaged", f.Name())
	}
	return g, nil
}

// arrays returns the memory of a guide's arrays and texts, with its channels in the order of their IDs.
func (g *guide) arrays() [][]byte {
	all := [][]byte{memoryOf(g.contents), memoryOf(g.texts.ends), g.texts.shown, g.texts.folded}
	for _, id := range slices.Sorted(slices.Values(g.channels.Keys())) {
		all = append(all, memoryOf(g.channels.Get(id)))
	}
	return all
}

// memoryOf returns the bytes of an array. These types have no pointers.
func memoryOf[T slot | content | textEnd](array []T) []byte {
	var item T
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(array))), len(array)*int(unsafe.Sizeof(item)))
}

// textOf returns a text in the memory of b, which must not change any more.
func textOf(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
