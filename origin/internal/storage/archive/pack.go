package archive

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

const (
	version    = 1
	hashLength = 16       // hexadecimal digits of an index's SHA-256
	maxIndex   = 64 << 20 // bytes
	maxSegment = 4 << 30  // bytes
)

var errChecksum = errors.New("it does not match its checksum")

// An index begins a pack, as JSON. The media follow in its order. Fields may be added.
type index struct {
	Version      int               `json:"version"`
	Multivariant string            `json:"multivariant,omitempty"` // the playlist
	Inits        map[string][]byte `json:"inits,omitempty"`
	Renditions   []indexRendition  `json:"renditions"`
}

type indexRendition struct {
	Name        string         `json:"name"`
	Target      int            `json:"target"` // seconds
	Independent bool           `json:"independent,omitempty"`
	Segments    []indexSegment `json:"segments"` // by number
}

type indexSegment struct {
	Number   uint64                `json:"n"`
	Timeline uint64                `json:"t"`
	Epoch    string                `json:"e"`
	Ext      string                `json:"x"`
	Date     int64                 `json:"d"` // Unix nanoseconds
	Slew     time.Duration         `json:"w,omitempty"`
	Duration time.Duration         `json:"l"`
	Init     string                `json:"i,omitempty"`
	Tags     *playlist.SegmentTags `json:"r,omitempty"`
	Gap      bool                  `json:"g,omitempty"`
	Size     int64                 `json:"s,omitempty"`
	Sum      uint32                `json:"c,omitempty"` // CRC-32C
}

// newIndex returns an index of a channel, without renditions.
func newIndex(c *live.Channel) *index {
	x := &index{Version: version, Inits: map[string][]byte{}}
	if m := c.Recorded(); m != nil {
		x.Multivariant = string(m.Append(nil))
	}
	return x
}

func newIndexRendition(r *live.Rendition) indexRendition {
	latest := r.Live.Latest()
	return indexRendition{Name: r.Name, Target: latest.Target, Independent: latest.Independent}
}

// segment returns a segment as the index lists it, and adds its init segment.
func (x *index) segment(s *dvr.Stored, gap bool) indexSegment {
	is := indexSegment{Number: s.Number, Timeline: s.Timeline, Epoch: s.Epoch, Ext: s.Ext, Date: s.Date.UnixNano(), Slew: s.Slew, Duration: s.Duration, Tags: s.Tags, Gap: gap}
	if s.Init != nil && s.Init.Raw != nil {
		is.Init, x.Inits[s.Init.Name] = s.Init.Name, s.Init.Raw
	}
	if !gap {
		is.Size, is.Sum = s.Body.Size, s.Body.Sum
	}
	return is
}

// lacksInit reports whether a segment's init segment was too large to be kept.
func lacksInit(s *dvr.Stored) bool { return s.Init != nil && s.Init.Raw == nil }

// encode returns the index as it is stored, and the name of its pack. Origins that pack the same segments
// get the same name.
func (x *index) encode() ([]byte, packID, error) {
	text, err := json.Marshal(x)
	id := packID{start: math.MaxInt64, indexBytes: int64(len(text)), hash: hashOf(text)}
	for _, r := range x.Renditions {
		for i := range r.Segments {
			s := &r.Segments[i]
			id.start, id.end = min(id.start, s.Date/1e6), max(id.end, (s.Date+int64(s.Duration))/1e6+1)
		}
	}
	return text, id, err
}

func hashOf(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:hashLength/2])
}

