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
	run     int // Intake.runNumber at the time
	seq     uint64
	gen     uint64
	sum     pushed.Digest
	ordinal int // Intake.ordinal at the time

	begun time.Time // when the upload began
}

// An Intake decides what is published of one rendition, and when.
//
// It has many methods because each rule that tells a restart from a late upload is a named predicate. They all read the
// same record of what was listed and published, so that smaller types would have to share every field.
type Intake struct {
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
	firstOfRun     pushed.Mark          // the first upload known to be of the current run: published, or proven to be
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

// New returns an Intake for uploads with a generation above after.
func New(hold time.Duration, after uint64) *Intake {
	return &Intake{Hold: hold, floor: after, run: newRun(), published: map[string]published{}, firstProven: math.MaxUint64}
}

// AddPlaylist takes in a pushed playlist and returns what can be published now. stale: it lists nothing new.
func (in *Intake) AddPlaylist(p *Playlist, f Files) (steps []Step, stale bool) {
	in.ordinal++
	p.ordinal = in.ordinal
	in.Patience = max(in.Hold, 2*time.Duration(p.TargetDuration)*time.Second)
	if x := in.rivalOf(p); x != nil {
		steps = in.listedByFormerRun(x, p, f)
		return append(steps, in.Ready(p.Received, f)...), len(steps) == 0
	}
	if x := in.formerRunOf(p, f); x != nil {
		steps = in.listedByFormerRun(x, p, f)
		if len(steps) == 0 {
			in.deferPlaylist(p)
		}
		return append(steps, in.Ready(p.Received, f)...), len(steps) == 0
	}
	from, missing := in.findRestart(p, f)
	switch {
	case in.started && in.fillUnlisted(p, f): // a later playlist arrived before it
	case !in.started:
		in.begin(p, 0, f)
	case from >= 0 && missing > 1: // probably an old playlist that came late
		steps, stale = in.restart(in.confirmed(p, from, f), from, f), true
		in.deferPlaylist(p)
	case from >= 0:
		steps = in.restart(p, from, f)
	case in.hasOtherPaths(p):
		steps = in.restart(p, 0, f)
	case in.hasOtherDates(p):
		steps = in.restart(p, 0, f)
	case p.Last().Number > in.max && in.isUploadedAgain(p, f):
		in.deferPlaylist(p) // the upload, once complete, tells a restart from a retry
	case p.Last().Number > in.max:
		steps = in.extend(p, f)
	case in.hasPublishedNothing(p, f):
		steps = in.restart(p, 0, f)
	default:
		stale = true
		in.deferPlaylist(p)
	}
	// EXT-X-ENDLIST counts only in a playlist that lists the newest segment.
	if p.Last().Number == in.max && in.known[in.max].path == p.Last().Path {
		in.Ended = in.Ended || p.EndList
	}
	return append(steps, in.Ready(p.Received, f)...), stale
}

// confirmedExtension returns a deferred playlist that goes beyond the known segments, cut after the last
// entry that is uploaded or being uploaded: it may be the last playlist of the previous run. nil: no entry
// beyond them is.
func (in *Intake) confirmedExtension(p *Playlist, f Files) *Playlist {
	n := len(p.Entries)
	for n > 0 && p.Entries[n-1].Number > in.max {
		if e := &p.Entries[n-1]; f.Arriving(e.Path) || in.usable(e, f) != nil {
			break
		}
		n--
	}
	switch {
	case n == 0 || p.Entries[n-1].Number <= in.max:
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
func (in *Intake) isUploadedAgain(p *Playlist, f Files) bool {
	if in.compare(p).dated > 0 {
		return false
	}
	return slices.ContainsFunc(p.Entries, func(e Entry) bool {
		t := in.published[e.Path]
		return t.gen > 0 && t.run == in.runNumber && t.seq == e.Number && f.Arriving(e.Path)
	})
}

// hasPublishedNothing reports whether the current run has neither published segments nor pending ones, while
// a segment that p lists is uploaded: all of the run's segments were refused, and the encoder restarted.
func (in *Intake) hasPublishedNothing(p *Playlist, f Files) bool {
	return in.runUnpublished && len(in.queue) == 0 && slices.ContainsFunc(p.Entries, func(e Entry) bool { return in.usable(&e, f) != nil })
}

func (in *Intake) deferPlaylist(p *Playlist) {
	in.deferred = append(in.deferred, p)
	if len(in.deferred) > maxDeferred {
		in.deferred = in.deferred[1:]
	}
}

// UploadCompleted must be called when an upload is complete. It returns what can be published now, and first
// looks for deferred playlists that the upload explains.
func (in *Intake) UploadCompleted(now time.Time, f Files) (steps []Step) {
	for i := len(in.deferred) - 1; i >= 0; i-- {
		p := in.deferred[i]
		if now.Sub(p.Received) > 2*in.Hold {
			break // it was late, not early
		}
		if in.isLate(p) && !in.cameWithUpload(p, f) {
			continue
		}
		if from, _ := in.findRestart(p, f); from >= 0 {
			sure := in.confirmed(p, from, f)
			steps = in.restart(sure, from, f)
			in.Ended = p.EndList && sure == p
			break
		}
		if sure := in.confirmedExtension(p, f); sure != nil && in.formerRunOf(p, f) == nil { // it was early: its segments arrive only now
			if sure == p {
				in.deferred = slices.Delete(in.deferred, i, i+1)
			}
			for k := range sure.Entries {
				sure.Entries[k].Listed = now
			}
			steps = in.extend(sure, f)
			break
		}
	}
	return append(steps, in.Ready(now, f)...)
}

// confirmed returns the part of a deferred playlist that certainly describes the run that begins at
// entry from. The playlist may have been early, from the new run, or late, the last one of the old
// run: the two have the same names and numbers. So it is cut after the last entry that has been uploaded
// again, and loses its dates unless they are later than all of the old run's.
func (in *Intake) confirmed(p *Playlist, from int, f Files) *Playlist {
	last := from
	for i := range p.Entries {
		if u := f.Complete(p.Entries[i].Path); u != nil && u.Generation > in.maxPublished || f.Arriving(p.Entries[i].Path) {
			last = max(last, i)
		}
	}
	late := !p.Last().Date.IsZero() && !p.Last().Date.After(in.newestDate)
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
func (in *Intake) begin(p *Playlist, from int, f Files) {
	x := newRun()
	x.add(p)
	in.switchTo(x)
	in.queueFirst(p, from, f)
}

// queueFirst queues the first entries of a run. It skips leading ones that are neither uploaded nor being
// uploaded: they were made before the origin listened. The last one stays, as it may be listed before
// its upload begins.
func (in *Intake) queueFirst(p *Playlist, from int, f Files) {
	in.started, in.Ended, in.FirstTarget = true, false, p.TargetDuration
	entries := p.Entries[max(from, len(p.Entries)-MaxQueue):]
	for len(entries) > 1 && !(p.listsWholeRun() && entries[0].Number == p.First()) && in.usable(&entries[0], f) == nil && !f.Arriving(entries[0].Path) && !entries[0].Gap {
		entries = entries[1:]
	}
	for i := range entries {
		in.learnFromReplaced(f.Complete(entries[i].Path))
	}
	in.queue, in.runUnpublished = nil, true
	for _, e := range entries {
		in.enqueue(e, f)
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
func (in *Intake) fillUnlisted(p *Playlist, f Files) (found bool) {
	if in.compare(p).conflicts > 0 {
		return false
	}
	for i := range in.queue {
		e := &in.queue[i]
		if !e.isUnlisted() || e.Number < p.First() || e.Number > p.Last().Number {
			continue
		}
		was := e.Listed
		*e = p.Entries[e.Number-p.First()]
		e.Listed, found = was, true
		if e.InitPath != "" {
			e.Init = in.initOf(e, f)
		}
	}
	if found {
		in.add(p)
	}
	return found
}

// extend queues the entries of p that go beyond the known segments.
func (in *Intake) extend(p *Playlist, f Files) (steps []Step) {
	if in.isDiscontiguous(p, f) {
		return in.restart(p, 0, f)
	}
	if missed := p.First() - in.max - 1; p.First() > in.max+1 {
		if missed > MaxMissed {
			return in.restart(p, 0, f) // too many for gaps: treat it as a new run
		}
		for n := range missed {
			in.enqueue(Entry{Number: in.max + 1 + n, Gap: true, Duration: p.Entries[0].Duration, Listed: p.Received}, f)
		}
	}
	if p.Last().Number-in.max > MaxQueue {
		return in.restart(p, 0, f)
	}
	known := in.max
	in.add(p)
	for _, e := range p.Entries {
		if e.Number > known {
			in.enqueue(e, f)
		}
	}
	in.Ended = false
	for len(in.queue) > MaxQueue { // the encoder lists far more than it uploads
		steps = append(steps, in.gap(GapLost))
	}
	return steps
}

func (in *Intake) enqueue(e Entry, f Files) {
	if e.InitPath != "" {
		e.Init = in.initOf(&e, f) // look it up now, before the next run overwrites it
	}
	in.queue = append(in.queue, e)
}

// initOf returns the init segment that e needs; nil: it is not uploaded yet. An encoder opens
// the upload of its init segment when it starts and ends it with its first segment: while such an upload is
// in progress, the complete one may be the previous run's.
func (in *Intake) initOf(e *Entry, f Files) *pushed.Upload {
	u := f.Complete(e.InitPath)
	switch {
	case (u == nil || u.Generation <= in.initFloor) && in.init != nil && in.init.Path == e.InitPath:
		return in.init // this run is current again, and another one has overwritten the path
	case u == nil || u.Generation <= in.initFloor || in.runUnpublished && f.Arriving(e.InitPath):
		return nil
	}
	return u
}

// Ready returns what can be published now, in order.
func (in *Intake) Ready(now time.Time, f Files) (steps []Step) {
	in.awaitsNewer = false
	if in.interrupted {
		in.skipRefused(f)
	}
	for len(in.queue) > 0 {
		e := &in.queue[0]
		late := !now.Before(e.Listed.Add(in.Hold))
		u := in.usable(e, f)
		switch {
		case e.isUnlisted() && now.Before(e.Listed.Add(in.holdUnlisted())):
			return steps
		case e.isUnlisted():
			steps = append(steps, in.gap(GapUnlisted))
			continue
		case e.Gap:
			steps = append(steps, in.gap(gapByEncoder))
			continue
		case u == nil && !late, u != nil && now.Before(e.Listed.Add(in.holdUnlisted())) && in.mayBeLeftover(e, u):
			in.awaitsNewer = u != nil
			return steps
		case u == nil:
			steps = append(steps, in.gap(GapLost))
			continue
		}
		if e.InitPath != "" && e.Init == nil {
			e.Init = in.initOf(e, f)
			if e.Init == nil && !late {
				return steps
			}
			if e.Init == nil { // an old one is better than none
				e.Init = f.Complete(e.InitPath)
				if e.Init != nil { // the encoder did not restart: later segments need not wait
					in.initFloor = min(in.initFloor, e.Init.Generation-1)
				}
			}
			if e.Init == nil {
				steps = append(steps, in.gap(GapNoInit))
				continue
			}
		}
		steps = append(steps, in.take(u))
	}
	return steps
}

// Interrupt notes that uploads are refused for now, other than those of init segments.
func (in *Intake) Interrupt() { in.interrupted = true }

// skipRefused drops the entries before the first one that is uploaded or being uploaded. They will not come.
func (in *Intake) skipRefused(f Files) {
	first := slices.IndexFunc(in.queue, func(e Entry) bool { return in.usable(&e, f) != nil || f.Arriving(e.Path) })
	in.queue = in.queue[max(0, first):]
}

// Drained reports whether the encoder ended its playlist and no segment is pending.
func (in *Intake) Drained() bool { return in.Ended && len(in.queue) == 0 }

// SetHold changes for how long a missing segment is waited for. A wait that is under way keeps its deadline, or the
// rendition would stall while the one that raised the target duration goes on.
func (in *Intake) SetHold(hold time.Duration) {
	if in.Due().IsZero() {
		in.Hold = hold
	}
}

// Due returns when Ready may return more without another playlist or upload; zero: never.
func (in *Intake) Due() time.Time {
	if len(in.queue) == 0 {
		return time.Time{}
	}
	if in.queue[0].isUnlisted() || in.awaitsNewer {
		return in.queue[0].Listed.Add(in.holdUnlisted())
	}
	return in.queue[0].Listed.Add(in.Hold)
}

// Finish returns what is left to publish when the encoder sends nothing more: all complete segments, with
// gaps between them.
func (in *Intake) Finish(f Files) []Step {
	for i := range in.queue {
		if e := &in.queue[i]; e.InitPath != "" && e.Init == nil {
			e.Init = f.Complete(e.InitPath) // no newer one will come
		}
	}
	in.deferred = nil
	return in.flush(f)
}

// Discard drops all pending segments.
func (in *Intake) Discard() { in.queue, in.deferred = nil, nil }

// Pending returns how many listed segments are not published yet.
func (in *Intake) Pending() int { return len(in.queue) }

// Awaited yields the paths of pending segments and of the init segments that they and later ones need, some more
// than once.
func (in *Intake) Awaited(yield func(path string) bool) {
	for _, x := range append(in.former[:len(in.former):len(in.former)], in.run) {
		if x.init != nil && !yield(x.init.Path) {
			return
		}
	}
	for i := range in.queue {
		if e := &in.queue[i]; !yield(e.Path) || !yield(e.InitPath) {
			return
		}
	}
}

// LastListed returns the path of the last segment that the encoder listed; "": it listed none.
func (x *run) LastListed() string { return x.known[x.max].path }

// NothingUploaded reports whether no segment was ever published, though the encoder listed the first one of p
// long enough ago for its upload to arrive.
func (in *Intake) NothingUploaded(p *Playlist) bool {
	t, ok := in.known[p.First()]
	return len(in.published) == 0 && ok && p.Received.Sub(t.listedAt) >= unlistedTimeout
}

// Ahead returns by how many segments the newest published one is ahead of the encoder's media sequence
// number seq. near: few enough for one encoder to have numbered both.
func (in *Intake) Ahead(seq uint64) (n int64, near bool) {
	n = int64(in.newest.seq - seq)
	return n, n >= -MaxMissed && n <= MaxMissed
}

// holdUnlisted is how long an unlisted segment may delay those after it.
func (in *Intake) holdUnlisted() time.Duration { return min(in.Hold, unlistedTimeout) }

func (in *Intake) pop() Entry {
	e := in.queue[0]
	in.queue = in.queue[1:]
	return e
}

func (in *Intake) gap(why GapReason) Step {
	return Step{Entry: in.pop(), Reason: why, NewRun: in.runUnpublished}
}

func (in *Intake) take(u *pushed.Upload) Step {
	e, first := in.pop(), in.runUnpublished
	in.interrupted = false
	if first {
		// isOfCurrentRun uses this to tell older uploads as the previous run's.
		in.runUnpublished = false
		if in.firstOfRun.Generation == 0 {
			in.firstOfRun = pushed.Mark{Generation: u.Generation, At: u.Begun}
		}
	}
	if _, ok := in.published[e.Path]; !ok {
		in.publishedPaths = append(in.publishedPaths, e.Path)
		if len(in.publishedPaths) > maxKnown {
			delete(in.published, in.publishedPaths[0])
			in.publishedPaths = in.publishedPaths[1:]
		}
	}
	in.lastActive = Later(in.lastActive, u.Done)
	if e.Init != nil {
		in.init = e.Init
	}
	if t, ok := in.known[e.Number]; ok {
		t.gen = u.Generation
		t.start, t.timed = in.startOf(u)
		in.known[e.Number] = t
	}
	in.ordinal++
	in.newest = published{in.runNumber, e.Number, u.Generation, u.Digest, in.ordinal, u.Begun}
	in.published[e.Path], in.newestDate, in.maxPublished = in.newest, e.Date, max(in.maxPublished, u.Generation)
	return Step{Entry: e, Upload: u, NewRun: first}
}
