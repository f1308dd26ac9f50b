package ingest

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/mpdingest"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/uploads"
)

// A stream is a rendition that no playlist lists: a publishing point of interface 1 of DASH-IF Live
// Media Ingest, one endless body, or the files that an MPD names. Its segments end where its uploads
// end, or are cut. The channel's lock guards it.
//
// Several sources may push it. One leads, and its chunks are published. The others send the same
// chunks, which are stored only while the leading source has not sent them.
type stream struct {
	key          string // the path it is pushed at, or that of its representation, see [mpdingest.Representation.Key]
	playlistPath string // of the playlist that an encoder would push for it: names the rendition
	initPath     string
	store        *uploads.Store            // of the channel
	r            *Input                    // nil: nothing is published yet
	rep          *mpdingest.Representation // nil: no MPD describes the stream
	endless      bool                      // its bodies bring their own init segments, and are cut into segments

	leader           *arrival         // the leading source; nil: the next one to send a chunk will lead
	leaderGen        uint64           // the generation of the newest request that has led
	requests         uint64           // uploads so far, which are numbered by it
	adopted          pushed.Digest    // of the last complete file that it has taken over
	waiting          []*pushed.Upload // complete segments that are not published yet
	backups          []*piece         // of other sources, whose bodies have ended
	initMissingSince time.Time        // since when segments wait for it; zero: none do
	endSignalled     bool             // the encoder marked its end

	recentChunks
	gapStart, gapEnd time.Duration // from the first to the last media time that was left out lately; both 0: none was
}

// maxGapAge is for how much media time a stream remembers a gap.
const maxGapAge = time.Minute

// storePath is the path of upload n in the channel's store. No encoder can push there.
func (s *stream) storePath(n uint64) string { return s.key + "/" + strconv.FormatUint(n, 10) }

// init returns the stream's init segment; nil: there is none yet.
func (s *stream) init() *pushed.Upload { return initAt(s.store, s.initPath) }

// useInit stores an init segment that came in a body, unless it is the one that the stream has.
func (s *stream) useInit(q *sequencer, raw []byte, init *cmaf.Init, now time.Time) (changed bool) {
	pub := q.pub
	sum := pushed.NewDigest(pub.Env.Seed, raw)
	if u := s.init(); u != nil && u.Digest == sum {
		return false
	}
	buf := pub.Env.Slab.NewBuffer(raw)
	pub.Store.Generation++
	u := &pushed.Upload{Path: s.initPath, Generation: pub.Store.Generation, Buffer: buf, Cost: buf.Cost(), Digest: sum, Begun: now, Done: now, Holders: 1,
		Probe: pushed.Probe{Format: pushed.InitSegment, Init: init, Tracks: init.Tracks}}
	pub.Store.Charge(u.Cost)
	if old, _ := pub.Store.Put(u); old != nil {
		pub.Store.ReleaseReplaced(old, q.needs)
	}
	return true
}

// remember notes a chunk of the stream, to recognise it when it is sent again.
func (s *stream) remember(x *pushed.Chunk, t cmaf.Span) {
	if x.Fragment.Brands().Has(cmaf.LastSegment) {
		s.endSignalled = true
	}
	if t.Timed {
		s.noteGap(t)
		s.add(t, x.Sum)
		s.repeatedFor = 0
	}
}

// endKnown reports whether the stream knows at which media time it ends.
func (s *stream) endKnown() bool { return len(s.ring) > 0 }

// take remembers the chunks of a piece that the stream is about to publish.
func (s *stream) take(p *piece) {
	for i := range p.chunks {
		s.remember(&p.chunks[i], p.chunks[i].Fragment.Span(p.a.initSegment()))
	}
}

// hasActiveLeader reports whether the leading source has sent something within leaderTimeout.
func (s *stream) hasActiveLeader(now time.Time) bool {
	return s.leader != nil && now.Sub(time.Unix(0, s.leader.piece.lastReceived.Load())) < leaderTimeout
}