// references returns the keys that lead to the pack from the names of its segments and init segments.
func (x *index) references(channel string, id packID) (keys []string) {
	for _, r := range x.Renditions {
		folder, first := "", uint64(0)
		for i := range r.Segments {
			s := &r.Segments[i]
			if at := numberPrefix(channel, r.Name, s.Epoch, s.Number); at != folder {
				folder, first, keys = at, s.Number, append(keys, "")
			}
			keys[len(keys)-1] = fmt.Sprintf("%s%d-%d-%v", folder, first, s.Number, id)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(x.Inits)) {
		keys = append(keys, initPrefix(channel, name)+id.String())
	}
	return keys
}

// parseIndex reads the index of a pack, and checks it.
func parseIndex(id packID, text []byte) (*index, error) {
	if hashOf(text) != id.hash {
		return nil, errChecksum
	}
	var x index
	if err := json.Unmarshal(text, &x); err != nil {
		return nil, err
	}
	if err := x.check(); err != nil {
		return nil, err
	}
	return &x, nil
}

// check returns an error unless playlists can list all that the index has.
func (x *index) check() error {
	if x.Version != version {
		return fmt.Errorf("it is of version %d, and this release reads %d", x.Version, version)
	}
	if len(x.Renditions) == 0 {
		return errors.New("it has no rendition")
	}
	for name := range x.Inits {
		if !strings.HasPrefix(name, media.InitPrefix) || !plain(name) {
			return fmt.Errorf("an init segment is named %s", response.Quote(name))
		}
	}
	for _, r := range x.Renditions {
		if !plain(r.Name) || r.Target <= 0 || r.Target > 3600 || len(r.Segments) == 0 {
			return fmt.Errorf("rendition %s has %d segments and the target duration %d", response.Quote(r.Name), len(r.Segments), r.Target)
		}
		for i := range r.Segments {
			s := &r.Segments[i]
			if !plain(s.Epoch+s.Ext) || s.Epoch == "" || strings.Contains(s.Epoch, "-") || s.Init != "" && x.Inits[s.Init] == nil ||
				s.Duration < 0 || s.Duration > time.Hour || s.Size < 0 || s.Size > maxSegment || i > 0 && s.Number <= r.Segments[i-1].Number {
				return fmt.Errorf("segment %d of %s is invalid", s.Number, r.Name)
			}
		}
	}
	return nil
}

// plain reports whether s can be an element of a URI's path and of a key.
func plain(s string) bool { return paths.ValidRendition(s) }

// A pack is an index as readers use it. Only the marks of damage change.
type pack struct {
	id           packID
	key          string
	multivariant string
	inits        map[string]*media.Init
	renditions   map[string]*packRendition
}

type packRendition struct {
	target      int
	independent bool
	entries     []entry // by number
}

// An entry is a segment in a pack.
type entry struct {
	media.Segment
	key     string      // of the pack
	at      seglog.Ref  // where its media are in the pack
	disk    *diskFolder // has its media in place of the pack; nil: it is in the bucket
	damaged atomic.Bool
}

// entryCost is about how many bytes of memory an entry takes.
const entryCost = 200

// newPack returns a pack, and how many bytes of memory it takes.
func newPack(channel string, id packID, x *index) (*pack, int64) {
	p := &pack{id: id, key: id.key(channel), multivariant: x.Multivariant, inits: map[string]*media.Init{}, renditions: map[string]*packRendition{}}
	cost, offset := int64(len(x.Multivariant)), id.indexBytes
	for name, raw := range x.Inits {
		p.inits[name] = dvr.ParseInit(name, raw)
		cost += int64(len(raw)) + 1024
	}
	tagged := false
	for _, r := range x.Renditions {
		entries := make([]entry, len(r.Segments))
		for i := range r.Segments {
			s, e := &r.Segments[i], &entries[i]
			e.Segment = media.Segment{Number: s.Number, Timeline: s.Timeline, Epoch: s.Epoch, Ext: s.Ext, Date: time.Unix(0, s.Date).UTC(), Slew: s.Slew,
				Duration: s.Duration, Size: s.Size, Gap: s.Gap, Init: p.inits[s.Init], Tags: s.Tags}
			e.key, e.at = p.key, seglog.Ref{File: 1, Offset: offset, Size: s.Size, Sum: s.Sum}
			offset, tagged = offset+s.Size, tagged || s.Tags != nil
		}
		p.renditions[r.Name] = &packRendition{r.Target, r.Independent, entries}
		cost += int64(len(entries)) * entryCost
	}
	if tagged {
		cost += 2 * id.indexBytes
	}
	return p, cost
}

// find returns a segment; nil: the pack does not have it.
func (p *pack) find(rendition, epoch string, number uint64) *entry {
	r := p.renditions[rendition]
	if r == nil {
		return nil
	}
	i := sort.Search(len(r.entries), func(i int) bool { return r.entries[i].Number >= number })
	if i == len(r.entries) || r.entries[i].Number != number || r.entries[i].Epoch != epoch {
		return nil
	}
	return &r.entries[i]
}

func (e *entry) hasMedia() bool { return !e.Gap && !e.damaged.Load() }
