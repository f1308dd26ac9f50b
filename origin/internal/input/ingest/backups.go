package ingest

import (
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/input/grid"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

// Several sources may send the same stream. The chunks of the leading source are published; those of the
// others are kept as a backup until it has sent them too.

const (
	// leaderTimeout is how long the leading source may send nothing before another one takes over.
	leaderTimeout = time.Second
	maxBackups    = 4 // pieces of one stream
)

// chunkBegins is [arrival.chunkBegins] for a stream.
func (ss *streams) chunkBegins(a *arrival, frag *cmaf.Fragment, sum uint64, now time.Time) destination {
	if !ss.seq.publishing() || ss.pub.Env.ShuttingDown.Load() && a.inline.init != nil {
		return destination{err: errClosed}
	}
	s, p := a.stream, a.piece
	x := frag.Span(a.initSegment())
	switch {
	case x.Negative && a.inline.init != nil: // FFmpeg's first chunk of AAC with frag_discont: no segment could be cut behind it
		ss.pub.Env.Faults.Of("negative", ss.pub.Name).Info(ss.pub.Log, "a chunk has a decode time below zero, and is left out", "file", a.path)
		return destination{skip: true, unusable: true}
	case s.leader == a:
		if s.isDuplicate(x, sum, false, ss.pub, now) {
			return destination{skip: true}
		}
		changed := ss.useInlineInit(a, now)
		if ss.findsKeyFrame(a, x) {
			return destination{piece: a.startPiece()}
		}
		if p.ended || len(p.chunks) > 0 && (changed || ss.startsSegment(a, frag)) {
			return destination{piece: ss.nextPiece(a, now)}
		}
		return destination{}
	case s.hasActiveLeader(now) && !s.beginsNextSegment(a, x):
		if s.isDuplicate(x, sum, true, ss.pub, now) || !s.endKnown() || !x.Timed || x.Start > s.end+2*ss.pub.TargetDuration() {
			return destination{skip: true}
		}
		return ss.keepBackup(a, x)
	case s.isDuplicate(x, sum, false, ss.pub, now):
		return destination{skip: true}
	case s.isOvertaken(a, x, now):
		ss.seq.warnOvertaken(s.r, a)
		return destination{skip: true, unusable: true}
	}
	return ss.takeOver(a, frag, now)
}

// keepBackup stores a chunk that the leading source has not sent yet.
func (ss *streams) keepBackup(a *arrival, x cmaf.Span) destination {
	p := a.piece
	if n := len(p.chunks); p.ended || n > 0 && (a.stream.alreadyHas(a, &p.chunks[n-1]) || n >= maxChunks) {
		return destination{piece: a.startPiece()}
	}
	return destination{}
}

// takeOver makes a the leading source of its stream, from the chunk on whose moof is complete. Chunks
// stored as a backup before are published if the stream lacks them.
func (ss *streams) takeOver(a *arrival, frag *cmaf.Fragment, now time.Time) destination {
	s := a.stream
	if old := s.leader; old != nil && old != a {
		ss.demote(old, now)
	}
	s.leader, s.leaderGen, a.hasLed = a, max(s.leaderGen, a.gen), true
	changed := ss.useInlineInit(a, now)
	dst := destination{}
	p := a.piece
	switch n := s.known(p); {
	case p.ended || n == len(p.chunks) && n > 0:
		dst.piece = a.startPiece()
	case n > 0:
		dst.piece = a.dropChunks(n)
		dst.offset = dst.piece.size
	}
	p = a.piece
	s.take(p)
	if s.r != nil && s.r.feed != nil {
		s.r.feed.enqueueLead(a)
	}
	if len(p.chunks) > 0 && (changed || ss.startsSegment(a, frag)) {
		dst.piece, dst.offset = ss.nextPiece(a, now), 0
	}
	return dst
}

// useInlineInit makes the init segment from a's body that of the stream, and reports whether it is
// another than before.
func (ss *streams) useInlineInit(a *arrival, now time.Time) (changed bool) {
	if a.inline.raw == nil {
		return false
	}
	raw := a.inline.raw
	a.inline.raw = nil
	return a.stream.useInit(ss.seq, raw, a.inline.init, now)
}

// nextPiece ends the current piece of the leading source, and begins another.
func (ss *streams) nextPiece(a *arrival, now time.Time) *piece {
	p := ss.trimFirstAudio(a)
	switch {
	case len(p.chunks) == 0 && !p.ended:
		return a.startPiece()
	case a.feed != nil:
		return ss.seq.nextPiece(a, now)
	}
	next := newPiece(a, ss.pub.Env.Slab, 0)
	next.up.Begun = now
	a.piece = next
	if !p.ended {
		a.stream.endPiece(p, now)
	}
	ss.publishWaiting(a.stream, now)
	ss.seq.changed = true
	return next
}

// demote leaves a stream without a leading source, and publishes the complete chunks that a has sent.
func (ss *streams) demote(a *arrival, now time.Time) {
	s, p := a.stream, a.piece
	s.leader = nil
	if a.feed != nil {
		p.close(ss.pub.Store)
		a.feed = nil
		ss.seq.advance(s.r, nil, now)
		return
	}
	if !p.ended {
		s.endPiece(p, now)
	}
	ss.publishWaiting(s, now)
}

// chunkComplete is [arrival.chunkComplete] for a stream.
func (ss *streams) chunkComplete(a *arrival, x pushed.Chunk, now time.Time) {
	s, p := a.stream, a.piece
	if p.ended {
		return
	}
	p.add(x)
	if s.leader != a {
		return
	}
	s.remember(&x, x.Fragment.Span(a.initSegment()))
	if x.Fragment.Brands().Has(cmaf.Filler) {
		ss.pub.Env.Metrics.Filler.WithLabelValues(ss.pub.Name).Inc()
	}
	ss.seq.NotePush(now)
	if s.r == nil || a.feed == nil {
		return
	}
	s.r.Reorder.Ended = false
	if ss.seq.advance(s.r, nil, now) || s.r.feed.hasPending() {
		ss.seq.changed = true
	}
}

// publishBackups publishes the chunks that the leading source did not send, from sources whose bodies
// have ended.
func (ss *streams) publishBackups(s *stream, now time.Time) {
	backups := s.backups
	s.backups = nil
	for _, p := range backups {
		if n := s.known(p); n < len(p.chunks) {
			rest := p
			if n > 0 {
				rest = newPiece(p.a, ss.pub.Env.Slab, 0)
				rest.copyFrom(p, n)
			} else {
				ss.pub.Store.Retain(p.up)
			}
			s.take(rest)
			ss.enqueueComplete(s, rest, now)
		}
		ss.pub.Store.Release(p.up)
	}
}

// enqueueComplete queues a piece to which no chunk will be added for publishing.
func (ss *streams) enqueueComplete(s *stream, p *piece, now time.Time) {
	if s.r != nil && s.r.feed != nil {
		p.close(ss.pub.Store)
		s.r.feed.queue = append(s.r.feed.queue, p)
		ss.seq.advance(s.r, nil, now)
		return
	}
	s.endPiece(p, now)
	ss.publishWaiting(s, now)
}

// startsSegment reports whether a chunk starts a new segment although its upload goes on. An endless
// body is cut at a chunk that a decoder can start with, once it has a target duration of media: video
// where its encoder put such chunks, audio where video is cut. Where media times jump, or the segment
// would be too long, it is cut at any chunk.
func (ss *streams) startsSegment(a *arrival, frag *cmaf.Fragment) bool {
	p, init := a.piece, a.initSegment()
	next := frag.Span(init)
	first, last := p.chunks[0].Fragment.Span(init), p.chunks[len(p.chunks)-1].Fragment.Span(init)
	if len(p.chunks) >= maxChunks {
		return true
	}
	if !next.Timed || !first.Timed || !last.Timed {
		return false
	}
	lasts := p.totalDuration(init)
	most := sequence.MaxTarget
	if ss.pub.Rule().Target > 0 {
		most = ss.pub.Rule().Target
	}
	target := ss.pub.TargetDuration()
	switch {
	case (next.Start - last.Start - last.Dur).Abs() > pushed.Continuity, sequence.Seconds(lasts+next.Dur) > most:
		return true
	case !next.Independent:
		return false
	case a.inline.init == nil: // one upload is one segment, but a publishing point may get several in one
		return ss.pub.Rule().Target > 0 && paths.IsStream(a.path) && lasts >= target
	case !cmaf.HasVideo(init.Tracks):
		return ss.startsAudioSegment(first, next, target)
	case !first.Independent && ss.pub.Rule().Target > 0: // the source joined within a GOP: here decoders can start again
		ss.cuts = grid.Cuts{At: next.Start, Period: target}
		return true
	}
	if lasts < target-target/10 && (ss.pub.Rule().Target == 0 || sequence.Seconds(lasts+p.lastGOPDuration(init)) <= most) {
		return false
	}
	ss.cuts = grid.Cuts{At: next.Start, Period: lasts}
	return true
}

// startsAudioSegment is startsSegment for audio, which can be cut at any chunk. While video is received
// too and was not cut yet, audio waits for its first cut, which sets the target duration. Without video,
// audio is cut at multiples of the target duration, so that two sources are cut alike.
func (ss *streams) startsAudioSegment(first, next cmaf.Span, target time.Duration) bool {
	cuts := ss.cuts
	if cuts.Period == 0 {
		if ss.receivesVideo() {
			return false
		}
		cuts = grid.Cuts{At: 0, Period: target}
	}
	return next.Start+next.Dur/2 >= cuts.Next(first.Start)
}

// trimFirstAudio returns the piece that a is about to end. Audio in an endless body waits for the first cut of the
// video, which may have begun much later. Its beginning is then left out, or it would raise the target duration.
func (ss *streams) trimFirstAudio(a *arrival) *piece {
	p, init := a.piece, a.inline.init
	if a.stream.r != nil || ss.pub.Rule().Target == 0 || p.ended || init == nil || cmaf.HasVideo(init.Tracks) {
		return p
	}
	n := 0
	for lasts := p.totalDuration(init); n < len(p.chunks)-1 && sequence.Seconds(lasts) > ss.pub.Rule().Target; n++ {
		lasts -= p.chunks[n].Fragment.Span(init).Dur
	}
	if n == 0 {
		return p
	}
	return a.dropChunks(n)
}

// receivesVideo reports whether an endless body with video is being received.
func (ss *streams) receivesVideo() bool {
	for _, a := range ss.seq.arrivals {
		if a.inline.init != nil && cmaf.HasVideo(a.inline.init.Tracks) {
			return true
		}
	}
	return false
}

// findsKeyFrame reports whether a chunk has the first key frame of an endless body that began within a group of
// frames, before its source has any media. The chunks before it are dropped: no splice can begin with them, and the
// audio would be cut at other points than at the other origin.
func (ss *streams) findsKeyFrame(a *arrival, next cmaf.Span) bool {
	p, init := a.piece, a.inline.init
	return ss.seq.parent != nil && ss.pub.Rule().Target == 0 && init != nil && next.Independent && len(p.chunks) > 0 && !p.chunks[0].Fragment.Span(init).Independent
}
