package playout

import (
	"iter"
	"maps"
	"slices"
	"sort"
)

// A history maps each segment number of a scheduled channel to the programme that it shows. A [plan] is one version of
// the schedule, and an [airing] is one showing of a programme in it. Each change of the schedule starts an [edition], so
// segments that players have seen keep their content. A history is immutable: the channel replaces it.
type history struct {
	firstListed int64     // the first segment that this origin, or the other of its pair, has listed
	editions    []edition // in order; at least one
	renditions  map[string]rendition
	titles      []string // of the editions' programmes
}

// An edition is the range of segments to which one plan applies. It ends where the next edition starts.
type edition struct {
	From int64  `json:"from"` // its first segment
	Plan string `json:"plan"` // the id of plan; "": the channel is off the air
	// Offset is added to the plan's count of discontinuities to give their numbers. It is all that depends on the
	// editions before.
	Offset int64 `json:"offset"`
	// Seam is the date at which the plan before ends; 0: it has the same plan or none, or its media go on. Dates are
	// moved where they would overlap it.
	Seam millis `json:"seam,omitempty"`

	plan *plan
}

// A stretch is a run of consecutive segments, from first to before next, within one airing and one edition.
type stretch struct {
	airing
	first, next int64
	edition     int
	plan        *plan
	timeline    int64 // the discontinuity number
}

// epoch returns the prefix of the stretch's segment names. Together with a segment's number it determines the bytes.
// The airings of a run share it, because a period of DASH has one template.
func (s *stretch) epoch() string {
	switch {
	case s.joint == nil:
		return s.id(s.plan.segmentDuration)
	case !s.onGrid:
		return digest(s.plan.inexactID, s.began)
	}
	return digest(s.plan.id, s.began)
}

// withEpoch returns the stretch as it is under an epoch, and false if it does not have that one. Each is also served as if it
// were not on the grid, or not joined, since an origin of an earlier release may have listed it so.
func (s stretch) withEpoch(epoch string) (stretch, bool) {
	if s.epoch() != epoch {
		s.onGrid = false
	}
	if s.epoch() != epoch {
		s.joint, s.rest = nil, nil
	}
	return s, s.epoch() == epoch
}

func (h *history) newestEdition() *edition { return &h.editions[len(h.editions)-1] }

// editionAt returns the index of the edition that contains segment n, or 0 if n is before the first edition.
func (h *history) editionAt(n int64) int {
	return max(0, sort.Search(len(h.editions), func(i int) bool { return h.editions[i].From > n })-1)
}

// editionEnd returns the segment after the last of an edition.
func (h *history) editionEnd(i int) int64 {
	if i+1 < len(h.editions) {
		return h.editions[i+1].From
	}
	return int64(never)
}

// stretches yields the segments from first to last that are on the air, as far as plans are worked out.
func (h *history) stretches(first, last int64) iter.Seq[stretch] {
	return func(yield func(stretch) bool) {
		for n := max(first, h.editions[0].From); n <= last; {
			i := h.editionAt(n)
			e := &h.editions[i]
			if e.plan == nil {
				n = h.editionEnd(i)
				continue
			}
			if since := e.plan.segmentDuration.from(e.plan.since); n < since {
				n = min(since, h.editionEnd(i))
				continue
			}
			if !e.plan.covers(n) {
				return
			}
			a := e.plan.at(n)
			s := stretch{a, n, min(e.plan.segmentDuration.from(a.end), h.editionEnd(i), last+1), i, e.plan, max(0, a.count+e.Offset)}
			n = s.next
			if !yield(s) {
				return
			}
		}
	}
}

// stretchFrom returns a stretch of segment n alone, and false if that is not on the air.
func (h *history) stretchFrom(n int64) (stretch, bool) {
	for s := range h.stretches(n, n) {
		return s, true
	}
	return stretch{}, false
}

// canFollow reports whether one playlist can list b after a.
func canFollow(a, b *stretch) bool { return a.next == b.first && a.of.Format == b.of.Format }

// hasDiscontinuity reports whether there is a discontinuity between two stretches. Where the histories of two origins are joined,
// two plans may have one number.
func (h *history) hasDiscontinuity(a, b *stretch) bool {
	samePlan := h.editions[a.edition].Plan == h.editions[b.edition].Plan
	return a.timeline != b.timeline || !samePlan && !a.goesOnAs(&b.airing, b.first, b.plan.segmentDuration)
}

// findStretch resolves the name of a requested segment: its epoch id and its number n, which must not be before oldest.
// For an init segment n is the airing's first number, and any segment of the airing from oldest to last will do.
func (h *history) findStretch(id string, n int64, isInit bool, oldest, last int64) (stretch, bool) {
	if !isInit {
		if s, ok := h.stretchFrom(n); ok && n >= oldest {
			return s.withEpoch(id)
		}
		return stretch{}, false
	}
	for i := h.editionAt(max(n, oldest)); i < len(h.editions) && h.editions[i].From <= last; i++ {
		if s, ok := h.stretchFrom(max(n, oldest, h.editions[i].From)); ok && s.id(s.plan.segmentDuration) == id {
			return s.withEpoch(id)
		}
	}
	return stretch{}, false
}

