package playlist

import (
	"bytes"
	"strconv"
	"strings"

	"weir/internal/format/m3u8/syntax"
)

// mediaScan reads a media playlist before grafov's parser does. It checks the syntax with errors
// that name the line, keeps what grafov loses (GAP, BITRATE, all MAPs and KEYs, BYTERANGE without
// offset, INDEPENDENT-SEGMENTS, the exact TARGETDURATION), and leaves in feed what grafov reads
// safely.
type mediaScan struct {
	*lines
	media  *Media
	feed   bytes.Buffer
	seen   map[string]bool      // tags that may occur once
	at     []int                // the line of each segment
	ranges map[string]int       // where the date range of an ID is
	visit  func(*Segment) error // of WalkMedia; nil: segments are kept

	delta   bool         // EXT-X-SKIP is allowed
	pending bytes.Buffer // for feed, after the segment's URI: grafov would apply it to the segment before
	next    Segment      // tags for the segment whose URI follows
	extinf  bool
	info    string // the value of EXTINF
	ranged  string
	dated   bool
	keys    []Key
	keyed   bool     // there was an EXT-X-KEY, also one of METHOD=NONE
	shared  *Key     // keys as one, shared by the segments they apply to
	last    rangeEnd // of the segment before, for BYTERANGE without offset
	part    rangeEnd // of the part before, of the same segment
	copied  []int    // reports without attributes that are the same as in this playlist
}

// rangeEnd is the end of a byte range.
type rangeEnd struct {
	uri string
	end int64
}

func scanMedia(p []byte, delta bool) (*mediaScan, error) {
	l, err := start(p)
	if err != nil {
		return nil, err
	}
	s := &mediaScan{lines: l, media: &Media{}, seen: make(map[string]bool), delta: delta}
	s.feed.WriteString("#EXTM3U\n")
	return s, s.run()
}

// run reads all lines after the first.
func (s *mediaScan) run() error {
	for {
		line, ok, err := s.lines.next()
		if err != nil {
			return err
		}
		if !ok {
			break
		}
		if line[0] != '#' {
			err = s.uri(line)
		} else if name, value := syntax.SplitTag(line); name != "" {
			err = s.tag(name, value)
		}
		if err != nil {
			return err
		}
	}
	switch {
	case s.extinf:
		return s.errorf("is the last, and the URI after EXTINF is missing")
	case !s.seen["EXT-X-TARGETDURATION"]:
		return s.errorf("is the last, and there was no EXT-X-TARGETDURATION")
	}
	s.finish()
	return nil
}

// uri ends a segment.
func (s *mediaScan) uri(line string) error {
	if !s.extinf {
		return s.errorf("is a URI without EXTINF")
	}
	seg := s.next
	after := s.last
	s.last, s.part = rangeEnd{}, rangeEnd{}
	if s.ranged != "" {
		r, err := s.byteRange(s.ranged, line, after)
		if err != nil {
			return err
		}
		seg.ByteRange, s.last = r, rangeEnd{line, r.Offset + r.Length}
	}
	seg.Key = s.shared
	s.media.Segments = append(s.media.Segments, seg)
	s.at = append(s.at, s.n)
	_, _ = s.pending.WriteTo(&s.feed)
	s.feed.WriteString(line)
	s.feed.WriteByte('\n')
	// Map and Bitrate apply until the next of their kind.
	s.next = Segment{Map: seg.Map, Bitrate: seg.Bitrate}
	s.extinf, s.ranged, s.dated = false, "", false
	if s.visit != nil {
		return s.walk(line)
	}
	return nil
}

