package config

import (
	"fmt"
	"slices"

	"weir/node/system/machine"
)

// A Derived is the value of a key that the operator did not give, and whose default follows the machine.
type Derived struct {
	Key   string
	Value Size
	From  string // what it follows, as in "8GiB of memory (machine)"
	Part  int64  // it grows by one in so many bytes of that
}

// A host is what defaults follow. A size of 0 is not known, and leaves the defaults of a config made in code.
type host struct {
	memory Size
	from   string // who limits the memory
	disk   func(dir string) int64
}

func thisHost() host {
	memory, from := machine.MemoryGiven()
	return host{memory: Size(memory), from: from, disk: machine.DiskSize}
}

// The parts of the memory that media take by default, each as one in so many bytes. They are small enough for an
// origin and an edge on one machine to leave a third to connections, FFmpeg and the page cache.
const (
	NodePart       = 3 // store.memory of weir origin, and cache.memory of weir edge
	serveStorePart = 4
	serveCachePart = 6 // a miss costs little here, but each viewer of a file holds a slice
	playlistsPart  = 128
)

// The parts of the disk, likewise.
const (
	dvrPart     = 2
	freePart    = 10
	historyPart = 10
)

// sizeStep is what large derived sizes are multiples of, and the least that their keys allow.
const sizeStep = 16 * MiB

// partOf rounds down by at most a sixteenth.
func partOf(whole Size, part int64) Size {
	size := whole / Size(part)
	if size < 16*sizeStep {
		return max(size/MiB*MiB, sizeStep)
	}
	return size / sizeStep * sizeStep
}

// derive sets a key, unless the operator gave it.
func (s *source) derive(value *Size, d Derived) {
	if s.given(d.Key) {
		return
	}
	*value = d.Value
	s.derived = append(s.derived, d)
}

// deriveMemory gives a key its part of the memory, within bounds of which least wins.
func (h host) deriveMemory(s *source, key string, value *Size, part int64, least, most Size) {
	if h.memory == 0 {
		return
	}
	s.derive(value, Derived{
		Key:   key,
		Value: max(min(partOf(h.memory, part), most), least),
		From:  fmt.Sprintf("%s of memory (%s)", h.memory/MiB*MiB, h.from),
		Part:  part,
	})
}

// deriveDisk gives a key its part of a disk, within bounds.
func (s *source) deriveDisk(key string, value *Size, part int64, least, most Size) {
	s.derive(value, Derived{
		Key:   key,
		Value: max(min(partOf(s.disk, part), most), least),
		From:  fmt.Sprintf("a disk of %s", s.disk/MiB*MiB),
		Part:  part,
	})
}

// fitOrigin derives the defaults of an origin. store.memory is at least what the keys that divide it were given, so
// that a config is not wrong on a smaller machine.
func (h host) fitOrigin(c *Origin, part int64, most Size) {
	s := c.source
	least := c.Channels.Defaults.Memory
	for _, ch := range c.Channels.notable() {
		least = max(least, ch.Memory)
	}
	for _, p := range c.Ingest.Publishers {
		least = max(least, p.MaxUpload)
	}
	if s.given("ingest.max_upload") {
		least = max(least, c.Ingest.MaxUpload)
	}
	h.deriveMemory(s, "store.memory", &c.Store.Memory, part, least, most)
	if c.Store.Dir == "" || s.encoder {
		return
	}
	s.disk = Size(h.disk(c.Store.Dir))
	if s.disk > 0 {
		s.deriveDisk("store.keep_free", &c.Store.KeepFree, freePart, 0, c.Store.KeepFree)
	}
}

