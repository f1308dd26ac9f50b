package output

import (
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/subtitle"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

// Relay has each track of video carry the DVB and teletext subtitles of the input, for viewers of MPEG-TS
// (docs/internals/decisions/output-formats.md). later is how far the stream's media time is ahead of the input's. It is
// called before the first Write.
func (s *Stream) Relay(from *subtitle.Relay, later time.Duration) {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	s.relayed = map[int]*subtitle.Reader{}
	for i := range s.header.Tracks {
		if s.header.Tracks[i].Kind == cmaf.Video {
			s.relayed[i] = from.NewReader(later)
		}
	}
}

// subtitlesBefore returns the box with the subtitles that go with a chunk; nil: it needs none. A segment's first chunk
// announces the streams also while they are silent, and so does each that a tap may begin a batch with.
func (s *Stream) subtitlesBefore(c *fragment.Chunk) []byte {
	reader := s.relayed[c.Track]
	if reader == nil {
		return nil
	}
	x := reader.Take(c.Start, c.End())
	if len(x.Streams) == 0 || len(x.Frames) == 0 && s.openSegment(c.Track) != nil && !s.tapped {
		return nil
	}
	return cmaf.WriteInBand(mpegts.SubtitleScheme, x.Encode())
}