func (s *mediaScan) tag(name, value string) error {
	m := s.media
	switch scopeOf(name) {
	case inMultivariant:
		return s.errorf("has %s, which does not belong in a media playlist", name)
	case anywhere:
		switch name {
		case "EXTM3U":
			return s.errorf("has EXTM3U again")
		case "EXT-X-DEFINE":
			return s.errorf("has EXT-X-DEFINE: variables are not supported")
		}
	}
	switch name {
	case "EXT-X-DISCONTINUITY", "EXT-X-PROGRAM-DATE-TIME", "EXT-X-MAP", "EXT-X-KEY":
		if len(s.next.Parts) > 0 {
			return s.errorf("has %s: %w", name, ErrAfterPart)
		}
	}
	switch name {
	case "EXTINF":
		return s.duration(value)
	case "EXT-X-BYTERANGE":
		if s.ranged != "" {
			return s.errorf("has a second EXT-X-BYTERANGE for one segment")
		}
		s.ranged = value
		return nil
	case "EXT-X-DISCONTINUITY":
		if !s.next.Discontinuity {
			s.next.Discontinuity = true
			s.pending.WriteString("#EXT-X-DISCONTINUITY\n")
		}
	case "EXT-X-GAP":
		s.next.Gap = true
	case "EXT-X-BITRATE":
		n, err := syntax.ParseInteger(value)
		if err != nil || n > 1<<31-1 {
			return s.errorf("has EXT-X-BITRATE:%.40q, which is not a bit rate", value)
		}
		if n > 0 {
			s.next.Bitrate = int(n)
		}
	case "EXT-X-PROGRAM-DATE-TIME":
		return s.date(value)
	case "EXT-X-DATERANGE":
		s.dateRange(value)
	case "EXT-X-MAP":
		return s.mapTag(value)
	case "EXT-X-KEY":
		return s.keyTag(value)
	case "EXT-X-SKIP", "EXT-X-SERVER-CONTROL", "EXT-X-PART-INF", "EXT-X-PART", "EXT-X-PRELOAD-HINT", "EXT-X-RENDITION-REPORT":
		return s.low(name, value)
	case "EXT-X-VERSION", "EXT-X-TARGETDURATION", "EXT-X-MEDIA-SEQUENCE", "EXT-X-DISCONTINUITY-SEQUENCE":
		return s.header(name, value)
	case "EXT-X-PLAYLIST-TYPE":
		if value != string(Event) && value != string(VOD) {
			return s.errorf("has EXT-X-PLAYLIST-TYPE:%.40q, which is neither EVENT nor VOD", value)
		}
		m.Type = PlaylistType(value)
		return s.once(name)
	case "EXT-X-INDEPENDENT-SEGMENTS":
		m.IndependentSegments = true
	case "EXT-X-START":
		m.Start = readStart(value)
	case "EXT-X-I-FRAMES-ONLY":
		m.IFramesOnly = true
	case "EXT-X-ENDLIST":
		m.EndList = true
	default:
		if isMark(name) && len(s.next.Marks) < maxMarks && len(name)+len(value) < maxMarkBytes {
			s.next.Marks = append(s.next.Marks, markOf(name, value))
		}
	}
	return nil
}

func (s *mediaScan) once(name string) error {
	if s.seen[name] {
		return s.errorf("has %s again", name)
	}
	s.seen[name] = true
	return nil
}

// header reads the tags that are one number for the whole playlist.
func (s *mediaScan) header(name, value string) error {
	n, err := syntax.ParseInteger(value)
	if err != nil {
		return s.errorf("has %s:%.40q, which is not an integer", name, value)
	}
	m := s.media
	switch name {
	case "EXT-X-VERSION":
		if n < 1 || n > 1000 {
			return s.errorf("has %s:%d, which is not a version", name, n)
		}
		m.Version = int(n)
	case "EXT-X-TARGETDURATION":
		if n > syntax.MaxSeconds {
			return s.errorf("has %s:%d, at most %d is read", name, n, syntax.MaxSeconds)
		}
		// FFmpeg rounds segments of less than half a second down to 0.
		m.TargetDuration = max(1, int(n))
	case "EXT-X-MEDIA-SEQUENCE":
		// "MUST appear before the first Media Segment" (4.4.3.2).
		if len(m.Segments) > 0 {
			return s.errorf("has %s after the first segment", name)
		}
		m.MediaSequence = uint64(n)
	case "EXT-X-DISCONTINUITY-SEQUENCE":
		// "MUST appear before the first Media Segment" and "before any
		// EXT-X-DISCONTINUITY tag" (4.4.3.3).
		if len(m.Segments) > 0 || s.next.Discontinuity {
			return s.errorf("has %s after the first segment or discontinuity", name)
		}
		m.DiscontinuitySequence, m.EmitDiscontinuitySequence = uint64(n), true
	}
	return s.once(name)
}

func (s *mediaScan) duration(value string) error {
	if s.extinf {
		return s.errorf("has a second EXTINF for one segment")
	}
	d, title, _ := strings.Cut(value, ",")
	if !syntax.IsDecimal(d) {
		return s.errorf("has EXTINF:%.40q, which is not a duration", d)
	}
	if f, err := strconv.ParseFloat(d, 64); err != nil || f > syntax.MaxSeconds {
		return s.errorf("has EXTINF:%.40q, at most %d is read", d, syntax.MaxSeconds)
	}
	s.extinf, s.info = true, value
	s.pending.WriteString("#EXTINF:" + d + "," + strings.TrimSpace(title) + "\n")
	return nil
}

