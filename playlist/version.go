package playlist

import (
	"strings"
)

// minimum is the least EXT-X-VERSION that the content needs (HLSbis 8).
func (m *Media) minimum() int {
	v := 1
	if m.IFramesOnly {
		v = 4 // "EXT-X-I-FRAMES-ONLY"
	}
	switch {
	case m.Skip == nil:
	case m.Skip.Removed == nil:
		v = 9 // "the EXT-X-SKIP tag"
	default:
		v = 10 // "an EXT-X-SKIP tag that replaces EXT-X-DATERANGE tags"
	}
	for i := range m.Segments {
		s := &m.Segments[i]
		v = max(v, 3, s.minimum(m.IFramesOnly)) // "Floating-point EXTINF duration values", which ours are
		if s.ByteRange != nil {
			v = max(v, 4) // "the EXT-X-BYTERANGE tag"
		}
	}
	if m.open() != nil {
		v = max(v, m.Partial.minimum(m.IFramesOnly))
	}
	return v
}

// minimum is what a segment's key and initialization section need.
func (s *Segment) minimum(iframes bool) int {
	v := s.Key.minimum()
	switch {
	case s.Map == nil:
		return v
	case iframes:
		return max(v, 5, s.Map.Key.minimum()) // "the EXT-X-MAP tag"
	default:
		return max(v, 6, s.Map.Key.minimum()) // "EXT-X-MAP in a Media Playlist that does not contain EXT-X-I-FRAMES-ONLY"
	}
}

func (k *Key) minimum() int {
	v := 1
	if k == nil {
		return v
	}
	if isHex(k.IV) {
		v = 2 // "the IV attribute of the EXT-X-KEY tag"
	}
	if strings.HasPrefix(k.Method, "SAMPLE-AES") || k.KeyFormat != "" || k.KeyFormatVersions != "" {
		v = 5 // "METHOD=SAMPLE-AES", "KEYFORMAT and KEYFORMATVERSIONS"
	}
	for i := range k.Also {
		v = max(v, k.Also[i].minimum())
	}
	return v
}

// minimum is the least EXT-X-VERSION that the content needs (HLSbis 8).
func (m *Multivariant) minimum() int {
	v := 1
	for i := range m.SessionKeys {
		v = max(v, m.SessionKeys[i].minimum())
	}
	for i := range m.Renditions {
		switch r := &m.Renditions[i]; {
		case r.InstreamID == "":
		case r.Type != "CLOSED-CAPTIONS":
			v = max(v, 13) // "INSTREAM-ID on an EXT-X-MEDIA tag other than CLOSED-CAPTIONS"
		case strings.HasPrefix(r.InstreamID, "SERVICE"):
			v = max(v, 7) // "SERVICE values of the INSTREAM-ID attribute"
		}
	}
	return v
}
