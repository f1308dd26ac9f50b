package uploads

import (
	"time"

	"weir/origin/internal/input/paths"
)

// FFmpeg uploads without Content-Length, so that an upload proves too large only at the limit, when
// all of that has been received. The next segment of the rendition will be no smaller, as a rule:
// so the next one is refused before its body, then one is tried, then two are refused, then four.
// Where a rendition has segments that fit, a single large one proves nothing. An upload with
// Content-Length, one of an encoder that was restarted and one after the limit was raised are tried
// at once, so that a corrected encoder or config takes effect. The same holds for an upload that
// does not fit into what is left of its channel's memory, until more is free.

// Oversized are the renditions of a channel whose last upload was too large, by the stem of its path.
type Oversized map[string]*oversize

type oversize struct {
	number    uint64 // of the file that was refused
	limit     int64  // bytes that it was allowed
	came      int64  // bytes received when the channel's memory was used up; 0: it exceeded limit
	skips     int    // how many uploads after it are refused unread
	skipsLeft int    // how many of these are still to be refused
	until     time.Time
}

// RetryOversizedAfter is how long after a refusal the next upload is tried at the latest.
const RetryOversizedAfter = 30 * time.Second

const maxOversized = 4 * MaxRenditions

// Note records that a file was refused: it exceeded limit or, if came is not 0, the channel's
// memory was used up after so many bytes. others: the rendition has files that fit.
func (x Oversized) Note(path string, limit, came int64, others bool, now time.Time) {
	stem, number, ok := paths.Stem(path)
	if !ok {
		return // without a number the next segment cannot be recognized
	}
	was := x[stem]
	if was == nil && len(x) >= maxOversized {
		clear(x)
	}
	skips := 0
	switch {
	case was != nil && number >= was.number:
		more := 2
		if came > 0 { // it is tried again as soon as there is room for so many bytes
			more = 8
		}
		skips = min(max(1, more*was.skips), 1<<10)
	case !others:
		skips = 1
	}
	x[stem] = &oversize{number, limit, came, skips, skips, now.Add(RetryOversizedAfter)}
}

// Skip reports whether to refuse a file unread that may have limit bytes, and what came is for the
// refused one before it. If the number in its name went back, the encoder was restarted, and the
// file is tried.
func (x Oversized) Skip(path string, limit int64, now time.Time) (skip bool, came int64) {
	if len(x) == 0 {
		return false, 0
	}
	stem, number, _ := paths.Stem(path)
	was := x[stem]
	if was == nil || number < was.number || limit > was.limit || was.skipsLeft == 0 || now.After(was.until) {
		return false, 0
	}
	was.skipsLeft--
	return true, was.came
}

// Forget removes what is recorded of a file's rendition, since the file was not too large.
func (x Oversized) Forget(path string) {
	if len(x) > 0 {
		stem, _, _ := paths.Stem(path)
		delete(x, stem)
	}
}
