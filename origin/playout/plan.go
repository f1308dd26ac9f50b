package playout

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"weir/internal/base/localtime"
	"weir/internal/media"
)

// horizon is how far ahead a plan is worked out. It is worked out anew when half of that is left.
const horizon = 16 * day

// A schedule is a channel's entries with the versions of the programmes that they play. It decides all that a plan says.
type schedule struct {
	Zone    string            `json:"zone"`
	Entries []Entry           `json:"entries"`
	Keys    map[string]string `json:"keys"` // of the programmes' outlines, by name
	// Series has the episodes of the entries that name a series, in order.
	Series map[string][]string `json:"series,omitempty"`
	// Joins says that programmes of one format follow each other without a discontinuity. In earlier releases none did.
	Joins bool `json:"joins,omitempty"`
	// Exact says that joined programmes have their audio on one grid, and that a time which summer time skips displaces no
	// other. In earlier releases neither was so.
	Exact bool `json:"exact,omitempty"`
}

// earlier returns the schedule as earlier releases aired it, the newest first, for a migration.
func (s schedule) earlier() []schedule {
	s.Exact = false
	unjoined := s
	unjoined.Joins = false
	return []schedule{s, unjoined}
}

// programmesOf returns the names of the programmes that an entry stands for.
func (s *schedule) programmesOf(e Entry) []string {
	if episodes := s.Series[e.Programme]; len(episodes) > 0 {
		return episodes
	}
	return []string{e.Programme}
}

func (s *schedule) equal(other *schedule) bool {
	return s.Joins == other.Joins && s.Exact == other.Exact && s.Zone == other.Zone && slices.Equal(s.Entries, other.Entries) && maps.Equal(s.Keys, other.Keys) && maps.EqualFunc(s.Series, other.Series, slices.Equal)
}

// A plan says what a schedule has on at any time from since to until. It never changes.
type plan struct {
	schedule
	id              string // the same on all origins that have the same schedule
	inexactID       string // what id is without Exact
	segmentDuration segmentDuration
	format          format
	outlines        map[string]*outline // by name
	joints          map[*outline][]*setup
	loop            *sequence // what repeats
	blocks          []block
	since, until    millis
	renditions      []rendition
	presentation    *media.Presentation
	details         int // how many of its outlines are detailed
}

// A periodRef names a period of a programme: what lies between two discontinuities.
type periodRef struct {
	of    *outline
	index int
	joint *setup // nil: it is joined to no other period, and has the names and bytes that earlier releases gave it
}

// A block is the time from one entry with a fixed time to the next: that entry's programme, then the loop.
type block struct {
	start  millis
	named  millis    // the time in the schedule: start is the nearest at which a segment can begin
	fixed  *sequence // empty in the first block
	resume int       // the period of the loop that follows it
	before *airing   // the last of the block before; nil: this is the first
	// jumped is when the clocks have skipped its time in the schedule; 0: they have not.
	jumped millis
}

// An airing is one showing of a period.
type airing struct {
	periodRef
	start, end millis // end may cut it short
	named      millis // start, as the EPG has it
	inLoop     int    // -1: it has a fixed time
	onGrid     bool   // its audio lies on the channel's grid
	position
	// rest fills the time from end to a fixed time, if that is too short for a segment of its own; nil: nothing does.
	rest *airing
}

// until returns when the last segment of the airing ends, if its period lasts as long.
func (a *airing) until() millis {
	if a.rest != nil {
		return a.rest.end
	}
	return a.end
}

