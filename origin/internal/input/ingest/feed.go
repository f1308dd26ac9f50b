package ingest

import (
	"cmp"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/grid"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/input/uploads"
)

// A feed publishes one rendition from the chunks of its uploads as they arrive, before any playlist
// lists them. An upload belongs to the feed if its path has the feed's stem, which is all but the
// segment number (see [paths.Stem]). A feed is guarded by its channel's lock.
//
// The first piece in the queue becomes the open segment. That closes when its upload ends, is cut,
// or falls silent while the next one goes on, or when a chunk shows that another segment begins.
type feed struct {
	id       uint64 // unique in the channel
	r        *Input
	files    *uploads.Store // of its channel
	stem     string
	initPath string // path that its init segment is pushed to

	queue         []*piece // in publishing order
	open          *piece   // the first in queue, while its segment is open; else nil
	grid          grid.PartBuilder
	parts         []live.Part    // that grid has just made
	init          *pushed.Upload // init segment of the newest segment
	number        uint64         // in the path of the newest segment's upload
	numberKnown   bool           // number is valid
	skippedAfter  uint64         // the number after which uploads were left out lately; 0: none were
	lastPublished time.Time

	recent recentChunks
}

// startFeed returns the feed that publishes r from uploads with that stem, and starts it if need be,
// also with the uploads that are already there. after is the generation of the last upload that was
// published from a playlist. It returns nil where the channel has no parts, or where the stem is
// another rendition's.
func (q *sequencer) startFeed(r *Input, stem, initPath string, after uint64) *feed {
	if q.pub.Config.NoParts {
		return nil
	}
	f := r.feed
	if f != nil && f.stem == stem {
		f.initPath = initPath
		return f
	}
	if q.feeds[stem] != nil {
		return nil // another rendition's playlist lists the same files
	}
	if f != nil {
		q.removeFeed(f)
	}
	q.lastFeed++
	f = &feed{id: q.lastFeed, r: r, files: q.pub.Store, stem: stem, initPath: initPath}
	q.feeds[stem], r.feed = f, f
	r.Stem, r.CloseFeed = stem, func(now time.Time) { q.closeSegment(f, nil, now) }
	for _, u := range q.pub.Store.InOrder {
		if len(u.Chunks) > 0 && u.Path != "" && q.pub.Store.ByPath[u.Path] == u && u.Generation > after && hasStem(u.Path, stem) {
			f.enqueueStored(u)
		}
	}
	for _, a := range q.arrivals {
		if a.stream != nil {
			if a.stream.r == r && a.stream.leader == a && !a.piece.ended {
				f.enqueueLead(a)
			}
			continue
		}
		if a.stem == stem && !a.playlistOnly && a.gen > after {
			if a.piece.up.Unstored { // complete, but not stored yet
				f.enqueueStored(a.piece.up)
			} else {
				f.enqueue(a)
			}
		}
	}
	return f
}

func hasStem(path, stem string) bool {
	s, _, ok := paths.Stem(path)
	return ok && s == stem
}

// enqueueStored adds a complete upload, to which the feed takes a reference.
func (f *feed) enqueueStored(u *pushed.Upload) {
	a := &arrival{path: u.Path, gen: u.Generation, begun: u.Begun, feed: f}
	a.stem, a.number, _ = paths.Stem(u.Path)
	a.piece = &piece{a: a, up: u, chunks: u.Chunks, ended: true}
	a.piece.lastReceived.Store(u.Done.UnixNano())
	u.Feed = f.id
	f.files.Retain(u)
	f.insert(a.piece)
	for i := range u.Chunks {
		f.remember(&u.Chunks[i])
	}
}

// enqueue adds an upload that is in progress.
func (f *feed) enqueue(a *arrival) {
	a.feed = f
	f.insert(a.piece)
}

// enqueueLead adds an upload that is in progress and is now the one that its stream is published from.
func (f *feed) enqueueLead(a *arrival) {
	a.feed = f
	f.queue = append(f.queue, a.piece)
}

// insert keeps the queue ordered by generation: encoders begin uploads in the order of their
// segments.
func (f *feed) insert(p *piece) {
	i, _ := slices.BinarySearchFunc(f.queue, p.a.gen, func(x *piece, gen uint64) int { return cmp.Compare(x.a.gen, gen) })
	f.queue = slices.Insert(f.queue, i, p)
}

