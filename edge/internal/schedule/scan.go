package schedule

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/bom"
	"weir/internal/format/dash"
)

// Limits for one playlist. One that exceeds them is not read.
const (
	MaxBytes    = 2 << 20 // Shorten removes the middle of longer ones
	maxSegments = 20_000
	maxParts    = 2_000
	maxVariants = 512
	maxURI      = 4 << 10
	maxTarget   = 3600 // seconds
	maxSkipped  = 1 << 23
	maxNumber   = 1 << 53
)

// Errors of Scan.
var (
	ErrMalformed = errors.New("not a playlist that can be understood")
	ErrTooLarge  = errors.New("a playlist too large to be looked at")
)

// A Listing is the content of one version of a playlist. Its strings share memory with the text:
// copy those that you keep.
//
// It is not package playlist's model, which is strict, since it is published again, and complete.
// Here only names, numbers and times count, every playlist that players accept must be accepted,
// and ten thousand segments must not take more than a millisecond.
type Listing struct {
	Multivariant bool
	Variants     []Variant

	Target                  time.Duration
	Sequence, Discontinuity uint64
	Skipped                 int // segments at the beginning that a delta update skips
	Unread                  int // segments at the beginning that were not read
	End                     bool
	Frames                  bool          // only key frames (EXT-X-I-FRAMES-ONLY)
	Blocks                  bool          // upstream supports blocking playlist reload (CAN-BLOCK-RELOAD)
	PartTarget              time.Duration // 0: there are no parts
	Segments                []Segment
	Parts                   []string // all parts listed
	Last, Tail              int      // parts of the last segment, and after it
	Hints                   []string
	Reports                 []Reported    // positions of other renditions
	MPD                     *Presentation // nil: it is a playlist of HLS
}

// Reported is the position of another rendition (EXT-X-RENDITION-REPORT).
type Reported struct {
	URI   string
	Last  uint64 // the number of its last segment
	Parts int    // how many parts of that there are; 0: it is complete
}

// Whole returns the number after the last complete segment of a reported rendition. The report does
// not say how many parts a segment has, but all renditions are divided alike.
func (l *Listing) Whole(r Reported) uint64 {
	if r.Parts > 0 && (l.Tail > 0 || l.Last == 0 || r.Parts < l.Last) {
		return r.Last
	}
	return r.Last + 1
}

// A Segment is a media segment. Map and Key hold until the next ones.
type Segment struct {
	URI, Map, Key string
	Duration      time.Duration
	Gap           bool
}

// A Variant is a playlist that a multivariant playlist names. Bandwidth is in bits a second, Height
// in lines; 0: not known.
type Variant struct {
	URI       string
	Bandwidth int64
	Height    int
}

// Next returns the number after the last segment.
func (l *Listing) Next() uint64 { return l.Sequence + uint64(l.Skipped+l.Unread+len(l.Segments)) }

// scanner reads the lines of a playlist.
type scanner struct {
	l          Listing
	media      bool
	duration   time.Duration // of the segment whose URI follows; < 0: none
	gap        bool
	mapURI     string
	keyURI     string
	bandwidth  int64 // of the variant whose URI follows; < 0: none
	height     int   // likewise
	targetSeen bool

	videoGroups map[string]Variant // the variant stream with the lowest bandwidth, by its VIDEO attribute
	angles      map[int]string     // the groups of alternative video renditions, by their index in Variants
}

// Scan reads a playlist or an MPD.
func Scan(text []byte) (*Listing, error) {
	if dash.MayBe(text) {
		return scanMPD(text)
	}
	if len(text) > MaxBytes {
		return nil, ErrTooLarge
	}
	rest := bom.Trim(string(text))
	if !strings.HasPrefix(rest, "#EXTM3U") {
		return nil, ErrMalformed
	}
	s := scanner{duration: -1, bandwidth: -1}
	if n := strings.Count(rest, "#EXTINF:"); n > 0 {
		s.l.Segments = make([]Segment, 0, min(n, maxSegments))
	}
	for rest != "" {
		var line string
		if i := strings.IndexByte(rest, '\n'); i >= 0 {
			line, rest = rest[:i], rest[i+1:]
		} else {
			line, rest = rest, ""
		}
		line = strings.TrimRight(line, "\r \t")
		var err error
		switch {
		case line == "":
		case line[0] != '#':
			err = s.uri(line)
		case strings.HasPrefix(line, "#EXT"):
			err = s.tag(line)
		}
		if err != nil {
			return nil, err
		}
	}
	switch l := &s.l; {
	case s.media == l.Multivariant: // both, or neither: HLSbis 4.4.3 and 4.4.6 forbid the one
		return nil, ErrMalformed
	case s.media && !s.targetSeen:
		return nil, ErrMalformed
	}
	for i, group := range s.angles {
		s.l.Variants[i].Bandwidth, s.l.Variants[i].Height = s.videoGroups[group].Bandwidth, s.videoGroups[group].Height
	}
	return &s.l, nil
}

func (s *scanner) uri(line string) error {
	l := &s.l
	if len(line) > maxURI {
		return ErrMalformed
	}
	switch {
	case s.duration >= 0:
		if len(l.Segments) >= maxSegments {
			return ErrTooLarge
		}
		l.Segments = append(l.Segments, Segment{line, s.mapURI, s.keyURI, s.duration, s.gap})
		s.duration, s.gap, l.Last, l.Tail = -1, false, l.Tail, 0
	case s.bandwidth >= 0:
		return s.variant(line)
	}
	return nil // players ignore a stray URI
}

func (s *scanner) variant(uri string) error {
	if len(s.l.Variants) >= maxVariants {
		return ErrTooLarge
	}
	if uri != "" {
		s.l.Variants = append(s.l.Variants, Variant{uri, max(0, s.bandwidth), s.height})
	}
	s.bandwidth, s.height = -1, 0
	return nil
}

