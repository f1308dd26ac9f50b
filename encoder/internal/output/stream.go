package output

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/subtitle"
	"weir/internal/format/cmaf"
	"weir/internal/protocol/watermark"
)

// A Stream is what one process encodes. Only the one that started last is published.
//
// Its leading track says where segments end, and the others follow. A segment of which a track has nothing is a gap,
// so that those that have the same number are always of the same time.
//
// FFmpeg writes a segment's first chunks of the tracks one after the other, and the stream can end between them. So a
// segment is committed, and its uploads start, only when all tracks have reached it or one has a whole part of it. A
// last segment that is not committed is left out, and needs no gaps. A whole part never waits, so a stream that ends
// right after one can still leave a gap in another track.
type Stream struct {
	o         *Output
	header    *fragment.Header
	tracks    [][]*rendition // that each track is published as
	texts     texts
	relayed   map[int]*subtitle.Reader // by track of video
	breaks    breaks
	alignment alignment
	clock     inputClock
	leader    int
	exact     bool      // key frames are exactly a segment apart, so that its end is known when it comes
	tapped    bool      // it writes to the tap of o
	zero      time.Time // date of time 0 on the stream's clock

	patternAt func(time.Duration) watermark.Pattern // nil: its chunks have no twins

	starts    []time.Duration // where the newest segments start
	first     uint64          // number of the first of them
	hasCut    bool            // the stream's first segment has ended
	made      []int           // how many of them each track has completed
	committed int             // how many of them will be published
	parts     []part          // by track
	newest    time.Duration   // end of the leading track's newest chunk
	key       time.Duration   // its last key frame
	gop       time.Duration   // duration of its last complete GOP
	usual     time.Duration   // duration of its longest recent GOP that fits a segment
	seen      time.Duration   // when it had one of about that duration last
	overlong  overlong
	held      []fragment.Chunk
}

// Limits of what a stream buffers.
const (
	maxHeld    = 64       // chunks
	maxSegment = 64 << 20 // bytes of video without a key frame
	maxLag     = 2        // segments that a track may be behind the leading one before it gets gaps
)

// Write publishes a chunk. It returns false when the stream is no longer on air.
func (s *Stream) Write(c fragment.Chunk) bool {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	if s.o.stream != s {
		return false
	}
	if s.alignment.begun[c.Track] || s.join(&c) {
		s.noteCaptions(&c)
		s.restart(&c)
		s.take(c)
	}
	return true
}

// take writes a chunk, or holds it until the leading track has caught up.
func (s *Stream) take(c fragment.Chunk) {
	if s.waits(&c) {
		s.held = append(s.held, c)
	} else {
		s.write(&c)
	}
	if c.Track == s.leader || len(s.held) > maxHeld {
		s.release(len(s.held) > maxHeld)
	}
}

// waits reports whether the leading track has yet to say if a segment starts with the chunk. FFmpeg writes a key
// frame of an encoded rendition before that of the source which is copied beside it.
func (s *Stream) waits(c *fragment.Chunk) bool {
	if c.Track == s.leader || len(s.starts) == 0 {
		return false
	}
	if slices.ContainsFunc(s.held, func(o fragment.Chunk) bool { return o.Track == c.Track }) {
		return true
	}
	if _, due := s.due(c.Track); !due && c.End() > s.newest && s.mustCut(c) {
		return true
	}
	if s.exact && !s.hurries() {
		return s.overtakes(c)
	}
	if r := s.tracks[c.Track]; !c.Key || len(r) == 0 || r[0].Kind != "video" {
		return false
	}
	_, due := s.due(c.Track)
	at := c.Start + s.tolerance()
	return !due && at >= s.newest && (s.isEnough(at-s.starts[len(s.starts)-1]) || s.splices(c))
}

// overtakes reports whether a chunk belongs to a segment that the leading track has not started.
func (s *Stream) overtakes(c *fragment.Chunk) bool {
	last := len(s.starts) - 1
	return s.newest <= s.starts[last] && (s.made[c.Track] == last || s.begins(c) && s.made[c.Track] == last-1)
}

// release writes the chunks that need not wait any longer.
func (s *Stream) release(all bool) {
	held := s.held
	s.held = nil
	for i := range held {
		if !all && s.waits(&held[i]) {
			s.held = append(s.held, held[i])
		} else {
			s.write(&held[i])
		}
	}
}

