package schedule

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// A versionSpan is the position of a version: the numbers of its first and last segment.
type versionSpan struct {
	publishing    string // that the numbers belong to, if upstream names it
	sequence      uint64 // the first number
	next          uint64 // the number after the last
	discontinuity uint64
	parts         int // after the last segment
	end           bool
}

// An order is the relation of a version to the newest known one.
type order uint8

const (
	same     order = iota // equally new
	ahead                 // newer, and nothing went back
	behind                // older
	reversed              // equally new or newer, but a value went back that must not
)

// compareTo returns the order of m relative to was.
func (m versionSpan) compareTo(was versionSpan) order {
	back := m.sequence < was.sequence || m.discontinuity < was.discontinuity
	switch {
	case m.next < was.next:
		return behind
	case m.next > was.next:
		if back {
			return reversed
		}
		return ahead
	case m.parts < was.parts || was.end && !m.end:
		return behind
	case back:
		return reversed
	case m.parts > was.parts || m.end && !was.end || m.sequence > was.sequence || m.discontinuity > was.discontinuity:
		return ahead
	}
	return same
}

// A suspect is a version that went back and may be a restart.
type suspect struct {
	since time.Time // zero: there is none
	named string    // its publishing
	next  uint64    // the number after the last segment, when it was first seen
}

// LagTargets is for how many target durations the newer copy is served while upstream only has
// older ones.
const LagTargets = 3

// A Verdict is the result for a version.
type Verdict uint8

// The verdicts.
const (
	First     Verdict = iota // the rendition was not known
	Same                     // the version was known
	Newer                    // the next version
	Restarted                // the numbers began anew
	Older                    // older than the version shown before: it must not be shown
	Ignored                  // too large for the Book: the rendition is not known
)

func (v Verdict) String() string {
	return [...]string{"first", "same", "newer", "restarted", "older", "ignored"}[v]
}

// compare compares a version with mark m, whose last URI is last, with the newest one.
//
// A version that is older and ends with a known segment lags. Any other that went back may be a
// restart, or another origin with numbers of its own: it counts as a restart if it is still there a
// target duration later and nothing newer came in the meantime. That also holds for a publishing
// that upstream names: the numbers of weir's origin never go back, so that lower ones come from
// another origin.
//
// A restarted encoder may use its old names again, and then looks like an origin that lags. But no
// origin that is still running lags that far.
func (r *rendition) compare(m versionSpan, last string, now time.Time) Verdict {
	how := m.compareTo(r.mark)
	named := m.publishing != "" && r.mark.publishing != "" && m.publishing != r.mark.publishing && !(how == behind && r.sameStream(m, last))
	resumed := r.mark.end && !m.end && m.next == r.mark.next // ENDLIST is gone, and that is all
	lags := how == behind && !named && !resumed && (r.dated || r.lists(last))
	switch {
	case how == same && !named:
		r.laggingSince, r.suspect = time.Time{}, suspect{}
		return Same
	case how == ahead || how == same:
		return Newer
	case lags && !r.tooFarBehind(m):
		return Older
	case r.suspect.since.IsZero() || r.suspect.named != m.publishing || m.next < r.suspect.next:
		r.suspect = suspect{now, m.publishing, m.next}
		return Older
	case now.Sub(r.suspect.since) < r.target:
		return Older
	case lags && m.next == r.suspect.next: // and it does not move: that origin has stopped
		return Older
	case resumed || how == reversed && !named:
		return Newer
	}
	return Restarted
}

// sameStream reports whether a version of another publishing, whose last URI is last, is an earlier one of
// this playlist all the same. A pair of origins goes on under a new publishing when its leader changes,
// and never uses a name twice that has the segment's number after a hyphen. An edge that has renumbered
// such segments says so by ".n" in the publishing.
func (r *rendition) sameStream(m versionSpan, last string) bool {
	unique := strings.Contains(last, "-"+strconv.FormatUint(m.next-1, 10)+".") || strings.Contains(m.publishing, ".n")
	return m.publishing != "" && unique && r.lists(last)
}

// maxLag is how many segments a running origin may lag behind another, if the window does not say.
const maxLag = 12

// tooFarBehind reports whether m lists only segments that are older than those of any origin that
// merely lags.
func (r *rendition) tooFarBehind(m versionSpan) bool {
	if r.dated {
		return r.mark.next-m.next > maxLag*uint64(r.target/time.Second)
	}
	return m.next <= r.mark.sequence || r.mark.next-m.next > maxLag
}

// lists reports whether a segment of that name is listed, or was until lately.
func (r *rendition) lists(uri string) bool {
	return slices.ContainsFunc(r.entries, func(e entry) bool { return e.uri == uri }) || slices.Contains(r.removedURIs, uri)
}
