package bench

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"weir/playlist"
)

// low is what a Rulebook remembers of a low-latency playlist. Violations are named by rows
// of the conformance matrix: LL-01 what is promised, LL-02 lengths of parts, LL-03 parts and
// their segment, LL-04 parts that leave, LL-07 hints, LL-22 and LL-23 delta updates, LL-27
// reports, LL-28 order, LL-29 the end.
type low struct {
	whole   *playlist.Media // the last version, for delta updates
	target  time.Duration   // PART-TARGET
	parts   map[uint64]*parent
	reports map[string]playlist.Report
	next    uint64 // number behind the last whole segment
	open    int    // parts of it
	hint    string // of part number open of segment next; "": none
}

// parent is a segment as its parts were listed.
type parent struct {
	parts []playlist.Part
	whole bool
	gone  bool       // they are listed no more
	long  int        // parts that were held to the least length
	head  remembered // what was said of it before it was whole
}

// Read parses the text of a version, merges it with the one before if it is a delta update,
// and returns the whole playlist and what it breaks. An error means that there is none: the
// text is no playlist, or an update of one that this reader never had.
func (r *Rulebook) Read(text []byte) (m *playlist.Media, broken []string, err error) {
	update, err := playlist.ParseUpdate(text)
	switch {
	case errors.Is(err, playlist.ErrAfterPart):
		return nil, []string{"LL-28: " + err.Error()}, err
	case err != nil:
		return nil, nil, err
	}
	if m, err = playlist.Merge(r.low.whole, update); err != nil {
		return nil, []string{"LL-22: " + err.Error()}, err
	}
	if update.Skip != nil {
		broken = checkUpdate(update)
	}
	r.low.whole = m
	return m, append(broken, r.Check(m)...), nil
}

// checkUpdate holds a delta update to what it may leave out.
func checkUpdate(u *playlist.Media) (broken []string) {
	var kept time.Duration
	for i := range u.Segments {
		kept += u.Segments[i].Duration
	}
	switch {
	case u.EndList:
		broken = append(broken, "LL-24: a playlist that has ended came as a delta update")
	case u.Control == nil || u.Control.CanSkipUntil == 0:
		broken = append(broken, "LL-24: a delta update without CAN-SKIP-UNTIL")
	case kept < u.Control.CanSkipUntil:
		broken = append(broken, fmt.Sprintf("LL-23: %v were kept, less than CAN-SKIP-UNTIL %v", kept, u.Control.CanSkipUntil))
	}
	if least := 9; u.Version < least || u.Skip.Removed != nil && u.Version < least+1 {
		broken = append(broken, fmt.Sprintf("LL-22: a delta update of version %d", u.Version))
	}
	return broken
}

// check holds a version to the rules of low latency.
func (l *low) check(m *playlist.Media, fetch func(uri string) error, say func(string, ...any)) {
	if l.parts == nil {
		l.parts, l.reports = map[uint64]*parent{}, map[string]playlist.Report{}
	}
	l.promises(m, say)
	listed := l.lists(m, fetch, say)
	l.leaving(m, say)
	l.hints(m, listed, say)
	l.checkReports(m, say)
	for n := range l.parts {
		if n < m.MediaSequence {
			delete(l.parts, n)
		}
	}
}

// promises are SERVER-CONTROL and PART-INF.
func (l *low) promises(m *playlist.Media, say func(string, ...any)) {
	target, c := time.Duration(m.TargetDuration)*time.Second, m.Control
	if c == nil {
		c = &playlist.Control{}
	}
	if m.PartTarget > 0 && c.PartHoldBack < 3*m.PartTarget-time.Millisecond {
		say("LL-01: PART-HOLD-BACK %v is less than three PART-TARGETs of %v", c.PartHoldBack, m.PartTarget)
	}
	if c.HoldBack > 0 && c.HoldBack < 3*target {
		say("LL-01: HOLD-BACK %v is less than three TARGETDURATIONs of %v", c.HoldBack, target)
	}
	if c.CanSkipUntil > 0 && c.CanSkipUntil < 6*target {
		say("LL-01: CAN-SKIP-UNTIL %v is less than six TARGETDURATIONs of %v", c.CanSkipUntil, target)
	}
	if c.CanSkipDateRanges && c.CanSkipUntil == 0 {
		say("LL-01: CAN-SKIP-DATERANGES without CAN-SKIP-UNTIL")
	}
	if l.target > 0 && m.PartTarget != l.target && !m.EndList {
		say("LL-01: PART-TARGET went from %v to %v", l.target, m.PartTarget)
	}
	l.target = max(l.target, m.PartTarget)
}