func (s *Stream) write(c *fragment.Chunk) {
	for s.begins(c) {
		s.close(c.Track)
	}
	if c.Track == s.leader {
		if len(s.starts) == 0 {
			s.starts, s.key = append(s.starts, c.Start), c.Start
		}
		s.noteMarks(c)
		s.newest = max(s.newest, c.End())
	}
	twins := s.twinsOf(c)
	chunks, err := s.parts[c.Track].fit(c, s.header.Tracks[c.Track].Timescale, s.o.opts.PartTarget)
	if err != nil {
		s.o.targets[0].fail(fmt.Errorf("dividing a chunk into parts: %w", err))
	}
	var pieces [][]byte
	if box := s.subtitlesBefore(c); box != nil {
		pieces = append(pieces, box)
	}
	for i, chunk := range chunks {
		moof, mdat := s.stamp(chunk, c.Track)
		if i < len(twins) {
			pieces = append(pieces, s.withTwin(moof, mdat, twins[i], c.Track)...)
		} else {
			pieces = append(pieces, moof, mdat)
		}
	}
	for _, r := range s.tracks[c.Track] {
		if r.open == nil {
			s.o.open(r, c.Start, s.zero, s.tags(c.Track), s.segmentInfo(r, c.Start))
		}
		r.open.file.body.add(pieces...)
		r.open.end = c.End()
		s.writeTap(r, c, pieces)
	}
	if s.isReady(c.Track) {
		s.commit(c.Track)
	}
	s.upload()
	if s.isLast(c) {
		s.close(c.Track)
	}
	if c.Track == s.leader {
		s.publishTexts(c.End() - textDelay)
	}
}

// openSegment returns the open segment of a track; nil: it has none, or is not published.
func (s *Stream) openSegment(track int) *segment {
	if r := s.tracks[track]; len(r) > 0 {
		return r[0].open
	}
	return nil
}

// isReady reports whether a track's open segment has a whole part, or all other tracks have reached it.
func (s *Stream) isReady(track int) bool {
	g := s.openSegment(track)
	if g == nil {
		return false
	}
	if g.end-g.start >= shortestPart(s.o.opts.PartTarget) {
		return true
	}
	for other, list := range s.tracks {
		if len(list) > 0 && (s.made[other] < s.made[track] || s.made[other] == s.made[track] && s.openSegment(other) == nil) {
			return false
		}
	}
	return true
}

// commit decides that a track's current segment is published, in all tracks.
func (s *Stream) commit(track int) {
	s.committed = max(s.committed, s.made[track]+1)
	if s.committed <= len(s.breaks.marks) {
		s.o.marker = s.breaks.marks[s.committed-1].After
	}
}

// upload starts the uploads of all open segments that are committed.
func (s *Stream) upload() {
	for track, list := range s.tracks {
		for _, r := range list {
			if s.made[track] < s.committed {
				s.o.upload(r)
			}
		}
	}
}

// stamp returns a chunk of a track with the channel's decode time and sequence number (ISO 14496-12 8.8.5).
func (s *Stream) stamp(chunk []byte, track int) (moof, mdat []byte) {
	s.o.chunks++
	const number = 20 // behind the headers of moof and mfhd
	if len(chunk) < number+4 || string(chunk[12:16]) != "mfhd" {
		return chunk, nil
	}
	size := min(int(binary.BigEndian.Uint32(chunk)), len(chunk))
	moof = slices.Clone(chunk[:max(size, number+4)])
	binary.BigEndian.PutUint32(moof[number:], s.o.chunks)
	if later := s.ticks(track); later != 0 {
		if err := cmaf.Shift(moof, later); err != nil {
			s.o.targets[0].fail(fmt.Errorf("giving a chunk the channel's media time: %w", err))
		}
	}
	return moof, chunk[len(moof):]
}

// isEnough reports whether a key frame ends a segment of this length. It also ends a short segment that one more GOP
// could make too long. The last GOP alone does not show it: a scene cut may have ended it early.
func (s *Stream) isEnough(length time.Duration) bool {
	if s.hurries() && length >= shortestFirst {
		return true
	}
	return length >= s.least() || length > min(s.o.opts.Segment/2, rounding) && length+max(s.gop, s.usual) > s.most()
}

// hurries reports whether the open segment is a first one that may end early.
func (s *Stream) hurries() bool { return s.o.opts.QuickStart && !s.hasCut && s.header.Video() >= 0 }

// shortestFirst is how long a stream's first segment is at least with [Options.QuickStart].
const shortestFirst = 600 * time.Millisecond

// rounding is how much longer than the target duration a segment may be (HLSbis 4.4.3.1: "rounded to the nearest
// integer").
const rounding = 499 * time.Millisecond

// most is how long a segment may be.
func (s *Stream) most() time.Duration {
	return (s.o.opts.Segment + time.Second - 1).Truncate(time.Second) + rounding
}

// least is how long a segment is before a key frame ends it.
func (s *Stream) least() time.Duration { return s.o.opts.Segment - s.o.opts.Segment/10 }

// frame is how far times may differ that stand for the same frame.
const frame = 25 * time.Millisecond

// tolerance is how far the same moment may be apart in two tracks: by their encoders' delays and audio frames.
func (s *Stream) tolerance() time.Duration { return s.o.opts.Segment / 8 }

// due returns where the next segment of a track starts, if the leading track has said so.
func (s *Stream) due(track int) (at time.Duration, ok bool) {
	if n := s.made[track] + 1; n < len(s.starts) {
		return s.starts[n], true
	}
	return 0, false
}

