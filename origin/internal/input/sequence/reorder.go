package sequence

import (
	"math"
	"slices"
	"time"

	"weir/origin/internal/input/pushed"
)

// Files are the uploads of a channel by path.
type Files interface {
	Complete(path string) *pushed.Upload // the newest complete upload; nil: none
	// After returns the oldest complete upload of path whose generation is above gen where consecutive
	// segments have one name, and the newest otherwise.
	After(path string, gen uint64) *pushed.Upload
	Arriving(path string) bool // an upload to path is in progress
}

// Bounds of what the origin remembers of one encoder.
const (
	MaxUploads  = 256  // uploads of a channel at once
	MaxQueue    = 1024 // segments listed and not yet published
	maxKnown    = 4096 // sequence numbers and paths remembered
	maxDeferred = 16   // playlists kept until an upload shows which run they belong to
	MaxMissed   = 16   // numbers missing between two playlists that become gaps; more begin a new run
)

// published is the upload that was published last under a path.
type published struct {
	run     int // ReorderBuffer.runNumber at the time
	seq     uint64
	gen     uint64
	sum     pushed.Digest
	ordinal int // ReorderBuffer.ordinal at the time

	begun time.Time // when the upload began
}

// A ReorderBuffer decides what is published of one rendition, and when.
//
// It has many methods because each rule that tells a restart from a late upload is a named predicate. They all read the
// same record of what was listed and published, so that smaller types would have to share every field.
type ReorderBuffer struct {
	Hold time.Duration // how long a listed segment may wait for its upload

	*run                         // the current run
	former         []*run        // earlier runs, the newest last
	currentSince   time.Time     // when the current run became the current one
	Patience       time.Duration // how long the current run may be silent while a former one is active, before that replaces it
	started        bool
	FirstTarget    int                  // target duration of the first playlist of the run, in seconds
	runNumber      int                  // counts changes of the current run
	floor          uint64               // media uploads up to this generation belong to earlier runs
	initFloor      uint64               // likewise for init segments
	previousActive time.Time            // when the previous run last listed or uploaded something new
	firstProven    uint64               // generation of the first upload proven to be of the current run; MaxUint64: none
	firstOfRun     pushed.Arrival       // the first upload known to be of the current run: published, or proven to be
	published      map[string]published // by path, of all runs
	publishedPaths []string             // keys of published, the oldest first, for eviction
	newest         published
	maxPublished   uint64 // the highest generation published: not always that of newest, since uploads begin in any order
	ordinal        int    // counts playlists and published segments, to tell their order
	queue          []Entry
	deferred       []*Playlist // playlists that listed nothing new when they arrived: too late, or too early
	awaitsNewer    bool        // the next segment's upload is complete, but may be left over from the previous run
	runUnpublished bool        // nothing of the current run was published yet
	interrupted    bool        // uploads were refused, and nothing was published since
	Ended          bool        // the encoder ended its playlist after the last entry
	newestDate     time.Time   // EXT-X-PROGRAM-DATE-TIME of the segment published last; zero: none
}

// New returns a ReorderBuffer for uploads with a generation above after.
func New(hold time.Duration, after uint64) *ReorderBuffer {
	return &ReorderBuffer{Hold: hold, floor: after, run: newRun(), published: map[string]published{}, firstProven: math.MaxUint64}
}