// fitEdge is fitOrigin for an edge.
func (h host) fitEdge(c *Edge, s *source, part int64, most Size) {
	least := (c.Cache.Young + 2) / 3 * 4 // young may be three quarters of the cache, and an object one quarter
	least = max(least, 4*c.Cache.Slice)
	if s.given("cache.max_object") {
		least = max(least, 4*c.Cache.MaxObject)
	}
	h.deriveMemory(s, "cache.memory", &c.Cache.Memory, part, least, most)
	h.deriveMemory(s, "playlists.memory", &c.Playlists.Memory, playlistsPart, c.Playlists.Memory, GiB)
	c.derived = s.derived
}

// fitServe derives the defaults of weir serve, whose edge has the source e.
func (h host) fitServe(c *Serve, e *source) {
	o := c.Origin.source
	store, cache := &c.Origin.Store, &c.Edge.Cache
	h.fitOrigin(&c.Origin, serveStorePart, h.leftBy(e, "cache.memory", cache.Memory, store.Memory))
	h.fitEdge(&c.Edge, e, serveCachePart, h.leftBy(o, "store.memory", store.Memory, cache.Memory))
	o.cache = cache.Memory
	if o.disk > 0 && c.Edge.Viewers.Dir == "" { // the history shares that disk with the DVR
		e.disk = o.disk
		e.deriveDisk("viewers.history_max", &c.Edge.Viewers.HistoryMax, historyPart, 64*MiB, c.Edge.Viewers.HistoryMax)
		c.Edge.derived = e.derived
	}

	line, hasDVR := o.lines[defaultsKey+".dvr"]
	if hasDVR && line != settingsLayer || o.entriesGiveDVR() || o.given("store.max") {
		return
	}
	// The disk's size counts and its free room does not, or each restart would shrink the DVR.
	store.Max = assuredDVR
	if o.disk > 0 {
		o.deriveDisk("store.max", &store.Max, dvrPart, min(assuredDVR, max(o.disk/MiB*MiB, 64*MiB)), 1024*TiB)
	}
}

// leftBy returns how much one memory of weir serve may take beside the other, whose key may have been given: the rest
// of seven tenths of all memory, but at least usual.
func (h host) leftBy(s *source, key string, other, usual Size) Size {
	if !s.given(key) {
		return maxMemory
	}
	return max((h.memory/10*7-other)/sizeStep*sizeStep, usual)
}

// maxMemory is the most that the keys for memory allow.
const maxMemory = 16 * TiB

// assuredDVR is the room that the DVR of weir serve has by default on any disk that can hold it.
const assuredDVR = 10 * GiB

// DVRHeadroom returns how much of the disk the DVR leaves free for videos once it has more than assured bytes. Both
// are 0 unless store.max follows the disk.
func (c *Origin) DVRHeadroom() (headroom, assured Size) {
	if !c.HasDefaultMax() || c.source.disk == 0 {
		return 0, 0
	}
	return c.Store.KeepFree + c.source.disk/freePart, assuredDVR
}

// MediaMemory returns how much memory media may take in the origin's process, which FFmpeg cannot count on.
func (c *Origin) MediaMemory() Size {
	if c.source == nil {
		return c.Store.Memory
	}
	return c.Store.Memory + c.source.cache
}

// Derived returns the defaults that follow the machine.
func (c *Origin) Derived() []Derived {
	if c.source == nil {
		return nil
	}
	return c.source.derived
}

// Derived returns the defaults that follow the machine.
func (c *Edge) Derived() []Derived { return c.derived }

// Derived returns the defaults that follow the machine.
func (c *Serve) Derived() []Derived {
	return append(derivedBelow("origin", c.Origin.Derived()), derivedBelow("edge", c.Edge.Derived())...)
}

func derivedBelow(section string, all []Derived) []Derived {
	all = slices.Clone(all)
	for i := range all {
		all[i].Key = join(section, all[i].Key)
	}
	return all
}

// A fitted config has defaults that follow the machine.
type fitted interface{ Derived() []Derived }

func isDerived(c fitted, key string) bool {
	return slices.ContainsFunc(c.Derived(), func(d Derived) bool { return d.Key == key })
}
