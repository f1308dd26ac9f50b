package output

import (
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/splice"
	"weir/internal/format/cmaf"
)

// breaks are the ad breaks of a stream.
type breaks struct {
	schedule *splice.Schedule // nil: the input has none
	later    time.Duration    // how far the stream's media time is ahead of the input's
	marker   splice.Marker    // after the newest segment
	marks    []splice.Marks   // of the segments in Stream.starts that the leading track has reached
}

// Mark has the stream start a segment at the first key frame of each splice in a schedule, and mark the breaks in all
// renditions. later is how far the stream's media time is ahead of the input's. It is called before the first Write.
func (s *Stream) Mark(schedule *splice.Schedule, later time.Duration) {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	s.breaks.schedule, s.breaks.later = schedule, later
}

// marksAt returns the marks of a segment that would start with a chunk.
func (s *Stream) marksAt(c *fragment.Chunk) splice.Marks {
	b := splice.Boundary{Schedule: s.breaks.schedule, At: c.Start - s.breaks.later, Date: s.zero.Add(c.Start)}
	if b.Schedule != nil {
		b.At += cmaf.CompositionOffset(c.Bytes, s.header.Tracks[c.Track].Timescale)
	}
	if s.exact && s.newest == 0 { // FFmpeg moves its first frame to where the audio starts
		b.Vague = s.tolerance()
	}
	return s.breaks.marker.Mark(b)
}

// splices reports whether a key frame ends the newest segment because a break starts or ends.
func (s *Stream) splices(c *fragment.Chunk) bool {
	return c.Start > s.starts[len(s.starts)-1] && s.marksAt(c).Splice
}

// noteMarks decides the marks of a segment at the leading track's first chunk of it.
func (s *Stream) noteMarks(c *fragment.Chunk) {
	for len(s.breaks.marks) < len(s.starts) {
		m := s.marksAt(c)
		s.breaks.marks, s.breaks.marker = append(s.breaks.marks, m), m.After
	}
}

// tags returns the marks of a track's current segment.
func (s *Stream) tags(track int) []string {
	if n := s.made[track]; n < len(s.breaks.marks) {
		return s.breaks.marks[n].Tags
	}
	return nil
}