// AddPlaylist takes in a pushed playlist and returns what can be published now. stale: it lists nothing new.
func (rb *ReorderBuffer) AddPlaylist(p *Playlist, f Files) (steps []Step, stale bool) {
	rb.ordinal++
	p.ordinal = rb.ordinal
	rb.Patience = max(rb.Hold, 2*time.Duration(p.TargetDuration)*time.Second)
	if x := rb.rivalOf(p); x != nil {
		steps = rb.listedByFormerRun(x, p, f)
		return append(steps, rb.Ready(p.Received, f)...), len(steps) == 0
	}
	if x := rb.formerRunOf(p, f); x != nil {
		steps = rb.listedByFormerRun(x, p, f)
		if len(steps) == 0 {
			rb.deferPlaylist(p)
		}
		return append(steps, rb.Ready(p.Received, f)...), len(steps) == 0
	}
	from, missing := rb.findRestart(p, f)
	switch {
	case rb.started && rb.fillUnlisted(p, f): // a later playlist arrived before it
	case !rb.started:
		rb.begin(p, 0, f)
	case from >= 0 && missing > 1: // probably an old playlist that came late
		steps, stale = rb.restart(rb.confirmed(p, from, f), from, f), true
		rb.deferPlaylist(p)
	case from >= 0:
		steps = rb.restart(p, from, f)
	case rb.hasOtherPaths(p):
		steps = rb.restart(p, 0, f)
	case rb.hasOtherDates(p):
		steps = rb.restart(p, 0, f)
	case p.Last().Number > rb.max && rb.isUploadedAgain(p, f):
		rb.deferPlaylist(p) // the upload, once complete, tells a restart from a retry
	case p.Last().Number > rb.max:
		steps = rb.extend(p, f)
	case rb.hasPublishedNothing(p, f):
		steps = rb.restart(p, 0, f)
	default:
		stale = true
		rb.deferPlaylist(p)
	}
	// EXT-X-ENDLIST counts only in a playlist that lists the newest segment.
	if p.Last().Number == rb.max && rb.known[rb.max].path == p.Last().Path {
		rb.Ended = rb.Ended || p.EndList
	}
	return append(steps, rb.Ready(p.Received, f)...), stale
}

// confirmedExtension returns a deferred playlist that goes beyond the known segments, cut after the last
// entry that is uploaded or being uploaded: it may be the last playlist of the previous run. nil: no entry
// beyond them is.
func (rb *ReorderBuffer) confirmedExtension(p *Playlist, f Files) *Playlist {
	n := len(p.Entries)
	for n > 0 && p.Entries[n-1].Number > rb.max {
		if e := &p.Entries[n-1]; f.Arriving(e.Path) || rb.usable(e, f) != nil {
			break
		}
		n--
	}
	switch {
	case n == 0 || p.Entries[n-1].Number <= rb.max:
		return nil
	case n == len(p.Entries):
		return p
	}
	sure := *p
	sure.Entries = slices.Clone(p.Entries[:n])
	return &sure
}

// isUploadedAgain reports whether a published segment that p lists is being uploaded again: by a restarted
// encoder, or as a retry of an upload that got no response.
func (rb *ReorderBuffer) isUploadedAgain(p *Playlist, f Files) bool {
	if rb.compare(p).dated > 0 {
		return false
	}
	return slices.ContainsFunc(p.Entries, func(e Entry) bool {
		t := rb.published[e.Path]
		return t.gen > 0 && t.run == rb.runNumber && t.seq == e.Number && f.Arriving(e.Path)
	})
}

// hasPublishedNothing reports whether the current run has neither published segments nor pending ones, while
// a segment that p lists is uploaded: all of the run's segments were refused, and the encoder restarted.
func (rb *ReorderBuffer) hasPublishedNothing(p *Playlist, f Files) bool {
	return rb.runUnpublished && len(rb.queue) == 0 && slices.ContainsFunc(p.Entries, func(e Entry) bool { return rb.usable(&e, f) != nil })
}

func (rb *ReorderBuffer) deferPlaylist(p *Playlist) {
	rb.deferred = append(rb.deferred, p)
	if len(rb.deferred) > maxDeferred {
		rb.deferred = rb.deferred[1:]
	}
}

// UploadCompleted must be called when an upload is complete. It returns what can be published now, and first
// looks for deferred playlists that the upload explains.
func (rb *ReorderBuffer) UploadCompleted(now time.Time, f Files) (steps []Step) {
	for i := len(rb.deferred) - 1; i >= 0; i-- {
		p := rb.deferred[i]
		if now.Sub(p.Received) > 2*rb.Hold {
			break // it was late, not early
		}
		if rb.isLate(p) && !rb.cameWithUpload(p, f) {
			continue
		}
		if from, _ := rb.findRestart(p, f); from >= 0 {
			sure := rb.confirmed(p, from, f)
			steps = rb.restart(sure, from, f)
			rb.Ended = p.EndList && sure == p
			break
		}
		if sure := rb.confirmedExtension(p, f); sure != nil && rb.formerRunOf(p, f) == nil { // it was early: its segments arrive only now
			if sure == p {
				rb.deferred = slices.Delete(rb.deferred, i, i+1)
			}
			for k := range sure.Entries {
				sure.Entries[k].Listed = now
			}
			steps = rb.extend(sure, f)
			break
		}
	}
	return append(steps, rb.Ready(now, f)...)
}

