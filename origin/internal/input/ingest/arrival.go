package ingest

import (
	"bytes"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/uploads"
)

const (
	maxChunks      = 4096     // that one piece may have
	maxBeforeMoof  = 2 << 20  // bytes between an mdat and the end of the next moof; after more, no chunks are looked for
	maxIdleBuffer  = 64 << 10 // capacity of the buffer for those bytes that an upload keeps while it is empty
	readBufferSize = 32 << 10
)

// An arrival is an upload of fragmented MP4 whose body is still being received. The channel's lock
// guards its fields, but for tail and midChunk: only the goroutine that reads the body uses them.
type arrival struct {
	c            *Channel // nil: the upload was complete before a feed took it
	path         string
	gen          uint64
	stem         string // of storePath, as [paths.Stem] finds it
	number       uint64 // likewise
	begun        time.Time
	feed         *feed  // publishes its chunks as they arrive; nil: none does
	piece        *piece // that takes the next chunks
	playlistOnly bool   // no feed may take it: it is published when it is complete and a playlist lists it
	tail         []byte // once the body has ended: bytes after the last complete chunk
	midChunk     bool   // the body ended within a chunk

	stream    *stream    // that it belongs to; nil: to none so far
	bodyEnded bool       // it joins no stream any more
	storePath string     // path of its pieces in the channel's store
	inline    inlineInit // from its body
	hasLed    bool       // it is or was the leading source of its stream
}

// beginArrival registers an upload of fragmented MP4 whose body begins to arrive, and gives it to the stream
// or feed that takes uploads at its path, if there is one. hint is the length of the body; 0: unknown.
func (c *Channel) beginArrival(path string, gen uint64, begun time.Time, hint int64) (*arrival, *piece) {
	a := &arrival{c: c, path: path, storePath: path, gen: gen, begun: begun}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s, number := c.streams.forPath(path); s != nil && c.seq.publishing() {
		a.piece = newPiece(a, c.Pub.Env.Slab, 0)
		a.join(s, number)
		c.seq.arrivals = append(c.seq.arrivals, a)
		return a, a.piece
	}
	var ok bool
	if a.stem, a.number, ok = paths.Stem(path); !ok {
		a.stem = path
	}
	a.piece = newPiece(a, c.Pub.Env.Slab, hint)
	c.seq.arrivals = append(c.seq.arrivals, a)
	if f := c.seq.feeds[a.stem]; f != nil && c.seq.publishing() {
		f.enqueue(a)
		if f.queue[0] == a.piece && f.open != nil { // a later upload is being published: this one is too late
			f.queue = f.queue[1:]
			a.piece.close(c.Pub.Store)
			c.Pub.Store.Release(a.piece.up)
		}
	}
	return a, a.piece
}

// chunkBegins decides, from a chunk's moof and the init segment in front of it, where the chunk is stored.
func (a *arrival) chunkBegins(frag *cmaf.Fragment, own inlineInit, sum uint64, now time.Time) destination {
	c := a.c
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.settleChanges(now)
	if own.raw != nil && a.stream == nil && a.feed == nil && !a.playlistOnly && len(a.piece.chunks) == 0 && c.seq.publishing() {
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
		dst.stripInit = own.raw != nil
		if dst.stripInit && dst.piece == nil {
			dst.offset = a.piece.size // the chunk follows the one before it, as if no init segment had stood between them
		}
		return dst
	}
	if a.feed == nil || p.ended || len(p.chunks) == 0 || !a.feed.startsSegment(p, frag) {
		return destination{}
	}
	return destination{piece: c.seq.nextPiece(a, now)}
}