// beginsNextSegment reports whether a chunk begins the segment after that of the leading request. That
// request has nothing more to send then, though its end may not have been read yet.
func (s *stream) beginsNextSegment(a *arrival, x cmaf.Span) bool {
	return !a.hasLed && len(a.piece.chunks) == 0 && x.Timed && x.Independent && s.endKnown() && (x.Start-s.end).Abs() <= x.Dur/4 &&
		a.gen > s.leader.gen && s.leader.inline.init == nil
}

// isDuplicate reports whether the stream has a chunk already: the receiver "ignores fragments it
// already has" (DASH-IF Ingest 1.2, interface 1). Such a chunk has the time of an earlier one and either
// its bytes too, or is no older than another source may lag behind.
// Unless another source leads, [recentChunks.repeats] has the last word.
func (s *stream) isDuplicate(x cmaf.Span, sum uint64, otherLeads bool, pub *packager.Publication, now time.Time) bool {
	if !x.Timed || !s.endsAfter(x) {
		return false
	}
	if otherLeads {
		return true
	}
	target := pub.TargetDuration()
	near := s.end-x.Start <= 2*target
	same := func(m chunkID) bool { return m.start == x.Start && m.dur == x.Dur && (near || m.sum == sum) }
	return slices.ContainsFunc(s.ring, same) && s.repeats(x.Dur, target, now)
}

// noteGap updates the range of missing media times for a chunk that the stream takes.
func (s *stream) noteGap(x cmaf.Span) {
	if !s.endKnown() || s.endsAfter(x) || s.end-s.gapEnd > maxGapAge { // the encoder has restarted, or that media is lost
		s.gapStart, s.gapEnd = 0, 0
	}
	if s.endKnown() && x.Start-s.end > pushed.Continuity {
		s.gapStart, s.gapEnd = cmp.Or(s.gapStart, s.end), x.Start
	}
}

// isOvertaken reports whether the stream has published later media than a chunk, whose upload the network has held up.
// A new request after a target duration without media comes from an encoder that has restarted.
func (s *stream) isOvertaken(a *arrival, x cmaf.Span, now time.Time) bool {
	inGap := x.Timed && s.gapStart < x.Start+x.Dur/2 && x.Start+x.Dur/2 < s.gapEnd
	older := x.Timed && a.gen < s.leaderGen && s.endsAfter(x) // also where too little is missing for a gap
	return s.rep != nil && s.r != nil && (older || inGap && now.Sub(s.r.Status().Last) < s.r.TargetDuration())
}

// endsAfter reports whether the stream has reached the end of a chunk's media times.
func (s *stream) endsAfter(x cmaf.Span) bool { return s.endKnown() && x.Start+x.Dur <= s.end+x.Dur/4 }

// alreadyHas reports whether the stream has got the media of a's chunk x by now. A chunk without
// timestamps counts as such.
func (s *stream) alreadyHas(a *arrival, x *pushed.Chunk) bool {
	t := x.Fragment.Span(a.initSegment())
	return !t.Timed || s.endsAfter(t)
}

// known returns how many chunks at the front of a piece the stream has already.
func (s *stream) known(p *piece) (n int) {
	for n < len(p.chunks) && s.alreadyHas(p.a, &p.chunks[n]) {
		n++
	}
	return n
}

// endPiece closes a piece that no feed takes, and queues it for publishing as a complete segment.
func (s *stream) endPiece(p *piece, now time.Time) {
	p.close(s.store)
	u := p.up
	if len(p.chunks) == 0 {
		s.store.Release(u)
		return
	}
	u.Done = now
	u.Probe = pushed.Probe{Format: pushed.FMP4, Outline: p.outline()}
	u.Chunks = p.chunks
	s.waiting = append(s.waiting, u)
}

// describe gives the stream its representation in an MPD, if it has one, and its rendition that language.
func (s *stream) describe(rep *mpdingest.Representation) {
	s.rep = rep
	if rep != nil && s.r != nil {
		s.r.Language = rep.Language
	}
}