// newPlan works out a schedule that has entries. That takes a step for each fixed time since the epoch.
func newPlan(s schedule, outlines map[string]*outline, p segmentDuration, since, until millis) (*plan, error) {
	zone, err := time.LoadLocation(s.Zone)
	if err != nil {
		return nil, err
	}
	x := &plan{schedule: s, segmentDuration: p, outlines: map[string]*outline{}, since: max(0, since), until: until}
	var all, untimed []*outline
	id := []any{p, s.Zone}
	for _, e := range s.Entries {
		for _, name := range s.programmesOf(e) {
			o := outlines[s.Keys[name]]
			if o == nil || len(o.Periods) == 0 || len(o.Variants) == 0 || slices.Min(o.Periods) < millis(p) || s.Joins && !o.hasSetups() ||
				slices.ContainsFunc(o.Variants, func(t trackInfo) bool { return t.Kind != kindVariant }) { // its journal is damaged
				return nil, fmt.Errorf("nothing is known of programme %s", name)
			}
			x.outlines[name], x.format, all, id = o, o.Format, append(all, o), append(id, e, o.Digest)
			if e.Time == "" {
				untimed = append(untimed, o)
			}
			if o.Detailed {
				x.details++
			}
		}
	}
	if len(untimed) == 0 {
		untimed = all
	}
	if len(all) == 0 {
		return nil, errors.New("the schedule is empty")
	}
	x.renditions, x.presentation = ladderOf(all)
	unjoinedID := digest(id...)
	x.id, x.joints = unjoinedID, map[*outline][]*setup{}
	for _, o := range x.outlines {
		x.joints[o] = x.jointsOf(o)
		if slices.ContainsFunc(x.joints[o], func(j *setup) bool { return j != nil }) {
			x.id = digest(unjoinedID, "joined")
		}
	}
	x.inexactID = x.id
	if s.Exact {
		x.id = digest(x.inexactID, "exact")
	}
	x.loop = x.sequenceOf(untimed...)
	x.blocks = []block{{fixed: x.sequenceOf()}}
	for _, next := range x.fixedTimes(zone) {
		b := &x.blocks[len(x.blocks)-1]
		if next.start == b.start { // of two at one time the later in the list wins
			b.fixed, b.named = next.fixed, next.named
			continue
		}
		last := x.within(b, next.start-millis(p), next.start)
		next.before, next.resume = &last, b.resume
		if last.inLoop >= 0 {
			next.resume = (last.inLoop + 1) % len(x.loop.periods)
		}
		if next.start <= x.since {
			x.blocks = x.blocks[:0]
		}
		x.blocks = append(x.blocks, next)
	}
	return x, nil
}

// during returns the plan as it is worked out for another time.
func (x *plan) during(since, until millis) (*plan, error) {
	outlines := map[string]*outline{}
	for _, o := range x.outlines {
		outlines[o.key()] = o
	}
	return newPlan(x.schedule, outlines, x.segmentDuration, since, until)
}

// fixedTimes returns the blocks without their counts, in order. At one time, entries with a date come last.
func (x *plan) fixedTimes(zone *time.Location) []block {
	var daily, dated []block
	add := func(to *[]block, r *sequence, date, clock time.Time) {
		if t, jumped := x.instantOf(date, clock, zone); t >= 0 {
			*to = append(*to, block{start: x.nearestSegment(t), named: t, fixed: r, jumped: jumped})
		}
	}
	for _, e := range x.Entries {
		clock, err := time.Parse(time.TimeOnly, e.Time)
		if err != nil {
			continue // it has none
		}
		var turns []*sequence // one for each day: the episodes of a series
		for _, name := range x.programmesOf(e) {
			turns = append(turns, x.sequenceOf(x.outlines[name]))
		}
		if date, err := time.Parse(time.DateOnly, e.Date); err == nil {
			for i, r := range turns {
				add(&dated, r, date.AddDate(0, 0, i), clock)
			}
			continue
		}
		for t := -day; t < x.until+3*day; t += day {
			add(&daily, turns[(int(t/day)+len(turns))%len(turns)], t.time(), clock)
		}
	}
	all := append(daily, dated...)
	slices.SortStableFunc(all, func(a, b block) int { return cmp.Compare(a.start, b.start) })
	return x.withoutOvertaken(all)
}

// instantOf returns when the clocks of a zone show a time on a date. A time that they skip or repeat gives one instant
// all the same. jumped is as in a block.
func (x *plan) instantOf(date, clock time.Time, zone *time.Location) (_, jumped millis) {
	on := func(zone *time.Location) time.Time {
		return time.Date(date.Year(), date.Month(), date.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, zone)
	}
	if !x.Exact {
		return instant(on(zone)), 0
	}
	t, skipped := localtime.In(on(time.UTC), zone)
	if skipped {
		since, _ := t.ZoneBounds()
		jumped = instant(since)
	}
	return instant(t), jumped
}

// nearestSegment returns the nearest instant at which a segment can begin.
func (x *plan) nearestSegment(t millis) millis {
	return x.segmentDuration.at(x.segmentDuration.from(t - millis(x.segmentDuration)/2))
}

// withoutOvertaken leaves out the blocks of skipped times that would replace or interrupt the block of a later time.
func (x *plan) withoutOvertaken(sorted []block) []block {
	kept := make([]block, 0, len(sorted))
	from := func(t millis) int {
		return sort.Search(len(sorted), func(i int) bool { return sorted[i].start >= t })
	}
	isOnTime := func(b block) bool { return b.jumped == 0 }
	for _, b := range sorted {
		if isOnTime(b) || !slices.ContainsFunc(sorted[from(x.nearestSegment(b.jumped)):from(b.start+1)], isOnTime) {
			kept = append(kept, b)
		}
	}
	return kept
}

// within returns what a block that lasts until end has on at t.
func (x *plan) within(b *block, t, end millis) airing {
	a := x.endless(b, t)
	a.end = min(a.end, end)
	if a.joint != nil && a.end < end && end-a.end < millis(x.segmentDuration) {
		rest := x.endless(b, a.end)
		if rest.began != a.began || rest.joint.Short { // a segment has one init segment, so the period itself begins again
			rest = airing{periodRef: a.periodRef, start: a.end, position: a.position}
		}
		if a.linkTo(rest.periodRef) == sameRun {
			rest.end, a.rest = end, &rest
		}
	}
	return a
}

