package packager

import "time"

// An outrun says how far the process before may have published beyond its log, as when its disk was full or hung. No
// log can tell that from a crash on a sound disk. Viewers get no playlist of the rendition until it has come as far.
type outrun struct {
	edge      time.Time     // that a live encoder has reached by the restart
	next      uint64        // the first number that it cannot have used
	each      time.Duration // how long its segments lasted
	planned   time.Time     // when the fill of its hole was first planned; zero: it was not
	continues bool          // the encoder has gone on where the log ends, so it may have paused
}

// burstGap is the longest pause between the segments of an encoder that catches up.
const burstGap = 500 * time.Millisecond

// newOutrun returns the outrun of a rendition that has just been restored, and has skipped its numbers.
func (r *Rendition) newOutrun(now time.Time) *outrun {
	return &outrun{edge: r.date.Add(now.Sub(r.last)), next: r.next + r.skippedNumbers, each: r.AverageDuration()}
}

// isOutrun reports whether a version would list less than viewers may have had. Gaps alone do not catch up, since an
// MPD ends at the last segment with media.
func (r *Rendition) isOutrun() bool {
	o := r.outrun
	switch {
	case o == nil || r.ended:
		return false
	case r.restored:
		return true
	}
	return r.listedFrom() < o.next && r.date.Add(r.AverageDuration()/2).Before(o.edge)
}

// firstSafe returns the index in the log of the oldest segment that a window may keep beyond its length. Viewers may
// have seen the older ones leave.
func (r *Rendition) firstSafe() int {
	if r.outrun == nil {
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

// givesUpFill reports whether a discontinuity has to do. While the disk takes no reservation, the clock would grant a
// fill its numbers only after a good part of the hole's length. o may be nil.
func (o *outrun) givesUpFill(now time.Time) bool {
	if o == nil {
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
	if r.outrun != nil && n > 0 && r.reserveNumbers(int(n), now) {
		r.gap(max(n*time.Millisecond, min(r.outrun.edge.Sub(r.date), n*r.TargetDuration())), now)
	}
}
