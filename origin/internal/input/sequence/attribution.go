package sequence

import (
	"math"
	"time"

	"weir/origin/internal/input/pushed"
)

// An encoder that restarts reuses its names and numbers. The methods below decide which of its runs an
// upload belongs to.

// usable returns the upload for e: one of the current run that was not published under another number.
func (rb *ReorderBuffer) usable(e *Entry, f Files) *pushed.Upload {
	since := max(rb.floor, rb.published[e.Path].gen)
	u := f.After(e.Path, since)
	if e.Gap || u == nil || u.Generation <= since || !rb.isOfCurrentRun(e, u, f) || rb.isOfFormerRun(e, u) {
		return nil
	}
	return u
}

// isOfCurrentRun reports whether an upload can be of the current run rather than left over from an
// earlier one, of which perhaps no playlist ever came. The two have the same names and numbers, and
// often the same media times. A restarted encoder begins all its uploads after those of the previous run,
// so every upload that began after one proven to be of the new run is of it, too. For the rest, the times
// at which uploads began decide: those of one run begin almost at once, or in the order of their numbers.
func (rb *ReorderBuffer) isOfCurrentRun(e *Entry, u *pushed.Upload, f Files) bool {
	rb.learnFromReplaced(u)
	if rb.runNumber == 0 && rb.floor == 0 || rb.isProven(e.Path, u) || rb.followsProven(u, f) {
		return true
	}
	if t := rb.published[e.Path]; t.gen > 0 && t.run < rb.runNumber && (u.Begun.Before(rb.previousActive) || rb.firstProven < math.MaxUint64) {
		return false // the previous run sent it again: the current one would have sent other bytes
	}
	if f.Arriving(e.Path) {
		return false
	}
	if before := rb.firstOfRun.At.Sub(u.Begun); u.Generation < rb.firstOfRun.Generation && before > reorderWindow && before > u.Begun.Sub(rb.previousActive) {
		return false // it began closer to the previous run
	}
	if rb.runUnpublished || u.Generation > rb.newest.gen {
		return true
	}
	off, ok := rb.startDeviation(e.Number, u)
	return !u.Begun.Before(rb.newest.begun.Add(-rb.Hold)) && !(ok && off > e.Duration && len(rb.former) > 0)
}

// mayBeLeftover reports whether an upload may well be left over from the previous run, so that it is worth
// waiting a moment for another one: the previous run published the same bytes; or it was complete before the
// first segment of the current run began, by that segment's date; or it began long before the first upload
// of the current run.
func (rb *ReorderBuffer) mayBeLeftover(e *Entry, u *pushed.Upload) bool {
	if rb.firstProven < math.MaxUint64 {
		return false
	}
	t, early, idle := rb.published[e.Path], e.Date.Sub(u.Done), e.Listed.Sub(u.Done)
	return t.gen > 0 && t.run < rb.runNumber && t.sum == u.Digest || rb.runUnpublished && early > time.Second && idle > time.Second && early < StaleAfter ||
		u.Generation < rb.firstOfRun.Generation && rb.firstOfRun.At.Sub(u.Begun) > rb.Hold
}

// learnFromReplaced detects a run before the first one that a playlist listed: u replaced an upload with
// other bytes.
func (rb *ReorderBuffer) learnFromReplaced(u *pushed.Upload) {
	if u != nil && rb.runNumber == 0 && u.Replaced.Generation > rb.floor {
		rb.floor, rb.previousActive = u.Replaced.Generation, u.Replaced.At
	}
}

// isProven reports whether an upload is certainly of the current run: an earlier run
// published other bytes under the same path. An encoder that only retries an upload sends the same bytes.
func (rb *ReorderBuffer) isProven(path string, u *pushed.Upload) bool {
	t := rb.published[path]
	if u.Generation <= rb.floor || t.gen == 0 || t.run == rb.runNumber || t.sum == u.Digest {
		return false
	}
	if u.Generation < rb.firstProven {
		rb.firstProven, rb.firstOfRun = u.Generation, pushed.Arrival{Generation: u.Generation, At: u.Begun}
	}
	return true
}

// followsProven reports whether an upload began after one that is proven to be of the current run.
func (rb *ReorderBuffer) followsProven(u *pushed.Upload, f Files) bool {
	if u.Generation < rb.firstProven && len(rb.former) > 0 {
		for i := range rb.queue {
			if x := f.Complete(rb.queue[i].Path); x != nil && x.Generation < u.Generation && rb.isProven(x.Path, x) {
				break
			}
		}
	}
	return u.Generation >= rb.firstProven
}

// reorderWindow is how far uploads of one encoder may begin out of the order of their segments: each has
// a connection of its own.
const reorderWindow = 250 * time.Millisecond
