package sequence

import (
	"math"
	"slices"
	"time"

	"weir/origin/internal/input/pushed"
)

// Two encoders can push the same names with overlapping media sequence numbers at the same time: the old
// one was not stopped when the new one was started, or drains while its supervisor has already
// replaced it. The last playlists of a stopped one may also come late. So a ReorderBuffer remembers
// several runs, each by what its own playlists listed, and decides for each playlist which run it
// belongs to.
//
// Only the current run is published: alternating between two would make two seconds of stream a
// second, with a discontinuity at each segment. A new run becomes current at once, as after any restart. A
// former run becomes current again when the current one has fallen silent and the former has not.

const (
	maxFormer = 3                      // runs remembered besides the current one
	sameDate  = 250 * time.Millisecond // tolerance for the date of a segment, which an encoder repeats in each playlist
)

// A run is the lifetime of one encoder process, as its playlists describe it.
type run struct {
	known      map[uint64]knownSegment // by sequence number
	first      uint64                  // number of the first segment of the playlist that goes furthest
	max        uint64                  // highest number listed
	lastActive time.Time               // when it last listed or uploaded something new
	init       *pushed.Upload          // the init segment of its segment published last
}

// A knownSegment is what is known of a segment that a run listed.
type knownSegment struct {
	path     string
	listedAt time.Time // when it was first listed
	date     time.Time // EXT-X-PROGRAM-DATE-TIME of this very segment; zero: none
	dur      time.Duration
	gen      uint64        // of its upload; 0: not known
	start    time.Duration // its media time
	timed    bool          // start is known
}

func newRun() *run { return &run{known: map[uint64]knownSegment{}} }

// add takes in a playlist of this run.
func (x *run) add(p *Playlist) {
	for i := range p.Entries {
		e := &p.Entries[i]
		t, ok := x.known[e.Number]
		if !ok {
			t = knownSegment{path: e.Path, listedAt: p.Received, dur: e.Duration}
		}
		if t.date.IsZero() {
			t.date = e.Date
		}
		x.known[e.Number] = t
	}
	last := p.Last().Number
	if last > x.max || x.lastActive.IsZero() {
		x.lastActive = Later(x.lastActive, p.Received)
	}
	if last >= x.max {
		x.first, x.max = p.First(), last
	}
	if len(x.known) > 2*maxKnown {
		for seq := range x.known {
			if seq+maxKnown < last {
				delete(x.known, seq)
			}
		}
	}
}

// An agreement is how well a playlist matches what a run listed before.
type agreement struct {
	same      int // entries that the run listed with the same path and no other date
	dated     int // entries whose date matches, or continues that of the segment before: that is no accident
	conflicts int // entries that the run listed with another path or date
	far       int // conflicts with dates too far apart for an encoder that only read its clock again
}

func (x *run) compare(p *Playlist) (n agreement) {
	for i := range p.Entries {
		e := &p.Entries[i]
		t, ok := x.known[e.Number]
		if !ok {
			before, ok := x.known[e.Number-1]
			if ok && !before.date.IsZero() && !e.Date.IsZero() && e.Date.Sub(before.date.Add(before.dur)).Abs() <= sameDate {
				n.dated++
			}
			continue
		}
		bothDated := !t.date.IsZero() && !e.Date.IsZero()
		switch {
		case t.path != e.Path, bothDated && e.Date.Sub(t.date).Abs() > sameDate:
			n.conflicts++
			if t.path == e.Path && e.Date.Sub(t.date).Abs() > max(2*sameDate, e.Duration/2) {
				n.far++
			}
			continue
		case bothDated:
			n.dated++
		}
		n.same++
	}
	return n
}

// windowFits reports whether p can come before or after the playlist of this run that goes furthest: the
// window of a live playlist changes only at both ends.
func (x *run) windowFits(p *Playlist) bool {
	if p.Last().Number > x.max {
		return p.First() >= x.first && p.First() <= x.max+1
	}
	return p.First() <= x.first
}

// expectedStart returns the media time at which segment seq should begin, extrapolated from published
// segments of this run.
func (x *run) expectedStart(seq uint64) (at time.Duration, ok bool) {
	for n := range uint64(16) {
		t, ok := x.known[seq-n]
		if !ok && n > 0 {
			return 0, false
		}
		if n > 0 {
			at += t.dur
		}
		if t.timed {
			return t.start + at, true
		}
	}
	return 0, false
}