// withEditions returns the history with other editions. Renditions are never forgotten: a player keeps the multivariant
// playlist that it began with.
func (h *history) withEditions(editions []edition) *history {
	next := &history{firstListed: h.firstListed, editions: editions, renditions: map[string]rendition{}, titles: titlesOf(editions)}
	for i := range editions {
		if x := editions[i].plan; x != nil {
			for _, r := range x.renditions {
				next.renditions[r.name()] = r
			}
		}
	}
	for name, r := range h.renditions {
		if len(next.renditions) < 32*maxRenditions {
			next.renditions[name] = r
		}
	}
	return next
}

// joinedAt returns the history that is h before segment n, and next from there on.
func (h *history) joinedAt(next *history, n int64, p segmentDuration) *history {
	list := slices.Clone(h.editions[:sort.Search(len(h.editions), func(i int) bool { return h.editions[i].From >= n })])
	rest := slices.Clone(next.editions[next.editionAt(n):])
	switch e := &rest[0]; {
	case len(list) == 0, e.From >= n:
	case list[len(list)-1].sameNumbering(e):
		rest = rest[1:]
	case list[len(list)-1].Plan == e.Plan:
		e.From, e.Seam = n, 0
	default:
		e.From, e.Seam = n, p.at(n)
	}
	renditions := maps.Clone(h.renditions)
	maps.Copy(renditions, next.renditions)
	return (&history{firstListed: min(h.firstListed, next.firstListed), renditions: renditions}).withEditions(append(list, rest...))
}

// sameNumbering reports whether two editions list a segment alike.
func (e *edition) sameNumbering(other *edition) bool {
	return e.Plan == other.Plan && e.Offset == other.Offset
}

// changeLead is how many segments lie between the newest that is listed and the first that a change of plan may decide. The
// change also ends the segment before that one, and has to be stored first.
const changeLead = 3

// editionsAfterChange returns the editions by which the channel changes to a plan, or to none. last is the newest listed segment.
// The programme on air is shown to its end, unless cutShort says otherwise of it or the new plan has a fixed time before.
func (h *history) editionsAfterChange(to *plan, last, window int64, cutShort func(*outline) bool) []edition {
	from := last + changeLead
	list := slices.Clone(h.editions[:h.editionAt(from-1)+1]) // without a change that can still be taken back
	old := list[len(list)-1]
	next := edition{plan: to}
	if to != nil {
		next.Plan = to.id
	}
	switch {
	case old.Plan == next.Plan:
		return list
	case old.plan == nil: // viewers get a whole window at once
		next.From = max(old.From, last-window)
		if next.From == old.From {
			list, next.Seam = list[:len(list)-1], old.Seam
		}
		next.Offset = old.Offset - to.at(max(next.From, to.segmentDuration.from(to.since))).count
		return append(list, next)
	}
	p, onAir := old.plan.segmentDuration, old.plan.at(from-1)
	next.From = p.from(onAir.end)
	if cutShort(onAir.of) {
		next.From = from
	}
	if to != nil {
		if fixed := to.blockEnd(to.blockAt(from - 1)); fixed < p.at(next.From) {
			next.From = p.from(fixed)
		}
	}
	// Off the air, Offset is the number with which the channel goes on.
	next.Seam, next.Offset = min(onAir.until(), p.at(next.From)), onAir.count+old.Offset+1
	if to != nil {
		first := to.at(next.From)
		next.Offset -= first.count
		if onAir.goesOnAs(&first, next.From, p) {
			next.Seam, next.Offset = 0, next.Offset-1
		}
	}
	return append(list, next)
}

// dateAtSeam returns the date at which segment n of an edition begins, or the one before ends, if its plan has t for it.
// Where the plan changes, the programmes on both sides may overlap by a segment. The last one before is then dated
// as if it were shorter, and so are the first ones after: dates that go back make players seek.
func (h *history) dateAtSeam(edition int, n int64, t millis) millis {
	if e := &h.editions[h.firstEditionOfPlan(edition)]; e.Seam > 0 {
		t = max(t, e.Seam+e.plan.segmentDuration.at(n-e.From)/4)
	}
	if n == h.editionEnd(edition) && h.editions[edition+1].Seam > 0 {
		t = min(t, h.editions[edition+1].Seam)
	}
	return t
}

// firstEditionOfPlan returns the index of the edition with which the plan of edition i took effect.
func (h *history) firstEditionOfPlan(i int) int {
	for i > 0 && h.editions[i].Seam == 0 && h.editions[i-1].Plan == h.editions[i].Plan {
		i--
	}
	return i
}

// agreesUpTo reports whether h lists the segments up to n like the earlier history was, or was had no plan at n.
func (h *history) agreesUpTo(was *history, n int64) bool {
	a, b := was.editions[was.editionAt(n)], h.editions[h.editionAt(n)]
	return a.plan == nil || a.From == b.From && a.Plan == b.Plan && a.Offset == b.Offset
}
