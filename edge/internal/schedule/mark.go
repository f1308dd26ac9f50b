package schedule

import (
	"strconv"
	"strings"
)

// A HighWaterMark is the newest version of a rendition that an edge has shown. It is sent to other edges,
// which from then on show nothing older. The zero HighWaterMark says nothing.
type HighWaterMark struct {
	Publishing    string // that the numbers belong to; "": upstream does not name it
	Next          uint64 // the number after the last segment
	Parts         int    // after that segment
	Sequence      uint64 // the first number
	Discontinuity uint64
}

// Limits of a mark as text. A publishing with another name is not sent.
const (
	maxMark       = 160 // bytes
	maxPublishing = 64  // letters, digits, ".", "_" and "-"
	maxMarkNumber = 1 << 53
	maxMarkParts  = 1 << 12
)

// Known reports whether the mark says anything.
func (m HighWaterMark) Known() bool { return m != HighWaterMark{} }

// Of reports whether the mark belongs to a version with the given number (see [Reach.Version]).
func (m HighWaterMark) Of(version uint16) bool {
	return m.Known() && Reach{Next: m.Next, Tail: m.Parts}.Version()|1 == version|1
}

// String returns the mark as it is sent: "publishing;next;parts;sequence;discontinuity". It is ""
// for one that cannot be sent.
func (m HighWaterMark) String() string {
	if !m.Known() || !m.valid() {
		return ""
	}
	b := make([]byte, 0, 96)
	b = append(b, m.Publishing...)
	for _, n := range [...]uint64{m.Next, uint64(m.Parts), m.Sequence, m.Discontinuity} {
		b = strconv.AppendUint(append(b, ';'), n, 10)
	}
	return string(b)
}

// ParseMark reads exactly what String writes: no sign, no space, no leading zero, and no number
// beyond its limit.
func ParseMark(s string) (m HighWaterMark, ok bool) {
	if len(s) > maxMark {
		return HighWaterMark{}, false
	}
	name, rest, ok := strings.Cut(s, ";")
	if !ok {
		return HighWaterMark{}, false
	}
	m.Publishing = name
	var parts uint64
	for i, n := range [...]*uint64{&m.Next, &parts, &m.Sequence, &m.Discontinuity} {
		var digits string
		digits, rest, ok = strings.Cut(rest, ";")
		if ok != (i < 3) {
			return HighWaterMark{}, false
		}
		if *n, ok = parseNumber(digits); !ok {
			return HighWaterMark{}, false
		}
	}
	if parts > maxMarkParts {
		return HighWaterMark{}, false
	}
	m.Parts = int(parts)
	if !m.Known() || !m.valid() {
		return HighWaterMark{}, false
	}
	return m, true
}

// parseNumber reads digits without a leading zero, of a number below maxMarkNumber.
func parseNumber(s string) (n uint64, ok bool) {
	if s == "" || len(s) > 1 && s[0] == '0' {
		return 0, false
	}
	for i := range len(s) {
		c := s[i] - '0'
		if c > 9 {
			return 0, false
		}
		n = 10*n + uint64(c)
		if n >= maxMarkNumber {
			return 0, false
		}
	}
	return n, true
}

// valid reports whether the mark keeps to its limits.
func (m HighWaterMark) valid() bool {
	if len(m.Publishing) > maxPublishing || m.Parts < 0 || m.Parts > maxMarkParts ||
		m.Next >= maxMarkNumber || m.Sequence > m.Next || m.Discontinuity >= maxMarkNumber {
		return false
	}
	for i := range len(m.Publishing) {
		c := m.Publishing[i]
		if !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-') {
			return false
		}
	}
	return true
}

func (m HighWaterMark) internal() versionSpan {
	return versionSpan{publishing: m.Publishing, sequence: m.Sequence, next: m.Next, discontinuity: m.Discontinuity, parts: m.Parts}
}

func (m versionSpan) exported() HighWaterMark {
	return HighWaterMark{m.publishing, m.next, m.parts, m.sequence, m.discontinuity}
}

// olderThan reports whether a version with mark m is older than the version h that another edge has
// shown. If upstream names publishings all numbers of a newer version are at least as high,
// whichever origin sends it. Otherwise only the ends can be compared, since the windows of foreign
// origins differ. The end of a programme is not compared: players that have seen it do not return,
// and it may go on.
func (m versionSpan) olderThan(h HighWaterMark) bool {
	switch {
	case m.publishing != h.Publishing:
		return false
	case m.next != h.Next:
		return m.next < h.Next
	case m.parts < h.Parts:
		return true
	}
	return m.publishing != "" && (m.sequence < h.Sequence || m.discontinuity < h.Discontinuity)
}