// chunkComplete adds a complete chunk to its arrival, and publishes it if a stream or feed takes it. It
// returns the piece that the following chunks belong to; nil: the same one.
func (a *arrival) chunkComplete(x pushed.Chunk, init *cmaf.Init, now time.Time) *piece {
	c := a.c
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
		c.Pub.Env.Metrics.Repeated.WithLabelValues(c.Pub.Name).Inc()
		return a.discardPiece()
	}
	c.NotePush(now)
	p.add(x)
	if f == nil {
		return nil
	}
	f.remember(&x)
	if c.seq.advance(f.r, nil, now) || f.hasPending() {
		c.seq.changed = true
	}
	return nil
}

// chunksUnreadable handles an arrival whose rest cannot be split into chunks. If a feed has chunks of it,
// their segment ends with the last complete one; otherwise the arrival is left to playlists.
func (a *arrival) chunksUnreadable(err error, now time.Time) {
	c := a.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if a.feed == nil || len(a.piece.chunks) == 0 && !a.feed.hasPublished(a) {
		a.leaveToPlaylists()
		return
	}
	c.Pub.Env.Faults.Of("chunks", c.Pub.Name).Warn(c.Pub.Log, "the rest of an upload cannot be split into chunks: its segment ends with the last complete one", "file", a.path, "error", err)
	a.piece.close(c.Pub.Store)
	c.seq.advance(a.feed.r, nil, now)
	c.Settle(now)
}

// abort ends an arrival whose body broke off. A feed that took it keeps its complete chunks.
func (a *arrival) abort(err error) {
	c := a.c
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Pub.Store.End(a.path)
	c.seq.arrivals.remove(a)
	if a.feed == nil {
		a.piece.abort(err)
		return
	}
	a.piece.close(c.Pub.Store)
	c.seq.advance(a.feed.r, nil, now)
	c.Settle(now)
}

// finish ends an arrival whose body is complete, and returns it as an upload for
// [Channel.stored]. mixed: the body contains an init segment too, or could not be split into chunks.
func (a *arrival) finish(mixed bool, sum pushed.Digest) *pushed.Upload {
	c := a.c
	c.mu.Lock()
	p := a.piece
	u := p.up
	u.Unstored, u.Done, u.Digest = true, time.Now(), sum
	p.ended = true
	if a.feed != nil {
		p.close(c.Pub.Store)
		u.Feed = a.feed.id
		if u.Format == pushed.Unknown {
			u.Format = pushed.FMP4
		}
		c.mu.Unlock()
		return u
	}
	whole := a.playlistOnly || mixed || len(p.chunks) == 0
	a.playlistOnly = whole
	if !whole {
		a.complete(c.Pub.Store)
	}
	c.mu.Unlock()
	if whole {
		p.write(a.tail, u.Done)
		p.finish(true)
		u.Probe = pushed.Inspect(u.Buffer)
		c.Pub.Store.ChargeUpload(u)
	}
	return u
}

func (a *arrival) belongsToStream() bool {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	return a.stream != nil
}

// endBody notes that the body of an arrival has ended, and reports whether the arrival belongs to a
// stream. If not, it joins none any more.
func (a *arrival) endBody() bool {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	a.bodyEnded = true
	return a.stream != nil
}

// requireInit refuses media of a stream whose init segment is overdue: "412 missing init" (DASH-IF
// Ingest 1.2). The init segment is pushed to the same path, and is never refused itself.
func (a *arrival) requireInit(head []byte) error {
	if startsWithInit(head) {
		return nil
	}
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	if s := a.stream; s != nil && s.init() == nil && !s.initMissingSince.IsZero() && time.Since(s.initMissingSince) > a.c.streams.initGrace() {
		return errNoInit
	}
	return nil
}

// endInStream ends an arrival of a stream, whose body is complete or broke off. rest is an init segment
// that no chunk follows. ends: the encoder marked the end of the stream.
func (a *arrival) endInStream(rest inlineInit, ends bool) result {
	c := a.c
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Pub.Store.End(a.path)
	c.seq.arrivals.remove(a)
	s, p := a.stream, a.piece
	if rest.raw != nil && c.seq.publishing() && (s.leader == nil || s.leader == a) {
		s.useInit(c.seq, rest.raw, rest.init, now)
		c.NotePush(now)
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
		p.close(c.Pub.Store)
		s.backups = append(s.backups, p)
		if s.leader == nil {
			c.streams.publishBackups(s, now)
		}
	default:
		p.abort(errRepeated)
		if rest.raw == nil {
			res = resultRepeated
		}
		c.streams.publishWaiting(s, now) // segments may have waited for the init segment
	}
	c.Settle(now)
	return res
}

