package playlist

import (
	"fmt"
	"math"
	"time"

	"github.com/grafov/m3u8"

	"weir/internal/format/m3u8/syntax"
)

// grafov/m3u8 is archived and implements HLS up to version 5. It only gets text that was checked
// before, without anything that makes it panic, use much memory or misread. Only what it reads
// correctly is used: URIs, durations, titles, dates and discontinuities of segments, URIs and names
// of variants. It only runs within decode.

// ParseMedia parses a media playlist of at most MaxBytes. Errors name the line; use errors.Is for
// ErrTooLarge and ErrDelta.
//
// Unknown tags and comments are ignored (HLSbis 6.3.1). Invalid URIs (spaces, quotes) are
// percent-escaped; dates are truncated to milliseconds, durations rounded to microseconds; a second
// EXT-X-DISCONTINUITY for one segment is ignored.
func ParseMedia(p []byte) (*Media, error) { return parseMedia(p, false) }

// ParseUpdate is ParseMedia for the response to a request with _HLS_skip: a whole playlist or a
// delta update, whose Skip is not nil. See [Merge].
func ParseUpdate(p []byte) (*Media, error) { return parseMedia(p, true) }

func parseMedia(p []byte, delta bool) (*Media, error) {
	s, err := scanMedia(p, delta)
	if err != nil {
		return nil, err
	}
	m := s.media
	if len(m.Segments) == 0 {
		return m, nil
	}
	// Its ring of segments must not be full before the last one.
	g, err := m3u8.NewMediaPlaylist(0, uint(len(m.Segments))+1)
	if err != nil {
		return nil, fmt.Errorf("playlist: %w", err)
	}
	if err := decode(func() error { return g.DecodeFrom(&s.feed, true) }); err != nil {
		return nil, err
	}
	if int(g.Count()) != len(m.Segments) {
		return nil, fmt.Errorf("playlist: %d segments were read as %d", len(m.Segments), g.Count())
	}
	for i := range m.Segments {
		seg, from := &m.Segments[i], g.Segments[i]
		if from == nil || from.Discontinuity != seg.Discontinuity {
			return nil, fmt.Errorf("playlist line %d was misread", s.at[i])
		}
		seg.URI = syntax.CleanURI(from.URI)
		seg.Duration = time.Duration(math.Round(from.Duration*1e6)) * time.Microsecond
		seg.Title = from.Title
		if !from.ProgramDateTime.IsZero() {
			seg.ProgramDateTime = from.ProgramDateTime.UTC()
		}
	}
	return m, nil
}

// ParseMultivariant parses a multivariant playlist of at most MaxBytes, with at least one
// variant and at most 128 of them, as many I-frame variants and 256 renditions. Errors name
// the line.
//
// Not kept: session data and keys, content steering, and attributes that
// Variant, IFrameVariant and Rendition have no field for.
func ParseMultivariant(p []byte) (*Multivariant, error) {
	s, err := scanMultivariant(p)
	if err != nil {
		return nil, err
	}
	m := s.multi
	// It gets no renditions: it would attach all of them to all variants.
	g := m3u8.NewMasterPlaylist()
	if err := decode(func() error { return g.DecodeFrom(&s.feed, true) }); err != nil {
		return nil, err
	}
	if len(g.Variants) != len(m.Variants) {
		return nil, fmt.Errorf("playlist: %d variants were read as %d", len(m.Variants), len(g.Variants))
	}
	for i := range m.Variants {
		m.Variants[i].URI = syntax.CleanURI(g.Variants[i].URI)
		m.Variants[i].Name = g.Variants[i].Name
	}
	return m, nil
}

// decode runs f and turns a panic of it into an error.
func decode(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("playlist: the parser panicked: %v", r)
		}
	}()
	if err := f(); err != nil {
		return fmt.Errorf("playlist: %w", err)
	}
	return nil
}
