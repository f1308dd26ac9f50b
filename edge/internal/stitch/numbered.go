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
		switch {
		case at.IsZero():
		case n == l.Next():
			at = at.Add(total(s.Parts))
		default:
			at = at.Add(s.Duration)
		}
	}
	return at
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
	fromOrigin bool
	textBytes  int
}

// uniqueNames reports whether segments are named as by weir's origin: by their epoch and number.
func (up upstream) uniqueNames() bool {
	return strings.Contains(up.at(up.Next()-1).URI, "-"+strconv.FormatUint(up.Next()-1, 10)+".")
}

// maxTimeline bounds discontinuity numbers, so that sums of them cannot overflow.
const maxTimeline = 1 << 40

// parse reads a version. It reports false for anything but a live playlist.
func parse(text []byte, publishing string) (up upstream, ok bool) {
	m, err := playlist.ParseUpdate(text)
	if err != nil || len(m.Segments) == 0 || m.Type != "" || m.DiscontinuitySequence > maxTimeline {
		return up, false
	}
	name, shift, shifted := strings.Cut(publishing, shiftMark)
	if shifted {
		if up.shift, err = strconv.ParseInt(shift, 10, 32); err != nil {
			return up, false
		}
	}
	up.numbered, up.publishing, up.textBytes = number(m), strings.Clone(name), len(text)
	return up, true
}
