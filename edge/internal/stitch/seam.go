package stitch

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"weir/playlist"
)

// next returns what is shown after upstream has sent up, and what viewers get. Was is what was shown
// before; either may be nil.
func next(was *shown, sent upstream, others siblings, now time.Time) (*shown, Result) {
	if was == nil || now.Sub(was.seen) > remembered {
		return begin(sent, others, sent.shift, now)
	}
	up := was.align(sent)
	s := seam{was: was, ours: number(was.list), up: up, others: others}
	watched := was.watched(now)
	if watched && up.fromOrigin && up.generation > was.generation && up.last() < s.ours.First() {
		// The origin that a channel has left went on for longer than its window, and its successor is no restart.
		up = up.renumbered(int64(s.ours.last() - up.last()))
		s.up = up
	}
	switch {
	case up.First() > s.ours.last() && watched: // nothing in common, and ahead
		return begin(up, others, was.shift, now)
	case up.First() > s.ours.last(), up.last() < s.ours.First() && !watched:
		return begin(sent, others, up.shift, now)
	case up.last() < s.ours.First(): // another numbering: if the edge takes that for a restart, it calls Forget
		return was, Result{}
	}
	by, agrees := s.agreement()
	behind := before(up.Media, was.list) && !(up.EndList && up.Next() == was.list.Next())
	switch {
	case behind && !watched, !agrees && was.list.EndList:
		return begin(sent, others, up.shift, now)
	case behind && agrees && by == 0 && up.added == 0:
		return was, Result{} // it lags, which the edge handles as for any origin
	case behind && (agrees || !up.fromOrigin || up.EndList):
		return was, s.hold()
	}
	// A rendition that got fewer discontinuities at a change than another one catches up. Only the edge
	// that asks the origin does that: else edges would outbid each other.
	lacks := others.leading && up.fromOrigin && !up.IFramesOnly
	// After a split an origin may list what was shown of its peer, which the offset would give a second number.
	repeats := up.fromOrigin && up.offset > 0 && s.firstUnlisted() > s.ours.last()+1
	if agrees && !repeats && s.partsLeaveInOrder() && up.MediaSequence >= was.list.MediaSequence && (!lacks || by+up.shift >= others.leadShift) {
		if is, res, ok := shifted(was, up, by, now); ok {
			return is, res
		}
	}
	if up.Skip != nil {
		return was, Result{Outcome: NeedWhole}
	}
	var from uint64
	switch ok := false; {
	case up.fromOrigin && !up.EndList && (repeats || s.otherMedia()):
		if from, ok = s.resume(now); !ok {
			is, res := s.awaitNext()
			if left := was.target() - now.Sub(was.grew); up.PartTarget == 0 && left > 0 && left < was.target()/2 {
				res.Soon = left
			}
			return is, res
		}
		up = s.up
	case behind && up.last() < s.ours.last(): // its next segment shows whether it only lags
		return s.awaitNext()
	case behind:
		return was, s.hold()
	}
	m, by, outcome := s.join(from, now)
	if outcome == Held {
		return was, s.hold()
	}
	for lacks && by+up.shift < others.leadShift && addDiscontinuity(m, s.ours.last()) {
		by++
	}
	is := show(was, m, up, by, now)
	if ours, theirs := number(m).at(up.last()), up.at(up.last()); ours != nil && nameOf(ours) == nameOf(theirs) {
		is.lead = ours.ProgramDateTime.Sub(theirs.ProgramDateTime)
	}
	if was.moves(up) && !s.resumes.IsZero() {
		is.resumed = cmp.Or(others.resumed, resumption{s.resumes, now})
	}
	is.joined = true
	return is, Result{Outcome: outcome, List: m, Publishing: is.name()}
}