// initSegment returns the init segment that a's chunks are read with; nil: there is none yet.
func (a *arrival) initSegment() *cmaf.Init {
	if a.inline.init != nil {
		return a.inline.init
	}
	if u := a.stream.init(); u != nil {
		return u.Probe.Init
	}
	return nil
}

// join makes a, whose body is still being received, upload number of stream s.
func (a *arrival) join(s *stream, number uint64) {
	a.stream, a.number, a.storePath = s, number, s.storePath(number)
	a.stem, _, _ = paths.Stem(a.storePath)
	a.piece.up.Path = a.storePath
}

// leaveToPlaylists keeps feeds from taking a. The one that has it gives it up, unless some of it is
// published.
func (a *arrival) leaveToPlaylists() {
	a.playlistOnly = true
	if f := a.feed; f != nil && !f.hasPublished(a) {
		f.queue = slices.DeleteFunc(f.queue, func(p *piece) bool { return p.a == a })
		a.feed = nil
	}
}

// renewPiece gives the arrival an empty piece, and returns the one before it.
func (a *arrival) renewPiece() (was *piece) {
	was, a.piece = a.piece, newPiece(a, a.c.Pub.Env.Slab, 0)
	a.piece.lastReceived.Store(was.lastReceived.Load())
	return was
}

// discardPiece replaces the current piece by an empty one, which takes its place in the feed's queue.
func (a *arrival) discardPiece() *piece {
	was := a.renewPiece()
	was.abort(errRepeated)
	if i := slices.Index(a.feed.queue, was); i >= 0 {
		a.feed.queue[i] = a.piece
	}
	return a.piece
}

// startPiece begins an empty piece at the end of the feed's queue, if there is a feed. The piece before
// it is discarded, unless it was finished.
func (a *arrival) startPiece() *piece {
	was := a.renewPiece()
	if discarded, f := was.abort(errRepeated), a.feed; f != nil {
		f.queue = append(slices.DeleteFunc(f.queue, func(x *piece) bool { return discarded && x == was }), a.piece)
	}
	return a.piece
}

// dropChunks replaces the current piece by a copy without its first n chunks.
func (a *arrival) dropChunks(n int) *piece {
	was := a.renewPiece()
	a.piece.copyFrom(was, n)
	was.abort(errRepeated)
	return a.piece
}

// complete turns an arrival that no feed took into a complete upload of all bytes received, except
// those of an incomplete last chunk. Boxes after the last chunk count as part of that chunk.
func (a *arrival) complete(store *uploads.Store) {
	p := a.piece
	if !a.midChunk {
		p.write(a.tail, p.up.Done)
	}
	p.finish(!a.midChunk)
	p.chunks[len(p.chunks)-1].End = p.up.Buffer.Size()
	p.up.Probe = pushed.Probe{Format: pushed.FMP4, Outline: p.outline()}
	p.up.Chunks = p.chunks
	store.ChargeUpload(p.up)
}

// arrivals are the arrivals of a channel, in the order in which they began.
type arrivals []*arrival

// byUpload returns the arrival that received an upload; nil: it was no fragmented MP4, or is stored already.
func (all arrivals) byUpload(u *pushed.Upload) *arrival {
	if !u.Unstored {
		return nil
	}
	return all[slices.IndexFunc(all, func(a *arrival) bool { return a.piece.up == u })]
}

func (all *arrivals) remove(a *arrival) {
	*all = slices.DeleteFunc(*all, func(x *arrival) bool { return x == a })
}
