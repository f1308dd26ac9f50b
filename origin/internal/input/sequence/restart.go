package sequence

import (
	"slices"
	"time"

	"weir/origin/internal/input/pushed"
)

// findRestart looks in p for proof that the encoder restarted: a segment of the current run
// whose path has been uploaded again since, with other bytes. An encoder can also produce the
// very same bytes again, or begin with a number whose segment was lost before; the proof
// then is that the playlist falls back, and that its last segment was uploaded after segments with
// higher numbers. It returns the index of the first segment uploaded again, or -1, and how many
// after it were not: the last one may still be on its way, while a playlist that lists more
// of them is an old one that came late.
func (rb *ReorderBuffer) findRestart(p *Playlist, f Files) (from, missing int) {
	if p.ordinal < rb.newest.ordinal {
		return -1, 0 // a segment was published after this playlist arrived
	}
	if n := rb.compare(p); n.dated > 0 && n.conflicts == 0 {
		return -1, 0 // its dates prove that it is the current run's
	}
	if rb.isOnBeat(p) {
		return -1, 0 // a restarted encoder cannot have got so far yet
	}
	from = -1
	proof := false
	for i := range p.Entries {
		e := &p.Entries[i]
		u, t := f.Complete(e.Path), rb.published[e.Path]
		if u == nil || u.Generation <= rb.maxPublished {
			// A restarted encoder begins its uploads after all of the old run's.
			if from >= 0 && !e.Gap && !f.Arriving(e.Path) {
				missing++
			}
			continue
		}
		if rb.isOfRunningRival(e.Number, u) || u.Renamed && p.sharesName(i) {
			continue
		}
		fellBack := i == len(p.Entries)-1 && e.Number < rb.newest.seq && rb.known[e.Number].path == e.Path && !rb.isLate(p)
		again := t.gen > 0 && t.run == rb.runNumber && t.seq == e.Number
		if !again && !(fellBack && (t.gen == 0 || t.run < rb.runNumber)) {
			continue
		}
		if from < 0 {
			from = i
		}
		proof = proof || fellBack || u.Digest != t.sum
	}
	if !proof || rb.newest.run != rb.runNumber && rb.runUnpublished {
		return -1, 0
	}
	return from, missing
}

// sharesName reports whether entry i may be the first of two consecutive segments with one name: the
// second is listed too, or may be in the next playlist.
func (p *Playlist) sharesName(i int) bool {
	return i == len(p.Entries)-1 || p.Entries[i+1].Path == p.Entries[i].Path
}

// isOfRunningRival reports whether u may be an upload of a former run that is still active, and so
// proves no restart.
func (rb *ReorderBuffer) isOfRunningRival(seq uint64, u *pushed.Upload) bool {
	for _, x := range rb.former {
		if x.mayHaveUploaded(seq, u, rb.Hold, rb.Patience) && x.lastActive.After(rb.currentSince) {
			return true
		}
	}
	return false
}

// hasOtherPaths reports whether p cannot be of this run, though it does not go beyond it:
// it has another path for a known number, or falls back to numbers that were never listed.
func (x *run) hasOtherPaths(p *Playlist) bool {
	for i := range p.Entries {
		if t, ok := x.known[p.Entries[i].Number]; ok && t.path != p.Entries[i].Path {
			return true
		}
	}
	_, ok := x.known[p.Last().Number]
	return !ok && p.Last().Number <= x.max
}

// hasOtherDates reports whether p has other dates for all segments that it shares with this run. Then
// it is of another run, even if none of its segments was uploaded yet or all were lost.
func (x *run) hasOtherDates(p *Playlist) bool {
	n := x.compare(p)
	return n.far > 0 && n.same == 0
}

// isDiscontiguous reports whether p, which begins after all segments that the current run listed, is of
// another run: the distance in media time, or else in dates, does not match the distance in numbers, so
// the numbers between are not lost segments. Where neither is known, a playlist that is much shorter
// than the one before it also begins a new run.
func (rb *ReorderBuffer) isDiscontiguous(p *Playlist, f Files) bool {
	e, last := &p.Entries[0], rb.known[rb.max]
	if e.Number <= rb.max {
		return false
	}
	lost := time.Duration(min(e.Number-rb.max-1, MaxMissed)) * e.Duration
	slack := (lost + e.Duration) / 2
	was, ok := rb.expectedStart(rb.max)
	if u := f.Complete(e.Path); ok && u != nil && u.Generation > rb.floor {
		if at, ok := rb.startOf(u); ok {
			return (pushed.TimeDifference(at, was, u.Format.Wraps()) - last.dur - lost).Abs() > slack
		}
	}
	if !last.date.IsZero() && !e.Date.IsZero() {
		off := (e.Date.Sub(last.date) - last.dur - lost).Abs() > slack
		if lost > 0 || !off { // without missing numbers, the encoder's clock may just have been set
			return off
		}
	}
	return 2*uint64(len(p.Entries)) <= rb.max+1-rb.first
}

// restart ends the current run and begins the next with the entries of p from index from on. Complete
// segments of the old run are published first; its incomplete ones will not come any more.
func (rb *ReorderBuffer) restart(p *Playlist, from int, f Files) []Step {
	steps := rb.flush(f)
	if p.listsWholeRun() {
		from = 0 // segments of the new run that are not uploaded yet are on their way
	}
	deferred := slices.DeleteFunc(rb.deferred, func(x *Playlist) bool { return x == p || rb.isLate(x) })
	rb.deferred = nil
	rb.begin(p, from, f)
	for _, x := range deferred { // they may be early playlists of the new run
		sure := rb.confirmedExtension(x, f)
		if sure != nil && x.First() <= rb.max+1 && rb.compare(x).conflicts == 0 {
			steps = append(steps, rb.extend(sure, f)...)
		}
		if sure != x {
			rb.deferPlaylist(x)
		}
	}
	return steps
}

// isLate reports whether a playlist came late: its last segment was already listed a moment ago.
func (rb *ReorderBuffer) isLate(p *Playlist) bool {
	t, ok := rb.known[p.Last().Number]
	return ok && t.path == p.Last().Path && p.Received.Sub(t.listedAt) < rb.Hold && rb.compare(p).conflicts == 0
}

// flush publishes all complete segments, with gaps between them, and drops the rest of the queue.
func (rb *ReorderBuffer) flush(f Files) (steps []Step) {
	complete := func(e *Entry) bool {
		return rb.usable(e, f) != nil && (e.InitPath == "" || e.Init != nil)
	}
	n := len(rb.queue)
	for n > 0 && !complete(&rb.queue[n-1]) {
		n--
	}
	for range n {
		if e := &rb.queue[0]; complete(e) {
			steps = append(steps, rb.take(rb.usable(e, f)))
		} else {
			steps = append(steps, rb.gap(GapLost))
		}
	}
	rb.queue = nil
	return steps
}