// nextPiece closes the present piece of an upload that goes on, and returns the one that its next chunks
// belong to.
func (q *sequencer) nextPiece(a *arrival, now time.Time) *piece {
	f, p := a.feed, a.piece
	p.close(q.pub.Store)
	next := newPiece(a, q.pub.Env.Slab, 0)
	next.up.Begun, next.up.Seam.Format = now, p.up.Seam.Format
	next.lastReceived.Store(now.UnixNano())
	a.piece = next
	if i := slices.Index(f.queue, p); i >= 0 {
		f.queue = slices.Insert(f.queue, i+1, next)
	} else { // p was published already
		f.queue = append(f.queue, next)
	}
	q.advance(f.r, nil, now)
	q.changed = true
	return next
}

// removeFeed closes the open segment, drops the pieces that wait, and forgets the feed.
func (q *sequencer) removeFeed(f *feed) {
	f.r.endFeed(time.Now())
	delete(q.feeds, f.stem)
	f.r.feed, f.r.Stem, f.r.CloseFeed = nil, "", nil
}

// dropFirst drops the first piece without publishing it.
func (f *feed) dropFirst() {
	p := f.queue[0]
	f.queue = f.queue[1:]
	p.close(f.files)
	f.files.Release(p.up)
}

// hasPublished reports whether any chunk of an upload was published.
func (f *feed) hasPublished(a *arrival) bool {
	return f.open != nil && f.open.a == a || !slices.Contains(f.queue, a.piece) || a.piece != f.firstPieceOf(a)
}

func (f *feed) firstPieceOf(a *arrival) *piece {
	for _, p := range f.queue {
		if p.a == a {
			return p
		}
	}
	return nil
}

// initSegment returns the init segment for the next segments; nil: none is stored.
func (f *feed) initSegment() *pushed.Upload { return initAt(f.files, f.initPath) }

func initAt(store *uploads.Store, path string) *pushed.Upload {
	if u := store.Complete(path); u != nil && u.Format == pushed.InitSegment && u.Probe.Init != nil {
		return u
	}
	return nil
}

// span returns a chunk's media times, in the timescale of the init segment; the zero Span while
// there is none.
func (f *feed) span(frag *cmaf.Fragment) cmaf.Span {
	if u := f.initSegment(); u != nil {
		return frag.Span(u.Probe.Init)
	}
	return cmaf.Span{}
}

// startsSegment reports whether a chunk has to begin a new segment although its upload goes on: its media
// time jumps, it would make the segment longer than the target duration, or the piece has maxChunks
// chunks, and any more would be lost.
func (f *feed) startsSegment(p *piece, frag *cmaf.Fragment) bool {
	if len(p.chunks) >= maxChunks {
		return true
	}
	u := f.init // not initSegment: another encoder may have replaced that by now
	if f.open != p {
		u = f.initSegment()
	}
	if u == nil {
		return false
	}
	init := u.Probe.Init
	next, last := frag.Span(init), p.chunks[len(p.chunks)-1].Fragment.Span(init)
	if !next.Timed || !last.Timed {
		return false
	}
	return (next.Start-last.Start-last.Dur).Abs() > pushed.Continuity || sequence.Seconds(p.totalDuration(init)+next.Dur) > f.r.Rule().Target
}

// remember adds a chunk to the recent ones.
func (f *feed) remember(x *pushed.Chunk) { f.recent.add(f.span(&x.Fragment), x.Sum) }

// maxOvertaken is by how many segments an upload can be late: what a network has held up comes in any order.
const maxOvertaken = 16

// isOvertaken reports whether the feed has published a later segment in the place of an upload. After a target duration
// without media, the upload comes from an encoder that has restarted. For streams see [stream.isOvertaken].
func (f *feed) isOvertaken(a *arrival, now time.Time) bool {
	skipped := f.skippedAfter > 0 && f.skippedAfter < a.number && a.number < f.number
	return skipped && a.stream == nil && now.Sub(f.lastPublished) < f.r.TargetDuration()
}

func (q *sequencer) warnOvertaken(r *Input, a *arrival) {
	q.pub.Env.Faults.Of("overtaken", q.pub.Name).Warn(q.pub.Log, "an upload came after a later segment, and is left out", "rendition", r.Name, "file", a.path)
}