func (s *scanner) tag(line string) (err error) {
	name, value := line, ""
	if i := strings.IndexByte(line, ':'); i >= 0 {
		name, value = line[:i], line[i+1:]
	}
	l := &s.l
	switch name {
	case "#EXTINF":
		s.media = true
		d, _, _ := strings.Cut(value, ",")
		s.duration, err = seconds(strings.TrimSpace(d))
	case "#EXT-X-TARGETDURATION":
		s.media, s.targetSeen = true, true
		l.Target, err = seconds(value)
		if l.Target > maxTarget*time.Second || l.Target < time.Second {
			err = ErrMalformed
		}
	case "#EXT-X-MEDIA-SEQUENCE":
		s.media = true
		l.Sequence, err = number(value)
	case "#EXT-X-DISCONTINUITY-SEQUENCE":
		l.Discontinuity, err = number(value)
	case "#EXT-X-ENDLIST":
		l.End = true
	case "#EXT-X-I-FRAMES-ONLY":
		l.Frames = true
	case "#EXT-X-GAP":
		s.gap = true
	case "#EXT-X-MAP":
		s.mapURI = attribute(value, "URI")
	case "#EXT-X-KEY":
		s.keyURI = attribute(value, "URI")
	case "#EXT-X-SKIP":
		var n uint64
		n, err = number(attribute(value, "SKIPPED-SEGMENTS"))
		l.Skipped = int(n)
		if n > maxSkipped || len(l.Segments) > 0 {
			err = ErrMalformed
		}
	case "#EXT-X-SERVER-CONTROL":
		l.Blocks = attribute(value, "CAN-BLOCK-RELOAD") == "YES"
	case "#EXT-X-PART-INF":
		l.PartTarget, err = seconds(attribute(value, "PART-TARGET"))
	case "#EXT-X-PART":
		l.Tail++
		l.Parts, err = listed(l.Parts, attribute(value, "URI"))
	case "#EXT-X-PRELOAD-HINT":
		l.Hints, err = listed(l.Hints, attribute(value, "URI"))
	case "#EXT-X-RENDITION-REPORT":
		l.report(value)
	case "#EXT-X-STREAM-INF":
		l.Multivariant = true
		s.bandwidth, s.height = bandwidth(value), height(value)
		s.noteVideoGroup(attribute(value, "VIDEO"))
	case "#EXT-X-I-FRAME-STREAM-INF", "#EXT-X-MEDIA":
		l.Multivariant = true
		if attribute(value, "TYPE") == "VIDEO" && attribute(value, "URI") != "" {
			if s.angles == nil {
				s.angles = map[int]string{}
			}
			s.angles[len(l.Variants)] = attribute(value, "GROUP-ID")
		}
		s.bandwidth, s.height = bandwidth(value), height(value)
		err = s.variant(attribute(value, "URI"))
	}
	return err
}

// noteVideoGroup records the quality of a variant stream for the alternative video renditions of its group.
func (s *scanner) noteVideoGroup(group string) {
	if old, known := s.videoGroups[group]; group == "" || known && old.Bandwidth <= s.bandwidth {
		return
	}
	if s.videoGroups == nil {
		s.videoGroups = map[string]Variant{}
	}
	s.videoGroups[group] = Variant{Bandwidth: s.bandwidth, Height: s.height}
}

// report reads the position of another rendition. Invalid ones are ignored.
func (l *Listing) report(value string) {
	uri, parts := attribute(value, "URI"), 0
	last, err := number(attribute(value, "LAST-MSN"))
	if part := attribute(value, "LAST-PART"); part != "" && err == nil {
		var n uint64
		if n, err = number(part); err == nil {
			parts = int(min(n, maxParts)) + 1
		}
	}
	if err == nil && uri != "" && len(uri) <= maxURI && len(l.Reports) < maxVariants {
		l.Reports = append(l.Reports, Reported{uri, last, parts})
	}
}

// listed adds a part or hint. Consecutive parts may be in the same file.
func listed(list []string, uri string) ([]string, error) {
	switch {
	case uri == "" || len(list) > 0 && list[len(list)-1] == uri:
		return list, nil
	case len(list) >= maxParts || len(uri) > maxURI:
		return nil, ErrTooLarge
	}
	return append(list, uri), nil
}

func bandwidth(value string) int64 {
	n, err := number(attribute(value, "BANDWIDTH"))
	if err != nil || n > 1<<40 {
		return 0
	}
	return int64(n)
}

func height(value string) int {
	_, lines, _ := strings.Cut(attribute(value, "RESOLUTION"), "x")
	n, err := number(lines)
	if err != nil || n > 1<<20 {
		return 0
	}
	return int(n)
}

func number(s string) (uint64, error) {
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil || n > maxNumber {
		return 0, ErrMalformed
	}
	return n, nil
}

func seconds(s string) (time.Duration, error) {
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsNaN(f) || f < 0 || f > 86400 {
		return 0, ErrMalformed
	}
	return time.Duration(f * float64(time.Second)), nil
}

// attribute returns the value of an attribute in a list, without quotes; "" if there is none.
func attribute(list, name string) string {
	for list != "" {
		key, rest, ok := strings.Cut(list, "=")
		if !ok {
			return ""
		}
		var value string
		if strings.HasPrefix(rest, `"`) {
			if value, rest, ok = strings.Cut(rest[1:], `"`); !ok {
				return ""
			}
			_, list, _ = strings.Cut(rest, ",")
		} else {
			value, list, _ = strings.Cut(rest, ",")
		}
		if strings.Trim(key, " \t") == name {
			return strings.Trim(value, " \t")
		}
	}
	return ""
}
