package census

import (
	"maps"
	"slices"
	"sync"

	"weir/internal/base/loop"
)

// Limits of a book, beyond which it drops its oldest day. They do not depend on the clock: one that is wrong by
// years deletes nothing.
const (
	maxDays      = 400
	maxBook      = 256 << 20 // bytes
	pageOverhead = 200       // bytes that a page takes beside its data
)

// A book is the latest version of each page that an edge knows of.
type book struct {
	changed chan struct{} // holds one if a page was put since it was last emptied

	mu      sync.Mutex       // guards what follows
	pages   map[uint64]*page // by ID
	days    map[string]bool
	dropped string // the latest day that was dropped
	size    int
	digests digests
}

// digests let two edges find the pages in which their books differ. Each covers the pages with one remainder of the ID.
type digests [64]uint64

func (d *digests) toggle(r ref) {
	x := (r.ID + r.Version) * 0x9e3779b97f4a7c15
	d[r.ID%uint64(len(d))] ^= x ^ x>>29
}

func (d *digests) differ(o *digests, r ref) bool {
	i := r.ID % uint64(len(d))
	return d[i] != o[i]
}

func newBook() *book {
	return &book{changed: make(chan struct{}, 1), pages: make(map[uint64]*page), days: make(map[string]bool)}
}

// put takes a page, unless the book has that version or a later one.
func (b *book) put(p *page) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.lacksLocked(p.ref) {
		return
	}
	if old := b.pages[p.ID]; old != nil {
		b.remove(old)
	}
	b.pages[p.ID], b.days[p.Day] = p, true
	b.size += len(p.data) + pageOverhead
	b.digests.toggle(p.ref)
	for len(b.days) > maxDays || b.size > maxBook {
		b.dropped = slices.Min(slices.Collect(maps.Keys(b.days)))
		delete(b.days, b.dropped)
		for _, old := range b.pages {
			if old.Day == b.dropped {
				b.remove(old)
			}
		}
	}
	loop.Wake(b.changed)
}

func (b *book) remove(p *page) {
	delete(b.pages, p.ID)
	b.size -= len(p.data) + pageOverhead
	b.digests.toggle(p.ref)
}

// lacks reports whether put would take a page.
func (b *book) lacks(r ref) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lacksLocked(r)
}

func (b *book) lacksLocked(r ref) bool {
	own := b.pages[r.ID]
	return r.Day > b.dropped && (own == nil || own.Version < r.Version)
}

// outdated reports whether a page's day was dropped, or the book has a later version.
func (b *book) outdated(r ref) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	own := b.pages[r.ID]
	return r.Day <= b.dropped || own != nil && own.Version > r.Version
}

// get returns the page with an ID, or nil.
func (b *book) get(id uint64) *page {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pages[id]
}

// all returns the pages in no order.
func (b *book) all() []*page {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Collect(maps.Values(b.pages))
}

func (b *book) digest() *digests {
	b.mu.Lock()
	defer b.mu.Unlock()
	return new(b.digests)
}