// lists holds the parts of each segment to what was said of them. It reports whether there
// are any.
func (l *low) lists(m *playlist.Media, fetch func(uri string) error, say func(string, ...any)) (any bool) {
	disc := m.DiscontinuitySequence
	segment := func(n uint64, s *playlist.Segment, whole bool) {
		if s.Discontinuity {
			disc++
		}
		if len(s.Parts) > 0 {
			any = true
		}
		p := l.parts[n]
		if p == nil {
			if len(s.Parts) == 0 {
				return
			}
			p = &parent{head: headOf(s, disc)}
			l.parts[n] = p
		}
		p.update(n, s, whole, headOf(s, disc), m.PartTarget, fetch, say)
	}
	for i := range m.Segments {
		segment(m.MediaSequence+uint64(i), &m.Segments[i], true)
	}
	if m.Partial != nil {
		segment(m.Next(), m.Partial, false)
	}
	switch {
	case any && m.PartTarget == 0:
		say("LL-01: parts without PART-INF")
	case any && m.EndList:
		say("LL-29: parts in a playlist that has ended")
	}
	return any
}

// headOf is what a segment's parts need to be played, and what may not be different later.
func headOf(s *playlist.Segment, disc uint64) remembered {
	h := remembered{discontinuity: disc, date: s.ProgramDateTime}
	if s.Map != nil {
		h.section = s.Map.URI
	}
	return h
}

// update is a segment in the next version.
func (p *parent) update(n uint64, s *playlist.Segment, whole bool, head remembered, target time.Duration, fetch func(string) error, say func(string, ...any)) {
	if !s.Gap && (head.section != p.head.section || head.discontinuity != p.head.discontinuity || !head.date.Equal(p.head.date)) {
		say("LL-28: of segment %d it was said %v, and now %v", n, p.head, head)
		p.head = head
	}
	now := s.Parts
	switch {
	case len(now) == 0:
		p.whole, p.gone = p.whole || whole, true
		return
	case p.gone:
		say("LL-04: parts of segment %d are back", n)
	case len(now) < len(p.parts):
		say("LL-03: segment %d had %d parts, and has %d", n, len(p.parts), len(now))
	case p.whole && len(now) > len(p.parts) && len(p.parts) > 0:
		say("LL-03: segment %d was whole with %d parts, and has %d", n, len(p.parts), len(now))
	}
	for i := range now {
		q := &now[i]
		if i < len(p.parts) {
			if old := &p.parts[i]; q.URI != old.URI || q.Duration != old.Duration || q.Independent != old.Independent || q.Gap && !old.Gap || old.Gap && !q.Gap {
				say("LL-03: part %d of segment %d was %+v, and is %+v", i, n, *old, *q)
			}
			continue
		}
		if q.Duration > target+time.Microsecond && target > 0 {
			say("LL-02: part %d of segment %d lasts %v, more than PART-TARGET %v", i, n, q.Duration, target)
		}
		if fetch != nil && !q.Gap {
			if err := fetch(q.URI); err != nil {
				say("P12: part %d of segment %d: %v", i, n, err)
			}
		}
	}
	// "The duration of a Partial Segment MUST be at least 85% of the Part Target Duration, with
	// the exception of Partial Segments with the INDEPENDENT=YES or GAP=YES attributes, Partial
	// Segments that are directly followed by one with GAP=YES, and the final Partial Segment of
	// any Parent Segment" (HLSbis 4.4.4.9). The last may be the final one.
	for ; p.long < len(now)-1; p.long++ {
		q, next := &now[p.long], &now[p.long+1]
		if q.Duration*100 < target*85 && !q.Independent && !q.Gap && !next.Gap {
			say("LL-02: part %d of segment %d lasts %v, less than 85 %% of PART-TARGET %v", p.long, n, q.Duration, target)
		}
	}
	if whole && !p.whole {
		var total time.Duration
		for i := range now {
			total += now[i].Duration
		}
		if (total - s.Duration).Abs() > time.Millisecond {
			say("LL-03: the parts of segment %d last %v, and it lasts %v", n, total, s.Duration)
		}
	}
	p.parts, p.whole = now, whole
}