// confirmed returns the part of a deferred playlist that certainly describes the run that begins at
// entry from. The playlist may have been early, from the new run, or late, the last one of the old
// run: the two have the same names and numbers. So it is cut after the last entry that has been uploaded
// again, and loses its dates unless they are later than all of the old run's.
func (rb *ReorderBuffer) confirmed(p *Playlist, from int, f Files) *Playlist {
	last := from
	for i := range p.Entries {
		if u := f.Complete(p.Entries[i].Path); u != nil && u.Generation > rb.maxPublished || f.Arriving(p.Entries[i].Path) {
			last = max(last, i)
		}
	}
	late := !p.Last().Date.IsZero() && !p.Last().Date.After(rb.newestDate)
	if last == len(p.Entries)-1 && !late {
		return p
	}
	sure := *p
	sure.Entries = slices.Clone(p.Entries[:last+1])
	for i := range sure.Entries {
		if late {
			sure.Entries[i].Date = time.Time{}
		}
	}
	return &sure
}

// begin starts a run with the entries of p from index from on.
func (rb *ReorderBuffer) begin(p *Playlist, from int, f Files) {
	x := newRun()
	x.add(p)
	rb.switchTo(x)
	rb.queueFirst(p, from, f)
}

// queueFirst queues the first entries of a run. It skips leading ones that are neither uploaded nor being
// uploaded: they were made before the origin listened. The last one stays, as it may be listed before
// its upload begins.
func (rb *ReorderBuffer) queueFirst(p *Playlist, from int, f Files) {
	rb.started, rb.Ended, rb.FirstTarget = true, false, p.TargetDuration
	entries := p.Entries[max(from, len(p.Entries)-MaxQueue):]
	for len(entries) > 1 && !(p.listsWholeRun() && entries[0].Number == p.First()) && rb.usable(&entries[0], f) == nil && !f.Arriving(entries[0].Path) && !entries[0].Gap {
		entries = entries[1:]
	}
	for i := range entries {
		rb.learnFromReplaced(f.Complete(entries[i].Path))
	}
	rb.queue, rb.runUnpublished = nil, true
	for _, e := range entries {
		rb.enqueue(e, f)
	}
}

// listsWholeRun reports whether a playlist lists a run from its first segment on. Uploads of these
// segments may be about to begin.
func (p *Playlist) listsWholeRun() bool { return p.First() <= 1 && len(p.Entries) <= MaxUploads }

// unlistedTimeout is how long a segment waits for the playlist that lists it, when a later playlist does
// not: an encoder that pushes faster than real time has several playlists in flight.
const unlistedTimeout = time.Second

// fillUnlisted replaces queued entries that no playlist had listed by those of p, which came late. It
// reports whether there were any.
func (rb *ReorderBuffer) fillUnlisted(p *Playlist, f Files) (found bool) {
	if rb.compare(p).conflicts > 0 {
		return false
	}
	for i := range rb.queue {
		e := &rb.queue[i]
		if !e.isUnlisted() || e.Number < p.First() || e.Number > p.Last().Number {
			continue
		}
		was := e.Listed
		*e = p.Entries[e.Number-p.First()]
		e.Listed, found = was, true
		if e.InitPath != "" {
			e.Init = rb.initOf(e, f)
		}
	}
	if found {
		rb.add(p)
	}
	return found
}

// extend queues the entries of p that go beyond the known segments.
func (rb *ReorderBuffer) extend(p *Playlist, f Files) (steps []Step) {
	if rb.isDiscontiguous(p, f) {
		return rb.restart(p, 0, f)
	}
	if missed := p.First() - rb.max - 1; p.First() > rb.max+1 {
		if missed > MaxMissed {
			return rb.restart(p, 0, f) // too many for gaps: treat it as a new run
		}
		for n := range missed {
			rb.enqueue(Entry{Number: rb.max + 1 + n, Gap: true, Duration: p.Entries[0].Duration, Listed: p.Received}, f)
		}
	}
	if p.Last().Number-rb.max > MaxQueue {
		return rb.restart(p, 0, f)
	}
	known := rb.max
	rb.add(p)
	for _, e := range p.Entries {
		if e.Number > known {
			rb.enqueue(e, f)
		}
	}
	rb.Ended = false
	for len(rb.queue) > MaxQueue { // the encoder lists far more than it uploads
		steps = append(steps, rb.gap(GapLost))
	}
	return steps
}

