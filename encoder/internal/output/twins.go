package output

import (
	"fmt"
	"slices"
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
	"weir/internal/protocol/watermark"
)

// Watermark has the stream store each chunk's twin with it. patternAt returns the pattern that the video has at a time
// of the stream's clock. It is called before the first Write.
func (s *Stream) Watermark(patternAt func(time.Duration) watermark.Pattern) {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	s.patternAt = patternAt
}

// twinsOf returns a chunk's twin, divided as the chunk itself will be; nil: it has none.
func (s *Stream) twinsOf(c *fragment.Chunk) [][]byte {
	if c.Twin == nil {
		return nil
	}
	filled := s.parts[c.Track]
	twins, err := filled.fit(&fragment.Chunk{Bytes: c.Twin, Duration: c.Duration}, s.header.Tracks[c.Track].Timescale, s.o.opts.PartTarget)
	if err != nil {
		s.o.targets[0].fail(fmt.Errorf("dividing the twin of a chunk into parts: %w", err))
	}
	return twins
}

// withTwin returns the pieces of a stamped chunk with its twin. After an error, all viewers get the first variant of it.
func (s *Stream) withTwin(moof, mdat, twin []byte, track int) [][]byte {
	// The pattern changes within a frame of the segment's start, and a first segment may last only half as long.
	pattern := s.patternAt(s.starts[s.made[track]] + s.o.opts.Segment/4)
	both, err := cmaf.WithTwin(slices.Concat(moof, mdat), twin, uint8(pattern))
	if err != nil {
		s.o.targets[0].fail(fmt.Errorf("joining the two variants of a chunk: %w", err))
		return [][]byte{moof, mdat}
	}
	return [][]byte{both}
}

// twinWithParameterSets returns a chunk's twin, if it has one, with the parameter sets that a retimer has read for the chunk.
func (s *Stream) twinWithParameterSets(x *cmaf.Retimer, c *fragment.Chunk) []byte {
	if c.Twin == nil {
		return nil
	}
	both, err := cmaf.WithTwin(c.Bytes, c.Twin, 0)
	var twin []byte // with the ID of the chunk's track
	if err == nil {
		twin, _, err = cmaf.Variant(both, true)
	}
	if err != nil {
		return c.Twin // withTwin reports it
	}
	return x.WithParameterSets(twin)
}
