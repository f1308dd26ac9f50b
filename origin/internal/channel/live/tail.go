package live

import (
	"slices"
	"time"

	"weir/origin/internal/input/pushed"
)

// A Tail is the newest segments of a rendition.
type Tail struct {
	Whole []*Segment // oldest first
	Open  *Segment   // nil: none is
	Parts []Part     // of Open
}

// Match returns the newest segment that t and other have with the same bytes; nil: there is none, or other lags by
// so much that viewers would wait for it, or is far ahead, like a second FFmpeg that plays the same file.
func (t Tail) Match(other Tail, target time.Duration) (ours, theirs *Segment) {
	if n := len(t.Whole); t.Open != nil && n > 0 && t.Open.Timeline != t.Whole[n-1].Timeline { // its timeline has no whole one yet
		return t.matchOpen(other)
	}
	for i, ours := range slices.Backward(t.Whole) {
		for _, theirs := range other.Whole {
			if ours.Upload == nil || theirs.Upload == nil || ours.Start != theirs.Start || ours.Listed.Sub(theirs.Listed) > 2*target {
				continue
			}
			if ours.Upload.SameBytes(theirs.Upload) && (i == len(t.Whole)-1 || theirs.Listed.Sub(ours.Listed) < target/2) {
				return ours, theirs
			}
		}
	}
	return t.matchOpen(other) // other may have begun within the last whole one
}

// matchOpen is Match for the open segment. Media times cannot tell which of other's two newest it is, since an encoder
// that restarts uses them again.
func (t Tail) matchOpen(other Tail) (ours, theirs *Segment) {
	if t.beginsLike(other.Open, other.Parts) {
		return t.Open, other.Open
	}
	if n := len(other.Whole); n > 0 && t.beginsLike(other.Whole[n-1], other.Whole[n-1].Parts) {
		return t.Open, other.Whole[n-1]
	}
	return nil, nil
}

// beginsLike reports whether the open segment and s have the same bytes, as far as both have parts.
func (t Tail) beginsLike(s *Segment, parts []Part) bool {
	n := min(len(t.Parts), len(parts))
	return n > 0 && s.Upload.InMemory() && t.Parts[n-1].To == parts[n-1].To && pushed.SamePrefix(t.Open.Upload.Buffer, s.Upload.Buffer, parts[n-1].To)
}
