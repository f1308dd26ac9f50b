package origin

import (
	"bytes"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/grid"
	"weir/origin/internal/paths"
	"weir/origin/internal/pushed"
	"weir/origin/internal/sequence"
)

// beginArrival registers an upload of fragmented MP4 whose body begins to arrive, and gives it to the stream
// or feed that takes uploads at its path, if there is one. hint is the length of the body; 0: unknown.
func (c *channel) beginArrival(path string, gen uint64, begun time.Time, hint int64) (*arrival, *piece) {
	a := &arrival{path: path, storePath: path, gen: gen, begun: begun}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s, number := c.streams.forPath(path); s != nil && c.pub.publishing() {
		a.piece = newPiece(a, c.env.slab, 0)
		a.join(s, number)
		c.pub.arrivals = append(c.pub.arrivals, a)
		return a, a.piece
	}
	var ok bool
	if a.stem, a.number, ok = paths.Stem(path); !ok {
		a.stem = path
	}
	a.piece = newPiece(a, c.env.slab, hint)
	c.pub.arrivals = append(c.pub.arrivals, a)
	if f := c.pub.feeds[a.stem]; f != nil && c.pub.publishing() {
		f.enqueue(a)
		if f.queue[0] == a.piece && f.open != nil { // a later upload is being published: this one is too late
			f.queue = f.queue[1:]
			a.piece.close(c.pub.store)
			c.pub.store.Release(a.piece.up)
		}
	}
	return a, a.piece
}

// chunkBegins decides, from a chunk's moof and the init segment in front of it, where the chunk is stored.
func (c *channel) chunkBegins(a *arrival, frag *cmaf.Fragment, own inlineInit, sum uint64, now time.Time) destination {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.settleChanges(now)
	if own.raw != nil && a.stream == nil && a.feed == nil && !a.playlistOnly && len(a.piece.chunks) == 0 && c.pub.publishing() {
		if s := c.streams.forInlineInit(a.path); s != nil {
			s.requests++
			a.join(s, s.requests)
		}
	}
	p := a.piece
	if a.stream != nil {
		if own.raw != nil {
			a.inline, a.stream.endless = inlineInit{bytes.Clone(own.raw), own.init}, true
		}
		dst := c.streams.chunkBegins(a, frag, sum, now)
		if dst.stripInit = own.raw != nil; dst.stripInit && dst.piece == nil {
			dst.offset = a.piece.size // the chunk follows the one before it, as if no init segment had stood between them
		}
		return dst
	}
	if a.feed == nil || p.ended || len(p.chunks) == 0 || !a.feed.startsSegment(p, frag) {
		return destination{}
	}
	return destination{piece: c.pub.nextPiece(a, now)}
}

// chunkComplete adds a complete chunk to its arrival, and publishes it if a stream or feed takes it. It
// returns the piece that the following chunks belong to; nil: the same one.
func (c *channel) chunkComplete(a *arrival, x pushed.Chunk, init *cmaf.Init, now time.Time) *piece {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.settleChanges(now)
	if a.stream != nil {
		c.streams.chunkComplete(a, x, now)
		return nil
	}
	p, f := a.piece, a.feed
	if p.ended || a.playlistOnly {
		return nil
	}
	if init != nil || len(p.chunks) == maxChunks { // the upload brings its own init segment, or has too many chunks for parts
		a.leaveToPlaylists()
		return nil
	}
	if f != nil && len(p.chunks) == 0 && f.isResent(a, &x, now) {
		c.env.metrics.Repeated.WithLabelValues(c.name).Inc()
		return a.discardPiece(c.env.slab)
	}
	c.pub.lastPush = now
	p.add(x)
	if f == nil {
		return nil
	}
	f.remember(&x)
	if c.pub.advance(f.r, nil, now) || f.hasPending() {
		c.pub.changed = true
	}
	return nil
}

// chunksUnreadable handles an arrival whose rest cannot be split into chunks. If a feed has chunks of it,
// their segment ends with the last complete one; otherwise the arrival is left to playlists.
func (c *channel) chunksUnreadable(a *arrival, err error, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a.feed == nil || len(a.piece.chunks) == 0 && !a.feed.hasPublished(a) {
		a.leaveToPlaylists()
		return
	}
	c.env.faults.Of("chunks", c.name).Warn(c.log, "the rest of an upload cannot be split into chunks: its segment ends with the last complete one", "file", a.path, "error", err)
	a.piece.close(c.pub.store)
	c.pub.advance(a.feed.r, nil, now)
	c.settle(now)
}

// abortArrival ends an arrival whose body broke off. A feed that took it keeps its complete chunks.
func (c *channel) abortArrival(a *arrival, err error) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pub.store.End(a.path)
	c.pub.arrivals.remove(a)
	if a.feed == nil {
		if a.piece.abort(err) {
			a.piece.up.Buffer.Close()
		}
		return
	}
	a.piece.close(c.pub.store)
	c.pub.advance(a.feed.r, nil, now)
	c.settle(now)
}

