// Package schedule learns from playlists which objects of a rendition exist, when the next ones are
// due, and how long they may be cached.
//
// Time and memory for a playlist are proportional to its size, which is limited, and all playlists
// share one budget. Playlists that it does not understand are reported and otherwise ignored. The
// package does no I/O and does not read the clock. Callers provide a function that returns the
// cache key of a URI, and get keys back.
package schedule

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/lru"
	"weir/internal/format/dash"
)

// Options configures a [Book]. The zero value of a field is its default.
type Options struct {
	// Bytes bounds the memory for all playlists. The least recently updated ones are forgotten
	// first. Default 32 MiB.
	Bytes int64
	// Whole returns the rendition that another one is a part of, by its key: weir's DVR playlists
	// are ranges of live ones, and its steady ones lack their parts. Nil: there are no such parts.
	Whole func(id string) string
	// Renditions bounds how many playlists are remembered. Default 8,192.
	Renditions int
}

// A Book remembers renditions: the newest version of each playlist, and what became of the objects
// in older ones. It is safe for concurrent use.
type Book struct {
	opts Options

	mu         sync.RWMutex // guards the rest, and everything it refers to
	renditions map[string]*rendition
	recent     *lru.List[*rendition, struct{}] // by their last update
	objects    map[string]*object
	patterns   map[affix]*rendition
	longLists  map[affix]time.Time    // by names in lists that were too long to be tracked: when they were listed
	variants   map[string]variantInfo // by rendition, from multivariant playlists
	courses    map[string]*rendition  // by the directory of segments: the static MPD that has last named it
	expiring   expiryHeap
	bytes      int64
	peerMarks  map[string]*peerMark // by rendition: marks of other edges that no version here has reached

	peerMarkCount atomic.Int64 // len(peerMarks)
}

// New returns an empty Book.
func New(o Options) *Book {
	o.Bytes = cmp.Or(o.Bytes, 32<<20)
	o.Renditions = cmp.Or(o.Renditions, 8192)
	return &Book{recent: lru.New[*rendition, struct{}](),
		opts: o, renditions: map[string]*rendition{}, objects: map[string]*object{},
		patterns: map[affix]*rendition{}, longLists: map[affix]time.Time{}, variants: map[string]variantInfo{},
		peerMarks: map[string]*peerMark{}, courses: map[string]*rendition{}}
}

// Kind says whether an object belongs to a live channel or a recording.
type Kind uint8

// The kinds.
const (
	Unknown Kind = iota
	Live         // its playlist grows, and segments are removed
	VOD          // its playlist is complete
)

func (k Kind) String() string { return [...]string{"unknown", "live", "vod"}[k] }

// A rendition is one media playlist, with and without directives.
type rendition struct {
	id          string
	whole       string // see [Options.Whole]; it is kept because each hit on a segment needs it
	mark        versionSpan
	kind        Kind
	iframesOnly bool      // it lists key frames only, which are parts of another one's objects
	dated       bool      // it is an MPD, whose numbers are seconds
	began       time.Time // availabilityStartTime of an MPD
	own         bool      // it is an MPD of weir's origin, which changes with each segment
	target      time.Duration
	reach       Reach
	blocks      bool          // upstream holds requests for announced objects
	part        time.Duration // longest duration of a part; 0: there are none
	since       time.Time     // when the newest version came
	seen        time.Time     // when upstream had it last
	entries     []entry       // what it lists
	first       uint64        // the number of the first entry
	parts       []*object     // parts and hints
	total       time.Duration
	longest     time.Duration // duration of the longest version so far

	digest       uint64      // of the newest version's text
	tags         []string    // upstream's entity tags of the newest version
	copied       any         // the caller's copy of it
	copyMark     versionSpan // of held: delta updates may have shown newer versions since
	copyBytes    int64
	entryCost    int64
	laggingSince time.Time
	suspect      suspect
	removedURIs  []string // the last removed URIs, at most maxRemovedURIs

	courses map[string][]dash.Course // of a static MPD, by the directory of their segments

	pattern   pattern
	confirmed int // consecutive versions that followed the pattern
	removed   removedNumbers
	probed    time.Time // when an impossible object was requested all the same

	media   int64         // bytes of segments seen, and
	seconds time.Duration // their duration
	cost    int64         // bytes charged to the Book, without its objects
}

// add remembers a new rendition. The caller holds b.mu.
func (b *Book) add(r *rendition) {
	b.renditions[r.id] = r
	b.recent.Add(r, struct{}{})
	r.charge(b, int64(len(r.id))+copyCost)
	r.whole = b.wholeRendition(r.id)
	if r.whole != r.id {
		r.charge(b, int64(len(r.whole)))
	}
}

// An entry is a segment that a rendition lists.
type entry struct {
	uri         string  // as written: a segment with a known number is not parsed again
	obj         *object // this and the rest: nil if this edge cannot request it
	initSection *object // EXT-X-MAP
	keyFile     *object // EXT-X-KEY
	dur         time.Duration
	gap         bool
}

// Size returns how many playlists are remembered, and their size in bytes.
func (b *Book) Size() (renditions int, bytes int64) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return len(b.renditions), b.bytes
}

// drop forgets a rendition and its objects, without reporting them as expired: it is not known
// whether they are still needed. The caller holds b.mu.
func (b *Book) drop(r *rendition) {
	b.recent.Remove(r)
	delete(b.renditions, r.id)
	if b.patterns[r.pattern.affix] == r {
		delete(b.patterns, r.pattern.affix)
	}
	for i := range r.entries {
		b.releaseEntry(&r.entries[i], time.Time{})
	}
	for _, o := range r.parts {
		b.release(o, time.Time{})
	}
	b.dropCourses(r)
	b.bytes -= r.cost
}

// shrink forgets renditions other than keep until the rest fits.
func (b *Book) shrink(keep *rendition) {
	for b.bytes > b.opts.Bytes || len(b.renditions) > b.opts.Renditions {
		last, _, ok := b.recent.GetOldest()
		if !ok || last == keep {
			return
		}
		b.drop(last)
	}
}
