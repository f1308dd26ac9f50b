package packager

import (
	"time"

	"weir/origin/internal/channel/live"
	"weir/origin/internal/storage/recording"
)

// An outrun says how far the process before may have published beyond its log, as when its disk was full or hung.
// Viewers get no playlist of the rendition until it has come as far.
type outrun struct {
	until     time.Time     // when they get it all the same; zero: never, since the log is known to be behind
	edge      time.Time     // that a live encoder has reached by the restart
	next      uint64        // the first number that it cannot have used
	each      time.Duration // how long its segments lasted
	planned   time.Time     // when the fill of its hole was first planned; zero: it was not
	ended     bool          // the log says that the stream has ended
	continues bool          // the encoder has gone on where the log ends, so it may have paused
}

// burstGap is the longest pause between the segments of an encoder that catches up.
const burstGap = 500 * time.Millisecond

// newOutrun returns the outrun of a rendition that has just been restored, and has skipped its numbers. clean: the
// process before has ended in order.
//
// A disk that hangs or is broken takes no mark, so its log looks like that of a crash on a sound disk. Viewers then wait
// for as long as the log is old, since no more than that can be missing.
func (r *Rendition) newOutrun(log *recording.Restored, clean bool, now time.Time) *outrun {
	age := now.Sub(r.last)
	o := &outrun{edge: r.date.Add(age), next: r.next + r.skippedNumbers, each: r.AverageDuration(), ended: r.ended}
	wait, oneRequest := min(age, live.MaxDoubt), min(r.rule.Block, live.MaxHeld)
	switch {
	case log.Behind && !r.ended:
		return o
	case clean:
		wait = 0
	case r.ended && !log.Behind: // it may have begun again, and a player quits at the old end
		wait = min(wait, oneRequest)
	case r.rule.Part > 0: // no log has the parts of the open segment
		wait = max(wait, oneRequest)
	}
	o.until = now.Add(wait)
	return o
}

// withholds reports whether viewers have not got the restored window. o may be nil.
func (o *outrun) withholds(now time.Time) bool {
	return o != nil && (o.until.IsZero() || now.Before(o.until))
}

// isOutrun reports whether a version would list less than viewers may have had. Gaps alone do not catch up, since an
// MPD ends at the last segment with media.
func (r *Rendition) isOutrun() bool {
	o := r.outrun
	switch {
	case o == nil || r.ended && !o.ended:
		return false
	case r.restored:
		return true
	}
	return o.withholds(time.Now()) && r.listedFrom() < o.next && r.date.Add(r.AverageDuration()/2).Before(o.edge)
}

// firstSafe returns the index in the log of the oldest segment that a window may keep beyond its length. Viewers may
// have seen the older ones leave.
func (r *Rendition) firstSafe(now time.Time) int {
	if !r.outrun.withholds(now) {
		return r.from
	}
	from, start := r.from, r.outrun.edge.Add(-max(r.rule.least(), MinWindow*r.outrun.each))
	for from < len(r.log) && r.log[from].Number < r.outrun.next && !r.log[from].Date.Add(r.log[from].Duration).After(start) {
		from++
	}
	return from
}

// forgetOutrun shows the playlist of a rendition that has gone on, and whose encoder turns out not to have run in
// real time meanwhile. The process before had nothing more to publish then.
func (r *Rendition) forgetOutrun(now time.Time) {
	if r.outrun == nil || r.restored {
		return
	}
	if silent := now.Sub(r.last); silent >= 2*r.TargetDuration() || r.outrun.continues && silent >= burstGap {
		r.outrun = nil
		r.publishVersion()
	}
}

// fillWithin is how long the fill after a restart waits for its numbers to be reserved.
const fillWithin = time.Second

// givesUpFill reports whether a discontinuity has to do. While a full disk takes no reservation, the clock would grant a
// fill its numbers only after a good part of the hole's length. A disk that is only slow is waited for. o may be nil.
func (o *outrun) givesUpFill(now time.Time) bool {
	if o == nil || !o.until.IsZero() {
		return false
	}
	if o.planned.IsZero() {
		o.planned = now
	}
	return now.Sub(o.planned) > fillWithin
}

// coverOutrun lists gaps for what viewers may have had, in a playlist that ends before it has caught up.
func (r Writer) coverOutrun(now time.Time) {
	n := time.Duration(r.skippedNumbers)
	if r.outrun.withholds(now) && n > 0 && r.reserveNumbers(int(n), now) {
		r.gap(max(n*time.Millisecond, min(r.outrun.edge.Sub(r.date), n*r.TargetDuration())), now)
	}
}
