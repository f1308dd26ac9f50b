package playlist

import (
	"fmt"
	"strings"
	"time"
)

// PlaylistType is the value of EXT-X-PLAYLIST-TYPE (HLSbis 4.4.3.5); empty where the tag is
// absent, as it must be in a live playlist that slides.
type PlaylistType string

// The two types there are: an Event only grows, a VOD never changes.
const (
	Event PlaylistType = "EVENT"
	VOD   PlaylistType = "VOD"
)

// Media is a media playlist: a window of segments.
type Media struct {
	// Version is EXT-X-VERSION. Rendered is the least that the content needs, or
	// Version where that is more; 0 asks for the least.
	Version int
	// TargetDuration is in seconds; 0 renders the longest segment's, rounded.
	TargetDuration int
	// MediaSequence is the number of the first segment of Segments.
	MediaSequence uint64
	// DiscontinuitySequence is the number of discontinuities before the first segment.
	DiscontinuitySequence uint64
	// EmitDiscontinuitySequence has EXT-X-DISCONTINUITY-SEQUENCE rendered even if it is
	// 0. A stream that may ever have a discontinuity wants it (Apple authoring 8.17).
	EmitDiscontinuitySequence bool
	Type                      PlaylistType
	IndependentSegments       bool
	IFramesOnly               bool
	EndList                   bool
	Start                     *Start // nil: players begin where they like
	// DateRanges are rendered before the segments, in this order, less those that Check
	// finds fault with.
	DateRanges []DateRange
	// Control is EXT-X-SERVER-CONTROL, nil where there is no such tag.
	Control *Control
	// PartTarget is EXT-X-PART-INF:PART-TARGET, 0 where there is no such tag.
	PartTarget time.Duration
	// Skip makes this a delta update: Segments are those behind the ones skipped, and
	// MediaSequence stays that of the first one skipped. Of its segments a nil Map and a
	// Bitrate of 0 also mean what applied before.
	Skip     *Skip
	Segments []Segment
	// Partial is the segment behind Segments of which there are only parts as yet; its URI,
	// Duration, Title, Gap and ByteRange mean nothing. nil, or without parts: there is none.
	Partial *Segment
	// NextKey is the key of what is hinted at, if that differs from the last segment's. It is rendered in front of
	// the hints, unless Partial has parts, to which players would apply it.
	NextKey *Key
	// Hints are rendered before Reports, and both behind everything else but EXT-X-ENDLIST.
	// With EndList neither hints nor parts are rendered.
	Hints   []Hint
	Reports []Report
}

// Control is what a server promises to clients of a playlist (EXT-X-SERVER-CONTROL, HLSbis
// 4.4.3.8). An attribute is rendered where its field is not zero.
type Control struct {
	CanBlockReload bool
	// CanSkipUntil is how far from the end segments may be skipped in delta updates: at
	// least six target durations.
	CanSkipUntil      time.Duration
	CanSkipDateRanges bool
	HoldBack          time.Duration // at least three target durations
	PartHoldBack      time.Duration // at least three part targets
}

// Skip is EXT-X-SKIP (HLSbis 4.4.5.2).
type Skip struct {
	Segments uint64
	// Removed are the ids of date ranges that left the playlist lately. nil: they were not
	// asked for, and the attribute is left out; empty: there are none.
	Removed []string
}

// Part is a Partial Segment (EXT-X-PART, HLSbis 4.4.4.9).
type Part struct {
	URI         string
	Duration    time.Duration
	Independent bool
	Gap         bool
	ByteRange   *ByteRange // nil: the whole resource
}

// Hint is EXT-X-PRELOAD-HINT (HLSbis 4.4.5.3): what the client had better ask for now.
type Hint struct {
	Map bool // TYPE=MAP; otherwise TYPE=PART
	URI string
	// Start and Length are of the byte range hinted at. Length -1: to the resource's end,
	// which with Start 0 is the whole resource.
	Start, Length int64
}

// Report is EXT-X-RENDITION-REPORT (HLSbis 4.4.5.4): where another rendition is.
type Report struct {
	URI      string // relative to the playlist's own
	LastMSN  uint64
	LastPart int64 // -1: the rendition has no parts
}