// begins reports whether the chunk starts another segment.
func (s *Stream) begins(c *fragment.Chunk) bool {
	if c.Track != s.leader {
		at, ok := s.due(c.Track)
		if ok && s.overflows(c) {
			return true
		}
		if s.header.Tracks[c.Track].Kind == cmaf.Audio { // the nearest boundary gives even segments
			return ok && c.Start+c.Duration/2 >= at
		}
		return ok && c.Key && c.Start >= at-frame
	}
	if len(s.starts) == 0 {
		return false
	}
	g := s.openSegment(c.Track)
	full := g != nil && g.file.body.length() > maxSegment || s.mustCut(c)
	if c.Key {
		s.measureGOP(c.Start)
	}
	if !full && (!c.Key || !s.isEnough(c.Start-s.starts[len(s.starts)-1]) && !s.splices(c)) {
		return false
	}
	s.overlong.noteCut(c.Start-s.starts[len(s.starts)-1], c.Key)
	s.cut(c.Start)
	return true
}

// recent is for how long a GOP counts as the longest: it may be that long because a key frame was lost.
const recent = 2 * time.Minute

// measureGOP records a key frame of the leading track.
func (s *Stream) measureGOP(at time.Duration) {
	s.key, s.gop = at, at-s.key
	if at-s.seen > recent {
		s.usual = 0
	}
	if s.gop <= s.most() && s.gop >= s.usual-frame {
		s.usual, s.seen = max(s.usual, s.gop), at
	}
}

// isLast reports whether a segment ends with the chunk: one that follows would start with a key frame.
func (s *Stream) isLast(c *fragment.Chunk) bool {
	if c.Track != s.leader {
		at, ok := s.due(c.Track)
		return ok && c.End() >= at-frame && (s.exact || s.header.Tracks[c.Track].Kind == cmaf.Audio)
	}
	if !s.exact {
		return false
	}
	over := c.End() - s.starts[len(s.starts)-1] - s.o.opts.Segment
	if over < -time.Millisecond || over > 4*frame && s.header.Video() >= 0 { // where FFmpeg held frames back, a key frame was in their midst
		return false
	}
	s.cut(c.End())
	return true
}

// cut starts a segment in all tracks. A track that lags too far gets a gap, so that players do not wait for it.
func (s *Stream) cut(at time.Duration) {
	s.zero = s.zero.Add(s.clock.follow(at - s.starts[len(s.starts)-1]))
	s.starts, s.hasCut = append(s.starts, at), true
	for track := range s.tracks {
		for track != s.leader && s.made[track]+1+maxLag < len(s.starts) {
			s.close(track)
		}
	}
	s.forget(slices.Min(s.made))
}

// forget drops the first n segments, which all tracks have completed: a stream may last for months.
func (s *Stream) forget(n int) {
	s.starts, s.breaks.marks = slices.Delete(s.starts, 0, n), slices.Delete(s.breaks.marks, 0, n)
	for track := range s.made {
		s.made[track] -= n
	}
	s.committed -= n
	s.first += uint64(n)
}

// close ends a track's current segment, or lists a gap if the track has no media for it.
func (s *Stream) close(track int) {
	from, to := s.starts[s.made[track]], s.newest
	if at, ok := s.due(track); ok {
		to = at
	}
	s.commit(track)
	s.upload()
	marks := s.tags(track)
	s.made[track]++
	s.parts[track] = part{}
	s.noteTexts(track, marks)
	for _, r := range s.tracks[track] {
		if r.open != nil {
			s.noteEnd(r)
			s.o.close(r, s.zero, marks)
		} else {
			s.o.miss(r, s.zero.Add(from), to-from, marks)
		}
	}
}

// Newest returns the end of what was written of the leading track, on the stream's clock; 0: nothing was.
func (s *Stream) Newest() time.Duration {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	return s.newest
}

// End closes what the stream has open. The segments are shorter than usual then. A nil one has nothing open.
func (s *Stream) End() {
	if s == nil {
		return
	}
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	if s.o.stream == s {
		s.end()
	}
}

// end has all renditions end at the same segment.
func (s *Stream) end() {
	if s.exact { // a few frames of audio after the last segment would give the video a gap
		s.held = slices.DeleteFunc(s.held, func(c fragment.Chunk) bool { return s.overtakes(&c) })
	}
	s.release(true)
	for track, list := range s.tracks {
		for s.made[track] < s.committed {
			s.close(track)
		}
		if g := s.openSegment(track); g != nil && track == s.leader {
			s.newest = g.start // viewers never get that segment
		}
		for _, r := range list {
			r.open = nil
		}
	}
	s.publishTexts(math.MaxInt64)
	if s.tapped {
		s.o.tap.End()
	}
	s.o.number = s.first + uint64(s.committed)
}