// completeArrival ends an arrival whose body is complete, and returns it as an upload for
// [channel.stored]. mixed: the body contains an init segment too, or could not be split into chunks.
func (c *channel) completeArrival(a *arrival, mixed bool, sum pushed.Digest) *pushed.Upload {
	c.mu.Lock()
	p := a.piece
	u := p.up
	u.Unstored, u.Done, u.Digest = true, time.Now(), sum
	p.ended = true
	if a.feed != nil {
		p.close(c.pub.store)
		if u.Feed = a.feed.id; u.Format == pushed.Unknown {
			u.Format = pushed.FMP4
		}
		c.mu.Unlock()
		return u
	}
	whole := a.playlistOnly || mixed || len(p.chunks) == 0
	if a.playlistOnly = whole; !whole {
		a.complete(c.pub.store)
	}
	c.mu.Unlock()
	if whole {
		p.write(a.tail, u.Done)
		p.finish(true)
		u.Probe = pushed.Inspect(u.Buffer)
		c.pub.store.ChargeUpload(u)
	}
	return u
}

func (c *channel) belongsToStream(a *arrival) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return a.stream != nil
}

// endBody notes that the body of an arrival has ended, and reports whether the arrival belongs to a
// stream. If not, it joins none any more.
func (c *channel) endBody(a *arrival) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	a.bodyEnded = true
	return a.stream != nil
}

// requireInit refuses media of a stream whose init segment is overdue: "412 missing init" (DASH-IF
// Ingest 1.2). The init segment is pushed to the same path, and is never refused itself.
func (c *channel) requireInit(a *arrival, head []byte) error {
	if pushed.Sniff(head) == pushed.InitSegment || string(head[4:min(8, len(head))]) == "ftyp" {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := a.stream; s != nil && s.init() == nil && !s.initMissingSince.IsZero() && time.Since(s.initMissingSince) > c.streams.initGrace() {
		return errNoInit
	}
	return nil
}

// endStreamArrival ends an arrival of a stream, whose body is complete or broke off. rest is an init segment
// that no chunk follows. ends: the encoder marked the end of the stream.
func (c *channel) endStreamArrival(a *arrival, rest inlineInit, ends bool) result {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pub.store.End(a.path)
	c.pub.arrivals.remove(a)
	s, p := a.stream, a.piece
	if rest.raw != nil && c.pub.publishing() && (s.leader == nil || s.leader == a) {
		s.useInit(c.pub, rest.raw, rest.init, now)
		c.pub.lastPush = now
	}
	res := resultStored
	switch {
	case s.leader == a:
		s.endSignalled = s.endSignalled || ends
		c.streams.demote(a, now)
		c.streams.publishBackups(s, now)
		if s.endSignalled {
			c.streams.end(s, now)
		}
	case len(p.chunks) > 0 && !p.ended && !s.alreadyHas(a, &p.chunks[len(p.chunks)-1]) && len(s.backups) < maxBackups:
		p.close(c.pub.store)
		if s.backups = append(s.backups, p); s.leader == nil {
			c.streams.publishBackups(s, now)
		}
	default:
		if p.abort(errRepeated) {
			p.up.Buffer.Close()
		}
		if rest.raw == nil {
			res = resultRepeated
		}
		c.streams.publishWaiting(s, now) // segments may have waited for the init segment
	}
	c.settle(now)
	return res
}

// Several sources may send the same stream. The chunks of the leading source are published; those of the
// others are kept as a backup until it has sent them too.

const (
	// leaderTimeout is how long the leading source may send nothing before another one takes over.
	leaderTimeout = time.Second
	maxBackups    = 4 // pieces of one stream
)

// chunkBegins is [channel.chunkBegins] for a stream.
func (ss *streams) chunkBegins(a *arrival, frag *cmaf.Fragment, sum uint64, now time.Time) destination {
	if !ss.pub.publishing() || ss.pub.env.shuttingDown.Load() && a.inline.init != nil {
		return destination{err: errClosed}
	}
	s, p := a.stream, a.piece
	x := frag.Span(a.initSegment())
	switch {
	case x.Negative && a.inline.init != nil: // FFmpeg's first chunk of AAC with frag_discont: no segment could be cut behind it
		ss.pub.env.faults.Of("negative", ss.pub.name).Info(ss.pub.log, "a chunk has a decode time below zero, and is left out", "file", a.path)
		return destination{skip: true, unusable: true}
	case s.leader == a:
		if s.isDuplicate(x, sum, false, ss.pub, now) {
			return destination{skip: true}
		}
		changed := ss.useInlineInit(a, now)
		if ss.findsKeyFrame(a, x) {
			return destination{piece: a.startPiece(ss.pub.env.slab)}
		}
		if p.ended || len(p.chunks) > 0 && (changed || ss.startsSegment(a, frag)) {
			return destination{piece: ss.nextPiece(a, now)}
		}
		return destination{}
	case s.hasActiveLeader(now) && !s.beginsNextSegment(a, x):
		if s.isDuplicate(x, sum, true, ss.pub, now) || !s.endKnown || !x.Timed || x.Start > s.end+2*time.Duration(ss.pub.targetSeconds())*time.Second {
			return destination{skip: true}
		}
		return ss.keepBackup(a, x)
	case s.isDuplicate(x, sum, false, ss.pub, now):
		return destination{skip: true}
	case s.isOvertaken(a, x, now):
		ss.pub.warnOvertaken(s.r, a)
		return destination{skip: true, unusable: true}
	}
	return ss.takeOver(a, frag, now)
}

// keepBackup stores a chunk that the leading source has not sent yet.
func (ss *streams) keepBackup(a *arrival, x cmaf.Span) destination {
	p := a.piece
	if n := len(p.chunks); p.ended || n > 0 && (a.stream.alreadyHas(a, &p.chunks[n-1]) || n >= maxChunks) {
		return destination{piece: a.startPiece(ss.pub.env.slab)}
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
	n := 0 // of p's chunks that the stream has already
	for n < len(p.chunks) && s.alreadyHas(a, &p.chunks[n]) {
		n++
	}
	switch {
	case p.ended || n == len(p.chunks) && n > 0:
		dst.piece = a.startPiece(ss.pub.env.slab)
	case n > 0:
		dst.piece = a.dropChunks(ss.pub.env.slab, n)
		dst.offset = dst.piece.size
	}
	p = a.piece
	for i := range p.chunks {
		s.remember(&p.chunks[i], p.chunks[i].Fragment.Span(a.initSegment()))
	}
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
	return a.stream.useInit(ss.pub, raw, a.inline.init, now)
}

// nextPiece ends the current piece of the leading source, and begins another.
func (ss *streams) nextPiece(a *arrival, now time.Time) *piece {
	p := ss.trimFirstSound(a)
	switch {
	case len(p.chunks) == 0 && !p.ended:
		return a.startPiece(ss.pub.env.slab)
	case a.feed != nil:
		return ss.pub.nextPiece(a, now)
	}
	next := newPiece(a, ss.pub.env.slab, 0)
	next.up.Begun = now
	a.piece = next
	if !p.ended {
		a.stream.endPiece(p, now)
	}
	ss.publishWaiting(a.stream, now)
	ss.pub.changed = true
	return next
}

// demote leaves a stream without a leading source, and publishes the complete chunks that a has sent.
func (ss *streams) demote(a *arrival, now time.Time) {
	s, p := a.stream, a.piece
	if s.leader = nil; a.feed != nil {
		p.close(ss.pub.store)
		a.feed = nil
		ss.pub.advance(s.r, nil, now)
		return
	}
	if !p.ended {
		s.endPiece(p, now)
	}
	ss.publishWaiting(s, now)
}

// chunkComplete is [channel.chunkComplete] for a stream.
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
		ss.pub.env.metrics.Filler.WithLabelValues(ss.pub.name).Inc()
	}
	ss.pub.lastPush = now
	if s.r == nil || a.feed == nil {
		return
	}
	s.r.in.Ended = false
	if ss.pub.advance(s.r, nil, now) || s.r.feed.hasPending() {
		ss.pub.changed = true
	}
}

