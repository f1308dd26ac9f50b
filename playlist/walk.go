package playlist

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/m3u8/syntax"
)

// WalkMedia parses a media playlist of at most MaxPushed bytes, as that of a long film, and calls visit for each
// segment in turn. It keeps no segments: the result has none. Otherwise it reads what [ParseMedia] reads. An error of
// visit ends the walk and is returned as it is.
func WalkMedia(p []byte, visit func(*Segment) error) (*Media, error) {
	if len(p) > MaxPushed {
		return nil, fmt.Errorf("%w: %d bytes, at most %d are read", ErrTooLarge, len(p), MaxPushed)
	}
	l, err := start(p[:min(len(p), MaxBytes)])
	if err != nil {
		return nil, err
	}
	l.rest = p[min(len(p), MaxBytes)-len(l.rest):]
	s := &mediaScan{lines: l, media: &Media{}, seen: make(map[string]bool), visit: visit}
	if err := s.run(); err != nil {
		return nil, err
	}
	s.media.Segments = nil
	return s.media, nil
}

// walk completes the segment that was just read, and passes it to visit. It stays as the only one, for the tags that
// must come before the first.
func (s *mediaScan) walk(uri string) error {
	seg := s.media.Segments[len(s.media.Segments)-1]
	s.media.Segments, s.at = append(s.media.Segments[:0], seg), s.at[:0]
	s.feed.Reset()
	d, title, _ := strings.Cut(s.info, ",")
	seconds, _ := strconv.ParseFloat(d, 64) // it was checked
	seg.URI, seg.Title = syntax.CleanURI(uri), strings.TrimSpace(title)
	seg.Duration = time.Duration(math.Round(seconds*1e6)) * time.Microsecond
	if !seg.ProgramDateTime.IsZero() {
		seg.ProgramDateTime = seg.ProgramDateTime.UTC().Truncate(time.Millisecond)
	}
	return s.visit(&seg)
}
