package stitch

import (
	"strconv"
	"strings"
	"time"

	"weir/playlist"
)

// numbered is a playlist whose segments are found by their numbers. The open segment, of which only
// parts are listed, is one of them.
type numbered struct {
	*playlist.Media
	timelines []int64 // the discontinuity number of each segment
}

func number(m *playlist.Media) numbered {
	l := numbered{m, make([]int64, 0, len(m.Segments)+1)}
	timeline := int64(m.DiscontinuitySequence) // weir's origin skips no discontinuity in a delta update
	for n := m.First(); l.at(n) != nil; n++ {
		if l.at(n).Discontinuity {
			timeline++
		}
		l.timelines = append(l.timelines, timeline)
	}
	return l
}

// at returns segment n; nil if it is not listed.
func (l numbered) at(n uint64) *playlist.Segment {
	switch {
	case n >= l.First() && n < l.Next():
		return &l.Segments[n-l.First()]
	case n == l.Next() && openParts(l.Media) > 0:
		return l.Partial
	}
	return nil
}

// timeline returns the discontinuity number of segment n, which is listed.
func (l numbered) timeline(n uint64) int64 { return l.timelines[n-l.First()] }

// last returns the highest number that is listed.
func (l numbered) last() uint64 { return l.First() + uint64(len(l.timelines)) - 1 }

// end returns the date at which the listed media end; zero if there are no dates.
func (l numbered) end() (at time.Time) {
	for n := l.First(); l.at(n) != nil; n++ {
		s := l.at(n)
		if !s.ProgramDateTime.IsZero() {
			at = s.ProgramDateTime
		}
		if !at.IsZero() {
			at = at.Add(length(s))
		}
	}
	return at
}

// length returns the duration of a segment, or of the parts of an open one.
func length(s *playlist.Segment) time.Duration {
	if s.URI == "" {
		return total(s.Parts)
	}
	return s.Duration
}

func openParts(m *playlist.Media) int {
	if m.Partial == nil || m.EndList {
		return 0
	}
	return len(m.Partial.Parts)
}

// before reports whether a ends before b does.
func before(a, b *playlist.Media) bool {
	return a.Next() < b.Next() || a.Next() == b.Next() && openParts(a) < openParts(b)
}

// identical reports whether two complete segments are the same one.
func identical(a, b *playlist.Segment) bool { return a.URI == b.URI && a.Duration == b.Duration }

// sameStart reports whether both segments begin with the same media: they have one name, or a part in common. That
// need not be the first, if the edge has continued a segment with the other origin's parts.
func sameStart(a, b *playlist.Segment) bool {
	for i := range min(len(a.Parts), len(b.Parts)) {
		if a.Parts[i].URI == b.Parts[i].URI {
			return true
		}
	}
	return nameOf(a) == nameOf(b)
}

// sameParts reports whether the parts that both segments list are the same ones.
func sameParts(a, b *playlist.Segment) bool {
	for i := range min(len(a.Parts), len(b.Parts)) {
		if a.Parts[i].URI != b.Parts[i].URI {
			return false
		}
	}
	return true
}

func total(parts []playlist.Part) (d time.Duration) {
	for i := range parts {
		d += parts[i].Duration
	}
	return d
}

// upstream is a version as upstream sent it.
type upstream struct {
	numbered
	publishing string // as the origin names it
	shift      int64  // that edges on its way have added to the origin's discontinuity numbers
	offset     int64  // that edges have added to the origin's media sequence numbers
	added      int64  // how much of that this edge has added
	generation uint64
	fromOrigin bool
	textBytes  int
}

// uniqueNames reports whether segments are named as by weir's origin: by their epoch and number. An
// edge renumbers no others.
func (up upstream) uniqueNames() bool {
	return up.offset > 0 || strings.Contains(up.at(up.Next()-1).URI, "-"+strconv.FormatUint(up.Next()-1, 10)+".")
}

// maxTimeline and maxNumber bound discontinuity and media sequence numbers, so that sums of them cannot overflow.
const maxTimeline, maxNumber = 1 << 40, 1 << 60

// cutNumber returns a name without the mark and the number after it, and that number; 0 if there is no mark.
func cutNumber(name, mark string) (rest string, n int64, ok bool) {
	rest, digits, found := strings.Cut(name, mark)
	if !found {
		return name, 0, true
	}
	n, err := strconv.ParseInt(digits, 10, 32)
	return rest, n, err == nil
}

// parse reads a version. It reports false for anything but a live playlist.
func parse(text []byte, publishing string) (up upstream, ok bool) {
	m, err := playlist.ParseUpdate(text)
	if err != nil || len(m.Segments) == 0 || m.Type != "" || m.DiscontinuitySequence > maxTimeline {
		return up, false
	}
	name, shift, ok := cutNumber(publishing, shiftMark)
	name, offset, valid := cutNumber(name, offsetMark)
	if !ok || !valid || offset < 0 || uint64(offset) > m.MediaSequence || m.MediaSequence > maxNumber {
		return up, false
	}
	up.shift, up.offset = shift, offset
	up.numbered, up.publishing, up.textBytes = number(m), strings.Clone(name), len(text)
	return up, true
}