// startOf returns the media time at which u begins if it is of this run: fragments have one only
// together with their init segment.
func (x *run) startOf(u *pushed.Upload) (at time.Duration, ok bool) {
	if u.Outline == nil || x.init == nil || x.init.Init == nil {
		return u.Start, u.Timed
	}
	s := u.Outline.Segment(x.init.Init)
	return s.Start, s.Timed
}

// startDeviation returns how far u begins from the expected start of segment seq.
func (x *run) startDeviation(seq uint64, u *pushed.Upload) (off time.Duration, ok bool) {
	want, ok := x.expectedStart(seq)
	at, timed := x.startOf(u)
	return pushed.TimeDifference(at, want, u.Format.Wraps()).Abs(), ok && timed
}

// mayHaveUploaded reports whether u may be segment seq of this run: the run listed it at about the time u
// was complete, or it is the next one.
func (x *run) mayHaveUploaded(seq uint64, u *pushed.Upload, hold, patience time.Duration) bool {
	if t, ok := x.known[seq]; ok {
		return t.path == u.Path && (t.gen == 0 || t.gen == u.Generation) && u.Done.Sub(t.listedAt).Abs() <= hold
	}
	return seq == x.max+1 && u.Done.Sub(x.lastActive) <= patience
}

// formerRunOf returns the former run that p belongs to; nil: the current run, or a new one.
//
// Matching dates prove it. Without them, p belongs to the run that it continues: it lists one
// segment more than the last playlist of that run. If p lists several segments that the
// current run never uploaded and a former one did, it belongs to the former one. If p continues
// both, and [ReorderBuffer.rivalOf] could not tell them apart, it is taken for the current run's.
func (rb *ReorderBuffer) formerRunOf(p *Playlist, f Files) *run {
	ours := rb.compare(p)
	if ours.dated > 0 && ours.conflicts == 0 {
		return nil
	}
	for _, x := range slices.Backward(rb.former) {
		its := x.compare(p)
		switch {
		case its.conflicts > 0 || its.same+its.dated == 0 && p.First() != x.max+1 || !x.windowFits(p):
		case its.dated > 0:
			return x
		case rb.listsReuploads(x, p, f):
		case ours.conflicts > 0 || rb.prefersFormer(x, p, &ours, f):
			return x
		}
	}
	return nil
}

// prefersFormer decides by numbers and uploads alone whether p belongs to x rather than to the current run.
func (rb *ReorderBuffer) prefersFormer(x *run, p *Playlist, ours *agreement, f Files) bool {
	last := p.Last().Number
	if u := f.Complete(p.Last().Path); u != nil && rb.published[u.Path].gen != u.Generation && x.mayHaveUploaded(last, u, rb.Hold, rb.Patience) {
		mine, ok := rb.startDeviation(last, u)
		its, both := x.startDeviation(last, u)
		if ok && both && (mine-its).Abs() > 2*pushed.Continuity {
			return its < mine
		}
	}
	next := last == x.max+1 && p.Received.Sub(x.lastActive) <= rb.Patience
	switch {
	case last <= rb.max && ours.same == len(p.Entries):
		return next && last < rb.max
	case last <= rb.max:
		return true
	case last == rb.max+1 && p.First() <= rb.max+1:
		return false
	}
	return next || x.max > rb.max && rb.countUnclaimed(x, p, f) > 1
}

// countUnclaimed counts the segments that p lists beyond the current run and that the current run did not
// upload, or x may have uploaded.
func (rb *ReorderBuffer) countUnclaimed(x *run, p *Playlist, f Files) (n int) {
	for i := range p.Entries {
		e := &p.Entries[i]
		u := f.Complete(e.Path)
		if e.Number <= rb.max || e.Gap || f.Arriving(e.Path) {
			continue
		}
		if u == nil || u.Generation <= rb.floor || x.mayHaveUploaded(e.Number, u, rb.Hold, rb.Patience) {
			n++
		}
	}
	return n
}

// listsReuploads reports whether p cannot be of x: it lists segments that were uploaded again long after x
// listed them, and not by the current run. So it is of a new run.
func (rb *ReorderBuffer) listsReuploads(x *run, p *Playlist, f Files) bool {
	for i := range p.Entries {
		e := &p.Entries[i]
		t, ok := x.known[e.Number]
		u := f.Complete(e.Path)
		if !ok || u == nil || !u.Begun.After(t.listedAt.Add(rb.Hold)) || e.Number == rb.max+1 {
			continue
		}
		if own, ok := rb.known[e.Number]; !ok || u.Done.Sub(own.listedAt).Abs() > rb.Hold {
			return true
		}
	}
	return false
}