func (rb *ReorderBuffer) enqueue(e Entry, f Files) {
	if e.InitPath != "" {
		e.Init = rb.initOf(&e, f) // look it up now, before the next run overwrites it
	}
	rb.queue = append(rb.queue, e)
}

// initOf returns the init segment that e needs; nil: it is not uploaded yet. An encoder opens
// the upload of its init segment when it starts and ends it with its first segment: while such an upload is
// in progress, the complete one may be the previous run's.
func (rb *ReorderBuffer) initOf(e *Entry, f Files) *pushed.Upload {
	u := f.Complete(e.InitPath)
	switch {
	case (u == nil || u.Generation <= rb.initFloor) && rb.init != nil && rb.init.Path == e.InitPath:
		return rb.init // this run is current again, and another one has overwritten the path
	case u == nil || u.Generation <= rb.initFloor || rb.runUnpublished && f.Arriving(e.InitPath):
		return nil
	}
	return u
}

// Ready returns what can be published now, in order.
func (rb *ReorderBuffer) Ready(now time.Time, f Files) (steps []Step) {
	rb.awaitsNewer = false
	if rb.interrupted {
		rb.skipRefused(f)
	}
	for len(rb.queue) > 0 {
		e := &rb.queue[0]
		late := !now.Before(e.Listed.Add(rb.Hold))
		u := rb.usable(e, f)
		switch {
		case e.isUnlisted() && now.Before(e.Listed.Add(rb.holdUnlisted())):
			return steps
		case e.isUnlisted():
			steps = append(steps, rb.gap(GapUnlisted))
			continue
		case e.Gap:
			steps = append(steps, rb.gap(gapByEncoder))
			continue
		case u == nil && !late, u != nil && now.Before(e.Listed.Add(rb.holdUnlisted())) && rb.mayBeLeftover(e, u):
			rb.awaitsNewer = u != nil
			return steps
		case u == nil:
			steps = append(steps, rb.gap(GapLost))
			continue
		}
		if e.InitPath != "" && e.Init == nil {
			e.Init = rb.initOf(e, f)
			if e.Init == nil && !late {
				return steps
			}
			if e.Init == nil { // an old one is better than none
				e.Init = f.Complete(e.InitPath)
				if e.Init != nil { // the encoder did not restart: later segments need not wait
					rb.initFloor = min(rb.initFloor, e.Init.Generation-1)
				}
			}
			if e.Init == nil {
				steps = append(steps, rb.gap(GapNoInit))
				continue
			}
		}
		steps = append(steps, rb.take(u))
	}
	return steps
}

// Interrupt notes that uploads are refused for now, other than those of init segments.
func (rb *ReorderBuffer) Interrupt() { rb.interrupted = true }

// skipRefused drops the entries before the first one that is uploaded or being uploaded. They will not come.
func (rb *ReorderBuffer) skipRefused(f Files) {
	first := slices.IndexFunc(rb.queue, func(e Entry) bool { return rb.usable(&e, f) != nil || f.Arriving(e.Path) })
	rb.queue = rb.queue[max(0, first):]
}

// Drained reports whether the encoder ended its playlist and no segment is pending.
func (rb *ReorderBuffer) Drained() bool { return rb.Ended && len(rb.queue) == 0 }

// SetHold changes for how long a missing segment is waited for. A wait that is under way keeps its deadline, or the
// rendition would stall while the one that raised the target duration goes on.
func (rb *ReorderBuffer) SetHold(hold time.Duration) {
	if rb.Due().IsZero() {
		rb.Hold = hold
	}
}

