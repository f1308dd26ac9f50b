package output

import (
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

// A lost key frame makes a GOP two or three times as long, and Apple's players stop if the target duration rises for
// it. So a stream cuts such a GOP between its key frames, in all tracks and subtitles together. Where it only copies
// video, long GOPs may also be the source's habit, and players could start at few segments. There it leaves the first
// segment whole, and others once it has had to cut most of them.

// overlong is what a stream knows about the GOPs that exceed a segment.
type overlong struct {
	always  bool          // see [Stream.KeepTarget]
	cutting bool          // the current segment is cut if it gets too long, even if the video is only copied
	strain  int           // rises by 2 with each cut between key frames, and falls by 1 with each cut at one
	longest time.Duration // of the segments so far: the target duration has room for that
}

// maxStrain is reached by one GOP of five segments, or by nine GOPs of two segments in a row.
const maxStrain = 8

// noteCut records that the leading track ends a segment of that length, at a key frame or not.
func (x *overlong) noteCut(length time.Duration, key bool) {
	x.longest = max(x.longest, length)
	if !key {
		x.strain += 2
		return
	}
	x.cutting = x.strain < maxStrain
	x.strain = max(0, x.strain-1)
}

// KeepTarget has the stream cut every GOP that exceeds the target duration, even if it only copies video. It is for a
// channel that encodes the video instead if such GOPs are usual.
func (s *Stream) KeepTarget() {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	s.overlong.always = true
}

// overflows reports whether the chunk would make its track's open segment longer than the target duration.
func (s *Stream) overflows(c *fragment.Chunk) bool {
	g := s.openSegment(c.Track)
	return g != nil && c.End()-g.start > max(s.most(), s.overlong.longest.Round(time.Second)+rounding)
}

// mustCut reports whether the chunk has to start a segment even if it is no key frame.
func (s *Stream) mustCut(c *fragment.Chunk) bool {
	return s.overflows(c) && (s.overlong.always || s.overlong.cutting || s.encodesVideo())
}

// encodesVideo reports whether any video track is encoded. Only the first one can be a copy.
func (s *Stream) encodesVideo() bool {
	videos := 0
	for _, list := range s.tracks {
		if len(list) > 0 && list[0].Kind == cmaf.Video {
			videos++
		}
	}
	return s.exact || videos > 1
}