// Segment is one media segment and the tags that apply to it. Map, Key and Bitrate hold for
// each segment that has them, also where the text says them only once: a window can be cut
// anywhere, and the renderer writes a tag only where its value changes.
type Segment struct {
	// URI is relative to the playlist's own. One that is not fit for a line is
	// percent-escaped; an empty one is rendered as a gap.
	URI string
	// Duration is rendered in microseconds, with at least three decimals of a second.
	Duration time.Duration
	Title    string
	// ProgramDateTime is the time of the first sample, zero where there is no tag. It
	// is rendered in UTC with milliseconds.
	ProgramDateTime time.Time
	// Discontinuity says that the segment does not continue the one before.
	Discontinuity bool
	// Gap says that there is no media: clients must not ask for it (HLSbis 4.4.4.7).
	Gap bool
	// Map is the initialization section. HLS cannot take a map back: a nil Map after a
	// segment with one means the same one.
	Map *Map
	// Key is nil for media in the clear.
	Key *Key
	// ByteRange is nil for a segment that is the whole resource.
	ByteRange *ByteRange
	// Bitrate is in kbit/s, 0 where it is not known (HLSbis 4.4.4.8).
	Bitrate int
	// Parts are the segment's parts, from its first on, where they are listed.
	Parts []Part
	// Marks are the tags before the segment that mark advertising breaks, as they came, each a
	// line without its end: see [ReadCues]. What is none is not rendered.
	Marks []string
}

// Map is an initialization section (EXT-X-MAP, HLSbis 4.4.4.5).
type Map struct {
	URI       string
	ByteRange *ByteRange
	// Key is what the section itself is encrypted with, nil for one in the clear.
	Key *Key
}

// ByteRange is Length bytes from Offset on. The offset is always given; text that leaves it
// out (HLSbis 4.4.4.2) is completed while it is parsed.
type ByteRange struct {
	Length, Offset int64
}

// Key is EXT-X-KEY (HLSbis 4.4.4.4), passed through as it came. Method is never NONE: that
// is a nil *Key. In a delta update a Key without a Method stands for whatever applied to the
// segment before, which was skipped: nothing is said of it.
type Key struct {
	Method, URI, IV, KeyFormat, KeyFormatVersions string
	// KeyID is the attribute KEYID, which Widevine adds to the tag.
	KeyID string `json:",omitempty"`
	// Also are further tags for the same media, in other key formats.
	Also []Key
}

// SegmentTags are the tags of a segment in an encoder's playlist that viewers receive unchanged:
// encryption keys and ad markers. They are immutable, and consecutive segments share one value.
type SegmentTags struct {
	// Key is what the segment is encrypted with, and MapKey its EXT-X-MAP; nil: they are in the
	// clear. weir holds no keys and needs none.
	Key    *Key `json:"key,omitempty"`
	MapKey *Key `json:"map_key,omitempty"`
	// Marks are of advertising breaks, where the channel has them passed on.
	Marks []string `json:"marks,omitempty"`
}

// SegmentTagsOf returns the encryption keys of a segment that has that media sequence number in its
// encoder's playlist; nil: it has none.
func SegmentTagsOf(s *Segment, number uint64) (*SegmentTags, error) {
	x := SegmentTags{Key: s.Key}
	if s.Map != nil {
		x.MapKey = s.Map.Key
	}
	if x.Key == nil && x.MapKey == nil {
		return nil, nil
	}
	for _, k := range []*Key{x.Key, x.MapKey} {
		if k == nil {
			continue
		}
		for _, one := range append([]Key{*k}, k.Also...) {
			if !strings.Contains(one.URI, ":") && !strings.HasPrefix(one.URI, "/") {
				return nil, fmt.Errorf("has a key at %.80q, which viewers would look for here: name it by its full URL (-hls_enc_key_url, or the first line of -hls_key_info_file)", one.URI)
			}
		}
	}
	x.Key = withIV(x.Key, number, s.Map != nil)
	return &x, nil
}

// withIV is a key with the initialization vector that it has where none is said: "the Media
// Sequence Number is to be used [...], putting its big-endian binary representation into a 16-octet
// buffer" (HLSbis 4.4.4.4). Ours is another than the encoder's. Fragmented MP4 has its own.
func withIV(k *Key, number uint64, mapped bool) *Key {
	if k == nil || k.IV != "" || k.KeyFormat != "" && k.KeyFormat != "identity" || k.Method != "AES-128" && (mapped || k.Method != "SAMPLE-AES") {
		return k
	}
	own := *k
	own.IV = fmt.Sprintf("0x%032X", number)
	return &own
}

// Apply sets the tags on a segment of another playlist.
func (x *SegmentTags) Apply(s *Segment) {
	if x == nil {
		return
	}
	s.Marks = x.Marks
	s.Key = x.Key
	if s.Map != nil {
		s.Map.Key = x.MapKey
	}
}

// FullyEncrypted reports whether the segment is encrypted as a whole, so that its media cannot be
// parsed. Of one with encrypted samples everything else can.
func (x *SegmentTags) FullyEncrypted() bool {
	return x != nil && x.Key != nil && !strings.HasPrefix(x.Key.Method, "SAMPLE-AES")
}

// Encrypted reports whether the segment is encrypted, as a whole or in its samples.
func (x *SegmentTags) Encrypted() bool { return x != nil && x.Key != nil }
