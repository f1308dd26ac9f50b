package slicing

import (
	"sync"
	"time"

	"weir/edge/internal/holding"
)

// bookmarkLife is for how long a slice waits for the next range of its viewer: longer than a segment usually lasts.
const bookmarkLife = 15 * time.Second

// minPlayedRange is the length in bytes below which a single range is taken for a probe of the file's format.
const minPlayedRange = 16 << 10

// bookmarks keep a slice open between the requests of a player that reads a file in short ranges.
type bookmarks struct {
	open   *openSlices
	budget *holding.Budget

	mu    sync.Mutex // guards byKey and its bookmarks
	byKey map[string]*bookmark
}

type bookmark struct {
	slice       *openSlice
	reservation *holding.Reservation
	expiry      *time.Timer
	forget      func() bool // stops waiting for the cache to close
	next        int64       // the offset in the file at which the last range ended
	followed    bool        // a range has started where the one before it ended
	longest     int64       // bytes of the longest range
}

// set notes that a range has ended within an open slice. It keeps the slice if the budget has room.
func (t *bookmarks) set(key string, item holding.Item, from, next int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if m := t.byKey[key]; m != nil {
		m.followed = m.followed || from == m.next
		m.next = next
		m.longest = max(m.longest, next-from)
		m.expiry.Reset(bookmarkLife)
		return
	}
	reservation := t.budget.Reserve(item, holding.Watching)
	if reservation == nil {
		return
	}
	slice := t.open.find(key)
	if slice == nil {
		reservation.Release()
		return
	}
	expiry := time.AfterFunc(bookmarkLife, func() { t.remove(key) })
	forget := t.open.cache.AfterClose(func() { t.remove(key) })
	t.byKey[key] = &bookmark{slice: slice, reservation: reservation, expiry: expiry, forget: forget, next: next, longest: next - from}
}

// remove releases the slice with a key, if it has a bookmark.
func (t *bookmarks) remove(key string) {
	t.mu.Lock()
	m := t.byKey[key]
	delete(t.byKey, key)
	t.mu.Unlock()
	if m == nil {
		return
	}
	m.expiry.Stop()
	m.forget()
	t.open.release(m.slice)
	m.reservation.Release()
}

// spare returns the key of a slice in which no viewer has read on, or "". A new viewer displaces only probes, because a
// longer range may be the first of a viewer who was just admitted.
func (t *bookmarks) spare(rank holding.Rank) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, m := range t.byKey {
		if !m.followed && (rank >= holding.Watching || m.longest < minPlayedRange) {
			return key
		}
	}
	return ""
}
