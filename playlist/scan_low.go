package playlist

import (
	"fmt"
	"strings"

	"weir/internal/format/m3u8/syntax"
)

// low reads the low-latency tags.
func (s *mediaScan) low(name, value string) error {
	if name == "EXT-X-SKIP" && !s.delta {
		return s.errorf("has EXT-X-SKIP: %w", ErrDelta)
	}
	list, err := syntax.ParseAttributes(value)
	if err != nil {
		return s.errorf("%w", err)
	}
	switch name {
	case "EXT-X-SKIP":
		return s.skip(list)
	case "EXT-X-SERVER-CONTROL":
		err = s.control(list)
	case "EXT-X-PART-INF":
		s.media.PartTarget, err = list.Seconds("PART-TARGET")
		if err == nil && s.media.PartTarget == 0 {
			err = fmt.Errorf("has no PART-TARGET")
		}
	case "EXT-X-PART":
		return s.partTag(list)
	case "EXT-X-PRELOAD-HINT":
		return s.hint(list)
	case "EXT-X-RENDITION-REPORT":
		return s.report(list)
	}
	if err != nil {
		return s.errorf("%w", err)
	}
	return s.once(name)
}

func (s *mediaScan) control(list syntax.Attributes) (err error) {
	var c Control
	if c.CanBlockReload, err = list.Bool("CAN-BLOCK-RELOAD"); err != nil {
		return err
	}
	if c.CanSkipDateRanges, err = list.Bool("CAN-SKIP-DATERANGES"); err != nil {
		return err
	}
	if c.CanSkipUntil, err = list.Seconds("CAN-SKIP-UNTIL"); err != nil {
		return err
	}
	if c.HoldBack, err = list.Seconds("HOLD-BACK"); err != nil {
		return err
	}
	if c.PartHoldBack, err = list.Seconds("PART-HOLD-BACK"); err != nil {
		return err
	}
	if c.says() {
		s.media.Control = &c
	}
	return nil
}

func (s *mediaScan) skip(list syntax.Attributes) error {
	m := s.media
	if len(m.Segments) > 0 || len(s.next.Parts) > 0 {
		return s.errorf("has EXT-X-SKIP after the first segment")
	}
	if !list.Has("SKIPPED-SEGMENTS") {
		return s.errorf("has no SKIPPED-SEGMENTS")
	}
	n, err := list.Integer("SKIPPED-SEGMENTS")
	if err != nil {
		return s.errorf("%w", err)
	}
	m.Skip = &Skip{Segments: uint64(n)}
	if a, ok := list.Find("RECENTLY-REMOVED-DATERANGES"); ok {
		m.Skip.Removed = []string{}
		for id := range strings.SplitSeq(a.Value, "\t") {
			if id != "" {
				m.Skip.Removed = append(m.Skip.Removed, id)
			}
		}
	}
	if !s.keyed { // the earlier key is not known
		s.shared = &unsaid
		if s.next.Map != nil {
			section := *s.next.Map
			section.Key = &unsaid
			s.next.Map = &section
		}
	}
	return s.once("EXT-X-SKIP")
}

func (s *mediaScan) partTag(list syntax.Attributes) error {
	uri, err := list.Quoted("URI")
	if err != nil {
		return s.errorf("%w", err)
	}
	if !list.Has("DURATION") {
		return s.errorf("has no DURATION")
	}
	p := Part{URI: syntax.CleanURI(uri)}
	if p.Duration, err = list.Seconds("DURATION"); err != nil {
		return s.errorf("%w", err)
	}
	if p.Independent, err = list.Bool("INDEPENDENT"); err != nil {
		return s.errorf("%w", err)
	}
	if p.Gap, err = list.Bool("GAP"); err != nil {
		return s.errorf("%w", err)
	}
	// "If o is not present, the sub-range begins at the next byte following the sub-range of
	// the previous Partial Segment [...] of the same Parent Segment".
	after := s.part
	s.part = rangeEnd{}
	if r := list.Text("BYTERANGE"); r != "" {
		if p.ByteRange, err = s.byteRange(r, uri, after); err != nil {
			return err
		}
		s.part = rangeEnd{uri, p.ByteRange.Offset + p.ByteRange.Length}
	}
	s.next.Parts = append(s.next.Parts, p)
	return nil
}

// hint ignores unknown types.
func (s *mediaScan) hint(list syntax.Attributes) error {
	kind := list.Text("TYPE")
	switch kind {
	case "PART", "MAP":
	case "":
		return s.errorf("has no TYPE")
	default:
		return nil
	}
	uri, err := list.Quoted("URI")
	if err != nil {
		return s.errorf("%w", err)
	}
	h := Hint{Map: kind == "MAP", URI: syntax.CleanURI(uri), Length: -1}
	if h.Start, err = list.Integer("BYTERANGE-START"); err != nil {
		return s.errorf("%w", err)
	}
	if list.Has("BYTERANGE-LENGTH") {
		if h.Length, err = list.Integer("BYTERANGE-LENGTH"); err != nil {
			return s.errorf("%w", err)
		}
	}
	s.media.Hints = append(s.media.Hints, h)
	return nil
}

// report reads where another rendition is. "A Server MAY omit adding an attribute to an
// EXT-X-RENDITION-REPORT tag - even a mandatory attribute - if its value is the same as that
// of the Rendition Report of the Media Playlist to which the [...] tag is being added"
// (HLSbis 4.4.5.4).
func (s *mediaScan) report(list syntax.Attributes) error {
	uri, err := list.Quoted("URI")
	if err != nil {
		return s.errorf("%w", err)
	}
	r := Report{URI: syntax.CleanURI(uri), LastPart: -1}
	msn, err := list.Integer("LAST-MSN")
	if err != nil {
		return s.errorf("%w", err)
	}
	r.LastMSN = uint64(msn)
	if list.Has("LAST-PART") {
		if r.LastPart, err = list.Integer("LAST-PART"); err != nil {
			return s.errorf("%w", err)
		}
	}
	if !list.Has("LAST-MSN") {
		s.copied = append(s.copied, len(s.media.Reports))
	}
	s.media.Reports = append(s.media.Reports, r)
	return nil
}

// finish completes what depends on the whole text.
func (s *mediaScan) finish() {
	m := s.media
	if len(s.next.Parts) > 0 {
		p := s.next
		p.Key, p.Gap = s.shared, false
		m.Partial = &p
	} else if n := len(m.Segments); n > 0 && len(m.Hints) > 0 && !s.shared.equal(m.Segments[n-1].Key) {
		m.NextKey = s.shared
	}
	if msn, part, ok := m.Last(); ok {
		for _, i := range s.copied {
			r := &m.Reports[i]
			r.LastMSN = msn
			if r.LastPart < 0 {
				r.LastPart = part
			}
		}
	}
}