// noteNumber notes the number in the path of the next segment's upload.
func (f *feed) noteNumber(n uint64) {
	if n < f.number || n > f.skippedAfter+maxOvertaken { // the encoder has restarted, or those uploads are lost
		f.skippedAfter = 0
	}
	if f.numberKnown && f.skippedAfter == 0 && n > f.number+1 && n <= f.number+maxOvertaken {
		f.skippedAfter = f.number
	}
	f.number, f.numberKnown = n, true
}

// maxResent is how many segments an encoder sends again at most after it lost its connection.
const maxResent = 3

// isResent reports whether the feed already has a chunk: the same bytes at the same media time, in
// one of the newest segments.
func (f *feed) isResent(a *arrival, x *pushed.Chunk, now time.Time) bool {
	s := f.span(&x.Fragment)
	if s.Timed && s.Start+s.Dur <= f.recent.end && a.number+maxResent > f.number && slices.Contains(f.recent.ring, chunkID{s.Start, s.Dur, x.Sum}) {
		return f.recent.repeats(s.Dur, f.r.TargetDuration(), now)
	}
	f.recent.repeatedFor = 0
	return false
}

// Encoders push playlists also for a rendition that a feed publishes. These name the rendition, end
// it, and date it; the segments that they list are published already.

// publishedByFeed reports whether the feed has published what a playlist lists, or will. It also
// notes how far our dates are from the encoder's.
func (r *Input) publishedByFeed(s *sequence.Step, now time.Time) bool {
	f := r.feed
	switch {
	case f == nil, s.FromFeed:
		return false
	case s.Upload == nil:
		return f.active(now) // a gap: media times of chunks show what was lost
	case s.Upload.Feed != f.id:
		return false
	}
	if s.InitPath != "" {
		f.initPath = s.InitPath // segments from now on may need another one
	}
	if s.Clock.IsZero() {
		return true
	}
	for _, seg := range slices.Backward(r.Status().Log) {
		if seg.Upload == s.Upload {
			r.skewed, r.skew = true, seg.Date.Sub(s.Clock)
			break
		}
	}
	return true
}

// active reports whether the feed has an open segment or published one lately.
func (f *feed) active(now time.Time) bool {
	return f.open != nil || !f.lastPublished.IsZero() && now.Sub(f.lastPublished) <= 2*f.r.TargetDuration()+f.r.Rule().Hold
}

// receiving reports whether a segment is open and more chunks of it may come.
func (f *feed) receiving(now time.Time) bool {
	return f != nil && f.open != nil && !f.open.ended && now.Sub(time.Unix(0, f.open.lastReceived.Load())) < f.r.TargetDuration()
}

// ComesByChunks reports whether the encoder sends chunks while it makes them. One segment with parts does not show
// that, since a short one fits a part. The upload that started the feed may have been published without any.
func (r *Input) ComesByChunks() bool {
	is := r.Status()
	whole := func(s *live.Segment) bool {
		return len(s.Parts) == 0 && (s.Upload == nil || s.Upload.Feed != 0 || s.Upload.Generation != r.incremental.gen)
	}
	return r.feed != nil && (is.Open != nil || !slices.ContainsFunc(is.Log[max(0, len(is.Log)-2):], whole))
}

// OpenedAt returns when the encoder began the segment behind the last complete one. In an endless body a segment is
// complete only when the first chunk of the next one comes.
func (r *Input) OpenedAt() time.Time {
	is := r.Status()
	if r.feed != nil && r.stream != nil && r.stream.endless && len(is.Parts) == 0 {
		return is.Last.Add(-r.Rule().Part)
	}
	return is.Last.Add(-live.Total(is.Parts))
}

// hasPending reports whether the feed has media that the passing of time alone can make publishable.
func (f *feed) hasPending() bool {
	return f != nil && (len(f.queue) > 1 || len(f.queue) == 1 && f.open == nil && len(f.queue[0].chunks) > 0)
}

// dropAll drops all pieces without publishing them. f may be nil.
func (f *feed) dropAll() {
	for f != nil && len(f.queue) > 0 {
		f.dropFirst()
	}
}

// Chunked reports whether a feed publishes the input's uploads while they arrive.
func (r *Input) Chunked() bool { return r.feed != nil }

// endFeed closes a rendition's open segment and drops the pieces that wait behind it.
func (r *Input) endFeed(now time.Time) {
	r.CloseSegment(now)
	r.feed.dropAll()
}