// Due returns when Ready may return more without another playlist or upload; zero: never.
func (rb *ReorderBuffer) Due() time.Time {
	if len(rb.queue) == 0 {
		return time.Time{}
	}
	if rb.queue[0].isUnlisted() || rb.awaitsNewer {
		return rb.queue[0].Listed.Add(rb.holdUnlisted())
	}
	return rb.queue[0].Listed.Add(rb.Hold)
}

// Finish returns what is left to publish when the encoder sends nothing more: all complete segments, with
// gaps between them.
func (rb *ReorderBuffer) Finish(f Files) []Step {
	for i := range rb.queue {
		if e := &rb.queue[i]; e.InitPath != "" && e.Init == nil {
			e.Init = f.Complete(e.InitPath) // no newer one will come
		}
	}
	rb.deferred = nil
	return rb.flush(f)
}

// Discard drops all pending segments.
func (rb *ReorderBuffer) Discard() { rb.queue, rb.deferred = nil, nil }

// Pending returns how many listed segments are not published yet.
func (rb *ReorderBuffer) Pending() int { return len(rb.queue) }

// Awaited yields the paths of pending segments and of the init segments that they and later ones need, some more
// than once.
func (rb *ReorderBuffer) Awaited(yield func(path string) bool) {
	for _, x := range append(rb.former[:len(rb.former):len(rb.former)], rb.run) {
		if x.init != nil && !yield(x.init.Path) {
			return
		}
	}
	for i := range rb.queue {
		if e := &rb.queue[i]; !yield(e.Path) || !yield(e.InitPath) {
			return
		}
	}
}

// LastListed returns the path of the last segment that the encoder listed; "": it listed none.
func (x *run) LastListed() string { return x.known[x.max].path }

// NothingUploaded reports whether no segment was ever published, though the encoder listed the first one of p
// long enough ago for its upload to arrive.
func (rb *ReorderBuffer) NothingUploaded(p *Playlist) bool {
	t, ok := rb.known[p.First()]
	return len(rb.published) == 0 && ok && p.Received.Sub(t.listedAt) >= unlistedTimeout
}

// Ahead returns by how many segments the newest published one is ahead of the encoder's media sequence
// number seq. near: few enough for one encoder to have numbered both.
func (rb *ReorderBuffer) Ahead(seq uint64) (n int64, near bool) {
	n = int64(rb.newest.seq - seq)
	return n, n >= -MaxMissed && n <= MaxMissed
}

// holdUnlisted is how long an unlisted segment may delay those after it.
func (rb *ReorderBuffer) holdUnlisted() time.Duration { return min(rb.Hold, unlistedTimeout) }

func (rb *ReorderBuffer) pop() Entry {
	e := rb.queue[0]
	rb.queue = rb.queue[1:]
	return e
}

func (rb *ReorderBuffer) gap(why GapReason) Step {
	return Step{Entry: rb.pop(), Reason: why, NewRun: rb.runUnpublished}
}

func (rb *ReorderBuffer) take(u *pushed.Upload) Step {
	e, first := rb.pop(), rb.runUnpublished
	rb.interrupted = false
	if first {
		// isOfCurrentRun uses this to tell older uploads as the previous run's.
		rb.runUnpublished = false
		if rb.firstOfRun.Generation == 0 {
			rb.firstOfRun = pushed.Arrival{Generation: u.Generation, At: u.Begun}
		}
	}
	if _, ok := rb.published[e.Path]; !ok {
		rb.publishedPaths = append(rb.publishedPaths, e.Path)
		if len(rb.publishedPaths) > maxKnown {
			delete(rb.published, rb.publishedPaths[0])
			rb.publishedPaths = rb.publishedPaths[1:]
		}
	}
	rb.lastActive = Later(rb.lastActive, u.Done)
	if e.Init != nil {
		rb.init = e.Init
	}
	if t, ok := rb.known[e.Number]; ok {
		t.gen = u.Generation
		t.start, t.timed = rb.startOf(u)
		rb.known[e.Number] = t
	}
	rb.ordinal++
	rb.newest = published{rb.runNumber, e.Number, u.Generation, u.Digest, rb.ordinal, u.Begun}
	rb.published[e.Path], rb.newestDate, rb.maxPublished = rb.newest, e.Date, max(rb.maxPublished, u.Generation)
	return Step{Entry: e, Upload: u, NewRun: first}
}