// begin shows a version that has nothing in common with an earlier one, with the shift of the channel's
// other renditions, or else the one given.
func begin(up upstream, others siblings, shift int64, now time.Time) (*shown, Result) {
	if others.any {
		shift = others.shift
	}
	by := shift - up.shift
	switch {
	case up.Skip != nil && by == 0 && up.added == 0, !up.uniqueNames():
		return nil, Result{}
	case up.Skip != nil:
		return nil, Result{Outcome: NeedWhole}
	}
	// No discontinuity number is below zero: segments that would get one are left out.
	first := slices.IndexFunc(up.timelines[:len(up.Segments)], func(t int64) bool { return t+by >= 0 })
	if by == 0 || first < 0 {
		is := show(nil, up.Media, up, 0, now)
		if up.added == 0 {
			return is, Result{}
		}
		return is, Result{Outcome: Kept, List: up.Media, Publishing: is.name()}
	}
	m := *up.Media
	m.MediaSequence, m.Segments = m.MediaSequence+uint64(first), slices.Clone(m.Segments[first:])
	m.DiscontinuitySequence, m.Segments[0].Discontinuity = uint64(up.timelines[first]+by), false
	is := show(nil, &m, up, by, now)
	return is, Result{Outcome: Kept, List: &m, Publishing: is.name()}
}

// shifted shows a version that agrees with the one before but for its discontinuity numbers, to which by
// is added. A delta update stays one. It reports false if viewers could not merge that.
func shifted(was *shown, up upstream, by int64, now time.Time) (*shown, Result, bool) {
	m := *up.Media
	sequence := int64(m.DiscontinuitySequence) + by
	if sequence < int64(was.list.DiscontinuitySequence) {
		return nil, Result{}, false
	}
	// The origin skips no discontinuity, but another origin may have had one among the skipped segments.
	if ours := number(was.list); m.First() > m.MediaSequence && (ours.timeline(m.MediaSequence) != sequence || ours.timeline(m.First()-1) != sequence) {
		return nil, Result{}, false
	}
	m.DiscontinuitySequence = uint64(sequence)
	kept := keepTarget(&m, was.list)
	whole, err := playlist.Merge(was.list, &m)
	if err != nil {
		return nil, Result{}, false
	}
	is := show(was, whole, up, by, now)
	if kept { // upstream's delta update skips more than viewers were promised
		return is, Result{Outcome: Kept, List: whole, Publishing: is.name()}, true
	}
	if by == 0 && up.added == 0 {
		return is, Result{}, true
	}
	return is, Result{Outcome: Kept, List: &m, Publishing: is.name()}, true
}

// keepTarget gives m the target duration that was shown if that is longer, and reports whether it is. One origin of a
// split may have raised it, and Apple's players stop at each change. An origin lowers it only with a new window.
func keepTarget(m, shown *playlist.Media) bool {
	if m.TargetDuration >= shown.TargetDuration {
		return false
	}
	m.TargetDuration = shown.TargetDuration
	if m.Control != nil && shown.Control != nil {
		c := *m.Control
		c.HoldBack, c.CanSkipUntil = shown.Control.HoldBack, shown.Control.CanSkipUntil
		m.Control = &c
	}
	return true
}

// show returns what is remembered of m, which was made of up by adding by to its discontinuity numbers.
func show(was *shown, m *playlist.Media, up upstream, by int64, now time.Time) *shown {
	is := &shown{list: m, textBytes: up.textBytes, publishing: up.publishing, generation: up.generation, shift: up.shift + by, offset: up.offset, added: up.added,
		leads: up.fromOrigin || by == 0, seen: now, grew: now}
	if was != nil && up.Skip != nil { // the skipped segments are from an earlier text
		is.textBytes = max(is.textBytes, was.textBytes)
	}
	if was != nil && was.publishing == up.publishing {
		is.resumed = was.resumed
	}
	if was != nil && !before(was.list, m) {
		is.grew = was.grew
	}
	return is
}

// addDiscontinuity puts a discontinuity before the first segment after last that has none, and reports
// whether there is such a segment.
func addDiscontinuity(m *playlist.Media, last uint64) bool {
	l := numbered{Media: m}
	for n := last + 1; l.at(n) != nil; n++ {
		if s := l.at(n); !s.Discontinuity {
			s.Discontinuity = true
			return true
		}
	}
	return false
}

// A seam is where upstream's version has to follow the one that was shown. They have numbers in common.
type seam struct {
	was     *shown
	ours    numbered
	up      upstream
	others  siblings
	resumes time.Time // upstream's date of the segment before which join has put a discontinuity
}