// endless returns what a block has on at t, if it goes on for ever.
func (x *plan) endless(b *block, t millis) airing {
	if b.fixed.length() == 0 {
		return x.loop.airing(b.before, b.resume, b.start, t)
	}
	end := b.start + b.fixed.length()
	a := b.fixed.airing(b.before, 0, b.start, min(t, end-1))
	if t >= end {
		return x.loop.airing(&a, b.resume, end, t)
	}
	a.named, a.inLoop = b.named+a.start-b.start, -1
	return a
}

// covers reports whether the plan says what segment n is of.
func (x *plan) covers(n int64) bool {
	return x.since <= x.segmentDuration.at(n) && x.segmentDuration.at(n) < x.until
}

// at returns the airing that segment n is of, which the plan covers.
func (x *plan) at(n int64) airing {
	i := x.blockAt(n)
	a := x.within(&x.blocks[i], x.segmentDuration.at(n), x.blockEnd(i))
	a.onGrid = x.Exact && a.joint != nil
	return a
}

func (x *plan) blockAt(n int64) int {
	return max(0, sort.Search(len(x.blocks), func(i int) bool { return x.blocks[i].start > x.segmentDuration.at(n) })-1)
}

func (x *plan) blockEnd(i int) millis {
	if i+1 < len(x.blocks) {
		return x.blocks[i+1].start
	}
	return never
}

// id returns what the names of an airing's files begin with, if it is not joined. It covers all that decides their bytes.
func (a *airing) id(p segmentDuration) string { return digest(p, a.of.Digest, a.index, a.start, a.end) }

// cuts says which segments of a track make up each segment of an airing: those from cuts[j] to before cuts[j+1].
// starts are the track's, lead those of the leading track. The track is cut where that one is, as nearly as it can, or
// else by the clock: so no segment lasts longer than a segment duration and one of the track's segments.
func (a *airing) cuts(p segmentDuration, starts, lead []millis) []int {
	first, end := p.from(a.start), a.shown(p, lead)
	n := int(p.from(a.end) - first)
	if a.joint != nil {
		starts, lead = a.clipped(starts, end), a.clipped(lead, end)
	}
	byClock := func(j int) millis { return p.at(first+int64(j)) - millis(p)/2 - a.start }
	leads := cutNear(lead, n, end, byClock)
	cuts, longest := cutNear(starts, n, end, func(j int) millis { return lead[leads[j]] }), 2*millis(p)+tolerance
	for j := range n {
		if max(starts[cuts[j+1]], min(end, lead[leads[j+1]]))-starts[cuts[j]] > longest {
			cuts = cutNear(starts, n, end, byClock)
			break
		}
	}
	if starts[cuts[n]]-starts[cuts[n-1]] > longest { // it would go on beyond a fixed time
		cuts[n]--
	}
	return cuts
}

// clipped returns the starts of a track's segments that begin before the airing ends, and the end of the last.
func (a *airing) clipped(starts []millis, end millis) []millis {
	n, _ := slices.BinarySearch(starts[:len(starts)-1], a.end-a.start)
	return append(starts[:n:n], end)
}

// cutNear cuts a track up to end into n segments, each as near to when it is due as leaves none empty.
func cutNear(starts []millis, n int, end millis, due func(j int) millis) []int {
	cuts := make([]int, n+1)
	cuts[n] = max(n, nearest(starts, end))
	for j := 1; j < n; j++ {
		cuts[j] = min(max(nearest(starts, due(j)), cuts[j-1]+1), cuts[n]-(n-j))
	}
	return cuts
}

// shown returns how much of a period is shown, by the starts of its leading track: all, or what fits before a fixed
// time. Of an airing that is not joined, that is whole segments.
func (a *airing) shown(p segmentDuration, starts []millis) millis {
	length := a.end - a.start
	if a.joint != nil {
		return min(length, starts[len(starts)-1]) + a.until() - a.end
	}
	if length == a.of.Periods[a.index] {
		return min(length, starts[len(starts)-1])
	}
	whole := sort.Search(len(starts), func(i int) bool { return starts[i] > length }) - 1
	return min(length, starts[max(whole, int(p.from(a.end)-p.from(a.start)))])
}

func nearest(sorted []millis, t millis) int {
	i, _ := slices.BinarySearch(sorted, t)
	if i == len(sorted) || i > 0 && t-sorted[i-1] < sorted[i]-t {
		return i - 1
	}
	return i
}

func digest(of ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, of...))
	return hex.EncodeToString(sum[:8])
}
