package uploads

import (
	"maps"
	"slices"
	"sync/atomic"

	"weir/playlist"
)

// Texts are the pushed playlists, which an encoder may fetch back. Their number and total size are
// limited, so that those of 64 renditions cannot use up the memory.
type Texts struct {
	byPath map[string][]byte
	bytes  int64
	store  *Store        // of the channel, which is charged for them
	all    *atomic.Int64 // bytes of all channels' texts
}

// MaxTextBytes is how many bytes the [Texts] of a channel may have together.
const MaxTextBytes = 8 * playlist.MaxBytes

// NewTexts returns empty Texts, whose bytes are charged to store and added to all.
func NewTexts(store *Store, all *atomic.Int64) Texts {
	return Texts{byPath: map[string][]byte{}, store: store, all: all}
}

// Get returns the playlist that was pushed to path; nil: none is kept.
func (t *Texts) Get(path string) []byte { return t.byPath[path] }

// Len returns how many playlists are kept.
func (t *Texts) Len() int { return len(t.byPath) }

// Paths returns their paths, sorted.
func (t *Texts) Paths() []string { return slices.Sorted(maps.Keys(t.byPath)) }

// Put stores a pushed playlist. Without room for it, the path has none: an encoder that fetches it
// back then starts a new playlist, which is better than continuing an old one.
func (t *Texts) Put(path string, text []byte) {
	t.Remove(path)
	if n := int64(cap(text)); len(t.byPath) < MaxTexts && t.bytes+n <= MaxTextBytes {
		t.byPath[path] = text
		t.charge(n)
	}
}

func (t *Texts) charge(n int64) {
	t.bytes += n
	t.store.Charge(n)
	t.all.Add(n)
}

// Remove removes the playlist at path, if there is one.
func (t *Texts) Remove(path string) {
	t.charge(-int64(cap(t.byPath[path])))
	delete(t.byPath, path)
}

// Clear removes all of them.
func (t *Texts) Clear() {
	for path := range t.byPath {
		t.Remove(path)
	}
}