// agreement reports whether upstream lists all common numbers as they were shown, if by is added to its
// discontinuity numbers.
func (s *seam) agreement() (by int64, agrees bool) {
	first, last := max(s.ours.First(), s.up.First()), min(s.ours.last(), s.up.last())
	by = s.ours.timeline(last) - s.up.timeline(last)
	for n := first; n <= last; n++ {
		a, b := s.ours.at(n), s.up.at(n)
		switch {
		case s.ours.timeline(n) != s.up.timeline(n)+by, !sameParts(a, b), a.Gap && !b.Gap && n < s.up.Next():
			return by, false
		case keepsDate(a, b):
			return by, false
		case n == s.up.Next(): // upstream has only parts of it
		case n == s.ours.Next() && !s.continues(), n < s.ours.Next() && !identical(a, b):
			return by, false
		}
	}
	return by, true
}

// keepsDate reports whether a segment that was shown has a date of its own: [redate] has raised it, or the loser of a
// split dated it a few milliseconds off.
func keepsDate(ours, theirs *playlist.Segment) bool {
	by := ours.ProgramDateTime.Sub(theirs.ProgramDateTime)
	return !theirs.Gap && !theirs.ProgramDateTime.IsZero() && (by > 0 || -maxDrift <= by && by <= -time.Millisecond)
}

// partsLeaveInOrder reports whether upstream lists no parts that were shown to be gone, and lacks only the
// oldest of those that were shown (HLSbis 6.2.2). An origin that has caught up may lack recent ones.
func (s *seam) partsLeaveInOrder() bool {
	earlier := false
	for n := max(s.ours.First(), s.up.First()); n < min(s.ours.Next(), s.up.Next()); n++ {
		ours, theirs := len(s.ours.at(n).Parts) > 0, len(s.up.at(n).Parts) > 0
		if theirs && !ours || ours && !theirs && earlier {
			return false
		}
		earlier = earlier || theirs
	}
	return true
}

// continues reports whether upstream's segment with the last number that was shown has the same media,
// so that what follows it needs no discontinuity. Under other names that is so if one encoder feeds both
// origins: then discontinuity numbers, dates and durations agree.
func (s *seam) continues() bool {
	n := s.ours.last()
	a, b := s.ours.at(n), s.up.at(n)
	twins := s.twins(n)
	switch {
	case n < s.ours.Next():
		return identical(a, b) || twins && a.Duration == b.Duration
	case len(b.Parts) == 0: // its parts have left the playlist, or the origin has lost them
		return twins && b.Duration >= total(a.Parts)-time.Millisecond || b.Gap && b.URI == segmentOf(a.Parts[0].URI)
	}
	return (twins || a.Parts[0].URI == b.Parts[0].URI) && len(b.Parts) >= len(a.Parts) &&
		slices.EqualFunc(a.Parts, b.Parts[:len(a.Parts)], func(p, q playlist.Part) bool { return p.Duration == q.Duration })
}

// twins reports whether both have segment n at the same date and in the same timeline of their origins, and
// upstream's was not shown under an earlier number.
func (s *seam) twins(n uint64) bool {
	for i := s.ours.First(); i < n && s.up.offset > 0; i++ {
		if s.ours.at(i).URI == nameOf(s.up.at(n)) {
			return false
		}
	}
	sameShift := !s.up.fromOrigin && s.ours.timeline(n) == s.up.timeline(n) // an edge's shift may be one that begins later
	// Two origins may come to the same discontinuity number by different ways. Where each has begun a timeline of its
	// own, their dates continue from the same past, whatever media they have put on air.
	for i := n; i > max(s.ours.First(), s.up.First()) && !sameStart(s.ours.at(i), s.up.at(i)); i-- {
		if a, b := s.ours.at(i).Discontinuity, s.up.at(i).Discontinuity; a && b || a != b && !sameShift {
			return false
		}
	}
	return (sameShift || s.ours.timeline(n)-s.was.shift == s.up.timeline(n)-s.up.shift) && s.sameDate(n)
}

func (s *seam) sameDate(n uint64) bool {
	return s.ours.at(n).ProgramDateTime.Equal(s.up.at(n).ProgramDateTime.Add(s.was.lead))
}

