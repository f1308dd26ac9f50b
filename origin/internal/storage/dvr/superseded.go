package dvr

import (
	"slices"
	"sort"
	"time"

	"weir/internal/media"
)

// Dates go back when a clock is set, and nothing tells whether it was wrong before or is wrong now. So a later segment
// hides only those whose time it has. The index lists the segments whose dates rise up to the newest; the others are
// superseded, and are merged into the playlists that they belong to.

const (
	// Stale is how long a date has to be over before no new segment is expected for it.
	Stale = 10 * time.Minute
	// maxOverlap is by how much the dates of segments may overlap.
	maxOverlap = 50 * time.Millisecond
)

// Merge returns listed, which is sorted by date, with those of superseded whose time no later segment has. Both lists
// are sorted by number. It returns listed itself if there are none.
func Merge[T any](listed, superseded []T, segment func(*T) *media.Segment) []T {
	var run []T // not merged yet, the latest first
	merge := func() {
		if len(run) > 0 {
			listed, run = slices.Concat(listed, run), nil
			slices.SortStableFunc(listed, func(a, b T) int { return segment(&a).Date.Compare(segment(&b).Date) })
		}
	}
	for i := range slices.Backward(superseded) {
		s := segment(&superseded[i])
		if n := len(run); n > 0 && reaches(s, segment(&run[n-1])) {
			merge()
		}
		next := sort.Search(len(listed), func(i int) bool { return reaches(segment(&listed[i]), s) })
		if !s.Gap && (next == len(listed) || !reaches(s, segment(&listed[next]))) {
			run = append(run, superseded[i])
		}
	}
	merge()
	return listed
}

// reaches reports whether a segment ends after another begins. A step of the dates between neighbours does not count.
func reaches(s, other *media.Segment) bool {
	return other.StartsPeriod(s) && s.End().Sub(other.Date) > maxOverlap
}

// superseded returns those between two dates, in Unix nanoseconds, whose time no new segment will take.
func (r *Rendition) superseded(from, to, claimed int64) (list []media.Segment) {
	x, over := r.Index, nanos(r.Edge)
	if time.Since(r.Edge) > Stale { // the encoder is away, or was last seen by a clock that was behind
		over = nanos(time.Now())
	}
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, p := range x.pages {
		if last := &p.all[len(p.all)-1]; p.listed.n == len(p.all) && !supersedes(claimed, last.date, last.dur) {
			continue
		}
		for i := range p.all {
			s := &p.all[i]
			if end := s.date + int64(s.dur); (s.superseded || supersedes(claimed, s.date, s.dur)) && s.number < r.First && s.date < to && end > from && end <= over {
				list = append(list, x.segment(s))
			}
		}
	}
	return list
}

// merged returns the segments between two dates if any of them is superseded; else nil.
func (r *Rendition) merged(from, to int64) []media.Segment {
	// Segments beside the span may have the time of those at its ends.
	before, after := min(from, from-int64(Stale)), max(to, to+int64(Stale))
	superseded := r.superseded(before, after, r.claimed())
	if len(superseded) == 0 {
		return nil
	}
	all := slices.DeleteFunc(Merge(r.listed(before, after), superseded, func(s *media.Segment) *media.Segment { return s }), func(s media.Segment) bool {
		return nanos(s.Date) >= to || nanos(s.End()) <= from
	})
	if len(all) == len(r.listed(from, to)) {
		return nil
	}
	return all
}