// publishBackups publishes the chunks that the leading source did not send, from sources whose bodies
// have ended.
func (ss *streams) publishBackups(s *stream, now time.Time) {
	backups := s.backups
	s.backups = nil
	for _, p := range backups {
		a := p.a
		n := 0
		for n < len(p.chunks) && s.alreadyHas(a, &p.chunks[n]) {
			n++
		}
		if n < len(p.chunks) {
			next := newPiece(a, ss.pub.env.slab, 0)
			if n > 0 {
				next.copyFrom(p, n)
			} else {
				next.w.Abort(errRepeated)
				next.up.Buffer.Close()
				next = p
				ss.pub.store.Retain(p.up)
			}
			for i := range next.chunks {
				s.remember(&next.chunks[i], next.chunks[i].Fragment.Span(a.initSegment()))
			}
			ss.enqueueComplete(s, next, now)
		}
		ss.pub.store.Release(p.up)
	}
}

// enqueueComplete queues a piece to which no chunk will be added for publishing.
func (ss *streams) enqueueComplete(s *stream, p *piece, now time.Time) {
	if s.r != nil && s.r.feed != nil {
		p.close(ss.pub.store)
		s.r.feed.queue = append(s.r.feed.queue, p)
		ss.pub.advance(s.r, nil, now)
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
	if ss.pub.rule != nil {
		most = ss.pub.rule.target
	}
	target := time.Duration(ss.pub.targetSeconds()) * time.Second
	switch {
	case (next.Start - last.Start - last.Dur).Abs() > pushed.Continuity, sequence.Seconds(lasts+next.Dur) > most:
		return true
	case !next.Independent:
		return false
	case a.inline.init == nil: // one upload is one segment, but a publishing point may get several in one
		return ss.pub.rule != nil && paths.IsStream(a.path) && lasts >= target
	case !cmaf.HasVideo(init.Tracks):
		return ss.startsAudioSegment(first, next, target)
	case !first.Independent && ss.pub.rule != nil: // the source joined within a GOP: here decoders can start again
		ss.cuts = grid.Cuts{At: next.Start, Period: target}
		return true
	}
	if lasts < target-target/10 && (ss.pub.rule == nil || sequence.Seconds(lasts+p.lastGOPDuration(init)) <= most) {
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