// awaitNext is hold until upstream begins its next segment, whatever number viewers ask for.
func (s *seam) awaitNext() (*shown, Result) {
	res, is := s.hold(), *s.was
	is.await = &playlist.Directives{MSN: int64(s.up.last()+1) - s.up.added, Part: res.Await.Part}
	return &is, res
}

// hold returns the version that was shown, and which one to wait for.
func (s *seam) hold() Result {
	await := playlist.Directives{MSN: int64(max(s.ours.last(), s.up.last()) + 1), Part: -1}
	if s.up.PartTarget > 0 {
		await.Part = 0
	}
	return Result{Outcome: Held, List: s.was.list, Publishing: s.was.name(), Await: await}
}

// join returns the playlist that has the entries that were shown, as far as upstream's window reaches
// back, and upstream's after them; and what is added to the discontinuity numbers of those. Upstream's
// version is whole, and not behind. If resume has chosen its first segment, that is the number chosen; else 0.
func (s *seam) join(chosen uint64, now time.Time) (m *playlist.Media, by int64, outcome Outcome) {
	last := s.ours.last()
	ours, theirs := s.ours.at(last), s.up.at(last)
	open, from := last == s.ours.Next(), last+1
	// Our date stays. If upstream's gap for the open segment has another, the dates after it would jump.
	continues := chosen == 0 && theirs != nil && s.continues() && !(open && theirs.Gap && !s.sameDate(last))
	first := max(s.ours.First(), s.up.First())
	all := make([]playlist.Segment, 0, max(last, s.up.last())+1-first)
	for n := first; n <= last; n++ {
		all = append(all, *s.ours.at(n))
	}
	switch end := &all[len(all)-1]; {
	case continues:
		by, outcome = s.ours.timeline(last)-s.up.timeline(last), Kept
		if s.up.publishing != s.was.publishing && !sameName(ours, theirs, open) {
			outcome = Continued
		}
		if open {
			complete(end, theirs)
		}
	case open:
		// No origin has a segment of just these parts. Players that have fetched them need none.
		end.URI, end.Duration, end.Gap = segmentOf(end.Parts[0].URI), total(end.Parts), true
		fallthrough
	default:
		switch {
		case chosen > 0:
			from = chosen
		case !s.others.resumed.at.IsZero():
			from = s.nearest(s.others.resumed.date, last+1)
		case s.isStale():
			from, _ = s.whereChannelStood(now, s.firstUnseen(last+1, last+1))
		default:
			from = s.firstUnseen(last+1, last+1)
		}
		all = s.fill(all, from)
		outcome = Broken
		switch {
		case s.up.at(from) != nil:
			by, s.resumes = s.ours.timeline(last)+1-s.up.timeline(from), s.up.at(from).ProgramDateTime
		case !s.up.EndList:
			return nil, 0, Held
		}
	}
	kept := len(all)
	for n := from; s.up.at(n) != nil; n++ {
		all = append(all, *s.up.at(n))
		if n == from && !continues {
			all[len(all)-1].Discontinuity = true
		}
	}
	if chosen > 0 || !continues && !s.others.resumed.at.IsZero() || continues && ours.ProgramDateTime.After(theirs.ProgramDateTime) {
		redate(all, kept)
	}
	return s.playlist(s.lengthened(first, all)), by, outcome
}

// lengthened prepends entries that were shown to a list that begins with the number first, until it lasts three
// target durations (HLSbis 6.2.2). Gaps and short segments at a seam last less than upstream's of the same numbers.
func (s *seam) lengthened(first uint64, all []playlist.Segment) (uint64, []playlist.Segment) {
	lacks, from := 3*time.Duration(max(s.ours.TargetDuration, s.up.TargetDuration))*time.Second, first
	for i := range all {
		lacks -= all[i].Duration
	}
	for ; lacks > 0 && from > s.ours.First(); from-- {
		lacks -= s.ours.at(from - 1).Duration
	}
	return from, slices.Insert(all, 0, s.ours.Segments[from-s.ours.First():first-s.ours.First()]...)
}

// sameName reports whether upstream has the last entry that was shown under the same name.
func sameName(ours, theirs *playlist.Segment, open bool) bool {
	if i := len(ours.Parts) - 1; open {
		return i >= len(theirs.Parts) || ours.Parts[i].URI == theirs.Parts[i].URI
	}
	return ours.URI == theirs.URI
}