func (s *mediaScan) date(value string) error {
	if s.dated {
		return s.errorf("has a second EXT-X-PROGRAM-DATE-TIME for one segment")
	}
	t, ok := parseDate(value)
	if !ok {
		return s.errorf("has EXT-X-PROGRAM-DATE-TIME:%.40q, which is not a date", value)
	}
	s.dated = true
	s.next.ProgramDateTime = t
	s.pending.WriteString("#EXT-X-PROGRAM-DATE-TIME:")
	s.pending.Write(t.AppendFormat(s.pending.AvailableBuffer(), dateLayout))
	s.pending.WriteByte('\n')
	return nil
}

// mapTag reads EXT-X-MAP, which holds until the next one.
func (s *mediaScan) mapTag(value string) error {
	list, err := syntax.ParseAttributes(value)
	if err != nil {
		return s.errorf("%w", err)
	}
	uri, err := list.Quoted("URI")
	if err != nil {
		return s.errorf("%w", err)
	}
	m := &Map{URI: syntax.CleanURI(uri), Key: s.shared}
	if r := list.Text("BYTERANGE"); r != "" {
		// Here the offset is required (4.4.4.5), and there is nothing it could follow.
		if m.ByteRange, err = s.byteRange(r, uri, rangeEnd{}); err != nil {
			return err
		}
		s.last = rangeEnd{}
	}
	s.next.Map = m
	return nil
}

// byteRange reads n[@o]. "If o is not present, the sub-range begins at the next byte
// following the sub-range of the previous Media Segment", which "MUST appear in the
// Playlist and MUST be a sub-range of the same media resource" (4.4.4.2): that is after.
func (s *mediaScan) byteRange(value, uri string, after rangeEnd) (*ByteRange, error) {
	length, offset, given := strings.Cut(value, "@")
	n, err := syntax.ParseInteger(length)
	if err != nil || n > maxResource {
		return nil, s.errorf("has byte range %.40q, which is not one", value)
	}
	o := after.end
	switch {
	case given:
		if o, err = syntax.ParseInteger(offset); err != nil || o > maxResource {
			return nil, s.errorf("has byte range %.40q, which is not one", value)
		}
	case after.uri != uri:
		return nil, s.errorf("has byte range %.40q, which needs an offset: it follows no other of the same resource", value)
	}
	if o+n > maxResource {
		return nil, s.errorf("has byte range %.40q, which ends beyond %d", value, int64(maxResource))
	}
	return &ByteRange{Length: n, Offset: o}, nil
}

// maxResource is the largest position in a resource: 2^53-1, as in RFC 8673.
const maxResource = 1<<53 - 1

// keyTag reads EXT-X-KEY: "It applies to every Media Segment and to every Media
// Initialization Section declared by an EXT-X-MAP tag that appears between it and the next
// EXT-X-KEY tag in the Playlist file with the same KEYFORMAT attribute" (4.4.4.4).
func (s *mediaScan) keyTag(value string) error {
	list, err := syntax.ParseAttributes(value)
	if err != nil {
		return s.errorf("%w", err)
	}
	k := Key{
		Method: list.Text("METHOD"), URI: syntax.CleanURI(list.Text("URI")), IV: list.Text("IV"),
		KeyFormat: list.Text("KEYFORMAT"), KeyFormatVersions: list.Text("KEYFORMATVERSIONS"), KeyID: list.Text("KEYID"),
	}
	switch {
	case k.Method == "":
		return s.errorf("has no METHOD")
	case !isEnumerated(k.Method):
		return s.errorf("has METHOD=%.40q, which is not a method", k.Method)
	case k.Method == "NONE":
		s.keys, s.shared, s.keyed = nil, nil, true
		return nil
	case k.URI == "":
		return s.errorf("has no URI")
	case k.IV != "" && !isHex(k.IV):
		return s.errorf("has IV=%.40q, which is not hexadecimal", k.IV)
	}
	keys := make([]Key, 0, len(s.keys)+1)
	for _, old := range s.keys {
		if old.format() != k.format() {
			keys = append(keys, old)
		}
	}
	if len(keys) == maxKeys {
		return s.errorf("has the key format after the %dth", maxKeys)
	}
	s.keys, s.keyed = append(keys, k), true
	first := s.keys[0]
	if len(s.keys) > 1 {
		first.Also = s.keys[1:len(s.keys):len(s.keys)]
	}
	s.shared = &first
	return nil
}

// format is KEYFORMAT with its default.
func (k *Key) format() string {
	if k.KeyFormat == "" {
		return "identity"
	}
	return k.KeyFormat
}

func isHex(s string) bool {
	return len(s) > 2 && len(s) <= 66 && (s[:2] == "0x" || s[:2] == "0X") &&
		strings.Trim(s[2:], "0123456789ABCDEFabcdef") == ""
}

// isEnumerated says whether s can be written without quotes.
func isEnumerated(s string) bool {
	for i := 0; i < len(s); i++ {
		if !enumeratedByte(s[i]) {
			return false
		}
	}
	return s != ""
}
