package browse

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"slices"
	"time"

	"weir/edge/internal/apps"
)

// The guide is saved after each whole reading of the EPG. The changes since then are in a small file of their own.
const (
	guideFile   = "grid"
	changesFile = "grid-changes"
)

// A savedGuide is a guide in flat lists, which are read several times as fast as structs. It has all channels, so it says
// nothing about rights.
type savedGuide struct {
	Version       apps.GuideVersion
	Channels      map[string][]uint32 // three numbers for each slot
	Contents      []uint32            // six for each content
	Shown, Folded string
	Ends          []uint32 // two for each text
}

type savedChanges struct {
	Base    string // the tag of the saved guide that they belong to
	Changes apps.GuideChanges
}

// saveGuide keeps a guide over a restart.
func (s *Server) saveGuide(g *guide) {
	var err error
	switch disk := s.opts.Source.GuideDisk(); {
	case disk.Dir == "":
	case g.changed != nil:
		err = disk.Save(changesFile, savedChanges{g.base, apps.GuideChanges{Version: g.version, Programmes: g.changed}})
	default:
		err = disk.Save(guideFile, flatten(g))
		if err == nil { // the EPG may have returned to the base of earlier changes
			err = disk.Save(changesFile, savedChanges{})
		}
	}
	if err != nil {
		s.opts.Log.Warn("the EPG of the viewers' app is not saved: after a restart viewers may wait for it", "error", err)
	}
}

// ReadSaved reads the saved guide.
func (s *Server) ReadSaved() { s.guide.restored.Do(s.guide.begin) }

// restoreGuide returns the saved guide, if it has a programme that is still to end.
func (s *Server) restoreGuide() (g guide, ok bool) {
	disk := s.opts.Source.GuideDisk()
	if disk.Dir == "" {
		return g, false
	}
	var whole savedGuide
	var since savedChanges
	err := disk.Load(guideFile, &whole)
	if err == nil {
		err = disk.Load(changesFile, &since)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			s.opts.Log.Warn("the saved EPG of the viewers' app is of no use, and is made anew", "error", err)
		}
		return g, false
	}
	g = whole.guide()
	if since.Base == g.base && since.Base != "" {
		g = g.with(&since.Changes)
	}
	for _, slots := range g.channels {
		if len(slots) > 0 && int64(slots[len(slots)-1].end) > time.Now().Unix() {
			return g, true
		}
	}
	return guide{}, false
}

func flatten(g *guide) *savedGuide {
	f := &savedGuide{Version: g.version, Channels: make(map[string][]uint32, len(g.channels)), Shown: g.texts.shown, Folded: g.texts.folded,
		Contents: make([]uint32, 0, 6*len(g.contents)), Ends: make([]uint32, 0, 2*len(g.texts.ends))}
	for id, slots := range g.channels {
		numbers := make([]uint32, 0, 3*len(slots))
		for _, s := range slots {
			numbers = append(numbers, s.start, s.end, s.content)
		}
		f.Channels[id] = numbers
	}
	for _, c := range g.contents {
		f.Contents = append(f.Contents, uint32(c.title), uint32(c.subtitle), uint32(c.categories), uint32(c.age),
			binary.LittleEndian.Uint32(c.image[:4]), binary.LittleEndian.Uint32(c.image[4:]))
	}
	for _, end := range g.texts.ends {
		f.Ends = append(f.Ends, end.shown, end.folded)
	}
	return f
}

func (f *savedGuide) guide() guide {
	g := guide{version: f.Version, base: f.Version.Tag, channels: make(map[string][]slot, len(f.Channels)),
		contents: make([]content, 0, len(f.Contents)/6), texts: texts{f.Shown, f.Folded, make([]textEnd, 0, len(f.Ends)/2)}}
	for id, numbers := range f.Channels {
		slots := make([]slot, 0, len(numbers)/3)
		for n := range slices.Chunk(numbers, 3) {
			slots = append(slots, slot{n[0], n[1], n[2]})
		}
		g.channels[id] = slots
		g.programmes += len(slots)
	}
	for n := range slices.Chunk(f.Contents, 6) {
		c := content{title: textID(n[0]), subtitle: textID(n[1]), categories: textID(n[2]), age: uint8(n[3])}
		binary.LittleEndian.PutUint32(c.image[:4], n[4])
		binary.LittleEndian.PutUint32(c.image[4:], n[5])
		g.contents = append(g.contents, c)
	}
	for n := range slices.Chunk(f.Ends, 2) {
		g.texts.ends = append(g.texts.ends, textEnd{n[0], n[1]})
	}
	return g
}