// complete adds to an open segment what upstream has of it beyond the parts that were shown.
func complete(open, theirs *playlist.Segment) {
	open.URI, open.Duration, open.Gap, open.ByteRange = theirs.URI, theirs.Duration, theirs.Gap, theirs.ByteRange
	if len(theirs.Parts) == 0 {
		open.Parts = nil
		return
	}
	open.Parts = slices.Concat(open.Parts, theirs.Parts[len(open.Parts):])
}

// segmentOf returns the name of the segment that a part belongs to: "e-7.m4s" for "e-7.p2.m4s".
func segmentOf(part string) string {
	stem, _, _ := strings.Cut(part, ".")
	return stem + path.Ext(part)
}

const (
	// maxRepeat is how far dates may go back at a discontinuity.
	maxRepeat = time.Second
	// clockTargets is from how many target durations on a difference of dates is one of clocks.
	clockTargets = 3
	// filler is the duration of a gap that stands for no time, as the origin makes them.
	filler = time.Millisecond
)

// firstUnseen returns the number of upstream's first segment from that one on whose time viewers have not
// seen, if it follows gaps for the numbers from next on: upstream's numbers may be ahead. If even upstream's
// newest segment is dated long before, its clock differs, and nothing is skipped.
func (s *seam) firstUnseen(from, next uint64) uint64 {
	end := s.ours.end()
	if end.Sub(s.up.at(s.up.last()).ProgramDateTime) > clockTargets*s.was.target() {
		return from
	}
	for s.up.at(from) != nil && end.Sub(s.up.at(from).ProgramDateTime) > maxRepeat-time.Duration(from-next)*filler {
		from++
	}
	return from
}

// fill adds to the entries that were shown gaps in place of upstream's segments before that number.
func (s *seam) fill(all []playlist.Segment, to uint64) []playlist.Segment {
	last := all[len(all)-1]
	end := last.ProgramDateTime.Add(last.Duration)
	for n := s.ours.last() + 1; n < to; n++ {
		all = append(all, playlist.Segment{URI: nameOf(s.up.at(n)), Duration: filler, ProgramDateTime: end, Gap: true, Map: last.Map, Key: last.Key})
		end = end.Add(filler)
	}
	return all
}

// partsListed is how many target durations from the end parts are listed (HLSbis 6.2.2).
const partsListed = 3

// playlist returns upstream's playlist with other segments, from the number first on. The last one is
// open if it has no URI.
func (s *seam) playlist(first uint64, all []playlist.Segment) *playlist.Media {
	m := *s.up.Media
	m.MediaSequence, m.DiscontinuitySequence, all[0].Discontinuity = first, uint64(s.ours.timeline(first)), false
	keepTarget(&m, s.ours.Media)
	m.Segments, m.Partial = all, nil
	var behind time.Duration
	if end := len(all) - 1; all[end].URI == "" {
		m.Segments, m.Partial, behind = all[:end], &all[end], total(all[end].Parts)
	}
	listed := m.PartTarget > 0
	for i := len(m.Segments) - 1; i >= 0; i-- {
		seg := &m.Segments[i]
		behind += seg.Duration
		shown, theirs := s.ours.at(first+uint64(i)), s.up.at(first+uint64(i))
		// Parts stay for as long as upstream lists them: else its playlists would never pass again.
		recent := behind <= partsListed*time.Duration(m.TargetDuration)*time.Second || theirs != nil && theirs.URI == seg.URI && len(theirs.Parts) > 0
		listed = listed && recent && (len(seg.Parts) > 0 || shown == nil || len(shown.Parts) == 0)
		if !listed {
			seg.Parts = nil
		}
	}
	// What a report tells never goes back.
	m.Reports = slices.Clone(m.Reports)
	for i, r := range m.Reports {
		for _, old := range s.ours.Reports {
			if old.URI == r.URI && (r.LastMSN < old.LastMSN || r.LastMSN == old.LastMSN && r.LastPart >= 0 && r.LastPart < old.LastPart) {
				m.Reports[i] = old
			}
		}
	}
	return &m
}