// isOfFormerRun reports whether u is a former run's upload rather than the current run's segment e. Media
// times decide if the two runs have different clocks; otherwise, which of them listed the segment when u
// arrived. If both did, u is used: for viewers, media that may be the other run's are better than none.
func (rb *ReorderBuffer) isOfFormerRun(e *Entry, u *pushed.Upload) bool {
	for _, x := range rb.former {
		if t := x.known[e.Number]; t.gen > 0 && t.gen != u.Generation {
			continue // x has another upload for this number
		}
		mine, ok := rb.startDeviation(e.Number, u)
		its, both := x.startDeviation(e.Number, u)
		if ok && both && (mine-its).Abs() > 2*pushed.Continuity {
			if its <= e.Duration/2 && its < mine {
				return true
			}
			continue
		}
		if rb.cameWithRival(x, e.Number, u) {
			return true
		}
		if !x.mayHaveUploaded(e.Number, u, rb.Hold, rb.Patience) {
			continue
		}
		if t, ok := rb.known[e.Number]; ok && u.Done.Sub(t.listedAt).Abs() > rb.Hold {
			return true
		}
	}
	return false
}

// listedByFormerRun takes in a playlist of a former run. If the current run has fallen silent, the former
// one becomes current again, with what it uploaded since.
func (rb *ReorderBuffer) listedByFormerRun(x *run, p *Playlist, f Files) (steps []Step) {
	news := p.Last().Number > x.max
	x.add(p)
	for i := range p.Entries { // learn its media times, which tell its uploads from those of other runs
		e := &p.Entries[i]
		t, u := x.known[e.Number], f.Complete(e.Path)
		if u == nil || t.gen > 0 {
			continue
		}
		if at, ok := x.startOf(u); ok && rb.published[e.Path].gen != u.Generation && u.Done.Sub(t.listedAt).Abs() <= rb.Hold {
			if _, ok := rb.known[e.Number]; !ok {
				t.gen, t.start, t.timed = u.Generation, at, true
				x.known[e.Number] = t
			}
		}
	}
	over := rb.Ended && len(rb.queue) == 0
	if !news || !over && p.Received.Sub(rb.lastActive) < rb.Patience {
		return nil
	}
	from := slices.IndexFunc(p.Entries, func(e Entry) bool {
		u := f.Complete(e.Path)
		if u == nil || u.Generation <= rb.maxPublished || rb.published[e.Path].gen == u.Generation {
			return false
		}
		off, ok := x.startDeviation(e.Number, u)
		return !ok || off <= e.Duration/2
	})
	if from < 0 {
		return nil
	}
	steps = rb.flush(f)
	rb.former = slices.DeleteFunc(rb.former, func(y *run) bool { return y == x })
	rb.switchTo(x)
	if u := f.Complete(p.Last().InitPath); u != nil { // it may be the other run's
		rb.initFloor = max(rb.initFloor, u.Generation)
	}
	rb.queueFirst(p, from, f)
	return steps
}

// switchTo makes x the current run.
func (rb *ReorderBuffer) switchTo(x *run) {
	if rb.started {
		rb.former = append(rb.former, rb.run)
		if len(rb.former) > maxFormer {
			rb.former = slices.Delete(rb.former, 0, 1)
		}
		rb.runNumber++
		rb.firstProven, rb.firstOfRun, rb.previousActive = math.MaxUint64, pushed.Arrival{}, rb.lastActive
		rb.floor = max(rb.floor, rb.maxPublished)
		if !rb.interrupted { // else the same encoder may go on, with the init segment that it has sent
			rb.initFloor = max(rb.initFloor, rb.maxPublished)
		}
	}
	rb.run, rb.currentSince = x, x.lastActive
}

// Needs reports whether u is an init segment that may still be needed, though another upload may have
// replaced it at its path.
func (rb *ReorderBuffer) Needs(u *pushed.Upload) bool {
	return rb.run.init == u || slices.ContainsFunc(rb.former, func(x *run) bool { return x.init == u }) ||
		slices.ContainsFunc(rb.queue, func(e Entry) bool { return e.Init == u })
}

// Later returns the later of two moments.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
