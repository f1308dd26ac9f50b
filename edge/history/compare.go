package history

import (
	"maps"
	"time"
)

// What two shelves need to find the pages in which they differ. [Totals] are left out, since each edge makes its own.

// hash returns what a page adds to a digest.
func (r Ref) hash() (x uint64) {
	if r.Level == Totals {
		return 0
	}
	for _, n := range []uint64{uint64(r.Level.Length()), uint64(r.Start), r.ID, r.Version} {
		x = (x ^ n) * 0x9e3779b97f4a7c15
		x ^= x >> 29
	}
	return x
}

// Digests returns one for the pages of each day, by its start.
func (s *Shelf) Digests() map[int64]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.index.digests)
}

// Summary returns at most so many pages of the minutes between two times, the newest first, and a digest of all others.
func (s *Shelf) Summary(from, until time.Time, most int) (latest []Ref, others uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	others = s.index.digest
	for at := until.Truncate(time.Minute); !at.Before(from); at = at.Add(-time.Minute) {
		pages := s.index.slots[period{Minute, at.Unix()}]
		for _, page := range pages[:min(len(pages), most-len(latest))] {
			latest, others = append(latest, page.Ref), others^page.hash()
		}
	}
	return latest, others
}

// RefsOf returns the pages in a day's digest, the longest first. An edge that copies them in this order joins none itself.
func (s *Shelf) RefsOf(day int64) (all []Ref) {
	s.mu.Lock()
	defer s.mu.Unlock()
	hours := period{Day, day}.parts()
	periods := append([]period{{Day, day}}, hours...)
	for _, hour := range hours {
		periods = append(periods, hour.parts()...)
	}
	for _, p := range periods {
		for _, page := range s.index.slots[p] {
			all = append(all, page.Ref)
		}
	}
	return all
}

// VersionOf returns a number that grows with all that is added to a day, but for its [Totals].
func (s *Shelf) VersionOf(day int64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.index.version(period{Day, day}), s.index.versionOfParts(period{Day, day}))
}

// Unsaved is [Shelf.Page] for one that is in memory. It does not wait for the disk.
func (s *Shelf) Unsaved(r Ref) (_ Page, ok bool) {
	page, _ := s.latest(r)
	return Page{page.Ref, page.form}, page.form != nil
}
