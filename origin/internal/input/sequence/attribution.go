package sequence

import (
	"math"
	"time"

	"weir/origin/internal/input/pushed"
)

// An encoder that restarts reuses its names and numbers. The methods below decide which of its runs an
// upload belongs to.

// usable returns the upload for e: one of the current run that was not published under another number.
func (in *Intake) usable(e *Entry, f Files) *pushed.Upload {
	since := max(in.floor, in.published[e.Path].gen)
	u := f.After(e.Path, since)
	if e.Gap || u == nil || u.Generation <= since || !in.isOfCurrentRun(e, u, f) || in.isOfFormerRun(e, u) {
		return nil
	}
	return u
}

// isOfCurrentRun reports whether an upload can be of the current run rather than left over from an
// earlier one, of which perhaps no playlist ever came. The two have the same names and numbers, and
// often the same media times. A restarted encoder begins all its uploads after those of the previous run,
// so every upload that began after one proven to be of the new run is of it, too. For the rest, the times
// at which uploads began decide: those of one run begin almost at once, or in the order of their numbers.
func (in *Intake) isOfCurrentRun(e *Entry, u *pushed.Upload, f Files) bool {
	in.learnFromReplaced(u)
	if in.runNumber == 0 && in.floor == 0 || in.isProven(e.Path, u) || in.followsProven(u, f) {
		return true
	}
	if t := in.published[e.Path]; t.gen > 0 && t.run < in.runNumber && (u.Begun.Before(in.previousActive) || in.firstProven < math.MaxUint64) {
		return false // the previous run sent it again: the current one would have sent other bytes
	}
	if f.Arriving(e.Path) {
		return false
	}
	if before := in.firstOfRun.At.Sub(u.Begun); u.Generation < in.firstOfRun.Generation && before > reorderWindow && before > u.Begun.Sub(in.previousActive) {
		return false // it began closer to the previous run
	}
	if in.runUnpublished || u.Generation > in.newest.gen {
		return true
	}
	off, ok := in.startDeviation(e.Number, u)
	return !u.Begun.Before(in.newest.begun.Add(-in.Hold)) && !(ok && off > e.Duration && len(in.former) > 0)
}

// mayBeLeftover reports whether an upload may well be left over from the previous run, so that it is worth
// waiting a moment for another one: the previous run published the same bytes; or it was complete before the
// first segment of the current run began, by that segment's date; or it began long before the first upload
// of the current run.
func (in *Intake) mayBeLeftover(e *Entry, u *pushed.Upload) bool {
	if in.firstProven < math.MaxUint64 {
		return false
	}
	t, early, idle := in.published[e.Path], e.Date.Sub(u.Done), e.Listed.Sub(u.Done)
	return t.gen > 0 && t.run < in.runNumber && t.sum == u.Digest || in.runUnpublished && early > time.Second && idle > time.Second && early < StaleAfter ||
		u.Generation < in.firstOfRun.Generation && in.firstOfRun.At.Sub(u.Begun) > in.Hold
}

// learnFromReplaced detects a run before the first one that a playlist listed: u replaced an upload with
// other bytes.
func (in *Intake) learnFromReplaced(u *pushed.Upload) {
	if u != nil && in.runNumber == 0 && u.Replaced.Generation > in.floor {
		in.floor, in.previousActive = u.Replaced.Generation, u.Replaced.At
	}
}

// isProven reports whether an upload is certainly of the current run: an earlier run
// published other bytes under the same path. An encoder that only retries an upload sends the same bytes.
func (in *Intake) isProven(path string, u *pushed.Upload) bool {
	t := in.published[path]
	if u.Generation <= in.floor || t.gen == 0 || t.run == in.runNumber || t.sum == u.Digest {
		return false
	}
	if u.Generation < in.firstProven {
		in.firstProven, in.firstOfRun = u.Generation, pushed.Mark{Generation: u.Generation, At: u.Begun}
	}
	return true
}

// followsProven reports whether an upload began after one that is proven to be of the current run.
func (in *Intake) followsProven(u *pushed.Upload, f Files) bool {
	if u.Generation < in.firstProven && len(in.former) > 0 {
		for i := range in.queue {
			if x := f.Complete(in.queue[i].Path); x != nil && x.Generation < u.Generation && in.isProven(x.Path, x) {
				break
			}
		}
	}
	return u.Generation >= in.firstProven
}

// reorderWindow is how far uploads of one encoder may begin out of the order of their segments: each has
// a connection of its own.
const reorderWindow = 250 * time.Millisecond