// leaving: "EXT-X-PART tags SHOULD be removed from the Playlist after they are greater than
// three Target Durations from the end of the Playlist" (HLSbis 6.2.2), in order. One more
// target duration is let pass: servers look when a segment ends.
func (l *low) leaving(m *playlist.Media, say func(string, ...any)) {
	var behind time.Duration
	listed := true
	if m.Partial != nil {
		for i := range m.Partial.Parts {
			behind += m.Partial.Parts[i].Duration
		}
	}
	for i := len(m.Segments) - 1; i >= 0; i-- {
		n, s := m.MediaSequence+uint64(i), &m.Segments[i]
		if len(s.Parts) > 0 && behind > 4*time.Duration(m.TargetDuration)*time.Second {
			say("LL-04: parts of segment %d are still listed, %v from the end", n, behind)
		}
		if len(s.Parts) > 0 && !listed {
			say("LL-04: parts of segment %d are listed, and those of a later one no more", n)
		}
		if p := l.parts[n]; p != nil && p.gone {
			listed = false
		}
		behind += s.Duration
	}
}

// hints: "A server that adds a Partial Segment [...] MUST add a hint to the next", and what it
// hinted at is what comes, unless the segment ended.
func (l *low) hints(m *playlist.Media, parts bool, say func(string, ...any)) {
	var hints []string
	for _, h := range m.Hints {
		if !h.Map {
			hints = append(hints, h.URI)
		}
	}
	if m.EndList && len(m.Hints) > 0 {
		say("LL-29: a hint in a playlist that has ended")
	}
	if parts && !m.EndList && len(hints) != 1 {
		say("LL-07: %d hints at the next part", len(hints))
	}
	at := func(n uint64) []playlist.Part {
		switch {
		case n == m.Next() && m.Partial != nil:
			return m.Partial.Parts
		case n >= m.MediaSequence && n < m.Next():
			return m.Segments[n-m.MediaSequence].Parts
		}
		return nil
	}
	if came := at(l.next); l.hint != "" && l.open < len(came) && came[l.open].URI != l.hint {
		say("LL-07: part %d of segment %d is %s, and %s was hinted at", l.open, l.next, came[l.open].URI, l.hint)
	}
	next, open := m.Next(), len(at(m.Next()))
	if next == l.next && open < l.open && !m.EndList {
		say("LL-27: the end went back from part %d of segment %d to part %d", l.open-1, l.next, open-1)
	}
	l.next, l.open, l.hint = next, open, ""
	if len(hints) == 1 {
		l.hint = hints[0]
	}
	for n := range l.parts {
		for i, p := range at(n) {
			if p.URI == l.hint {
				say("LL-07: the hint is at part %d of segment %d, which is listed", i, n)
			}
		}
	}
}

// checkReports holds rendition reports to those before: what they tell goes forward.
func (l *low) checkReports(m *playlist.Media, say func(string, ...any)) {
	seen := map[string]bool{}
	for _, r := range m.Reports {
		if seen[r.URI] {
			say("LL-27: two reports of %s", r.URI)
		}
		seen[r.URI] = true
		if strings.Contains(r.URI, ":") || strings.HasPrefix(r.URI, "/") {
			say("LL-27: the report of %s is not relative", r.URI)
		}
		old, known := l.reports[r.URI]
		// Without LAST-PART there are no parts any more: the segment is whole.
		back := r.LastMSN == old.LastMSN && r.LastPart >= 0 && r.LastPart < old.LastPart
		if known && (back || r.LastMSN < old.LastMSN) {
			say("LL-27: %s went back from %d.%d to %d.%d", r.URI, old.LastMSN, old.LastPart, r.LastMSN, r.LastPart)
		}
		l.reports[r.URI] = r
	}
}
