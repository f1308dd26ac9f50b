package media

import (
	"strconv"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A Segment is a published segment of a track, or a gap where its media are missing.
type Segment struct {
	Number   uint64 // media sequence number
	Timeline uint64 // number of its period
	Epoch    string // begins its name: the publishing that it is from, without a hyphen
	Ext      string // ends its name
	Date     time.Time
	Duration time.Duration // as it is listed
	Slew     time.Duration // that was added to Date, so that dates follow the clock; see [Segment.MediaDate]
	Size     int64         // bytes of the file as a channel has stored it; 0: only [Sized] or [Source.Open] tells
	Gap      bool
	Skipped  bool // it is a gap for a number that an origin may have used before it died
	// Elsewhere: only the former origin of its channel has its bytes. See [Query.Elsewhere].
	Elsewhere bool

	// Start and Ticks are the media time of its first sample and the duration of all, in Timescale ticks a second.
	// Timescale is 0 where only the bytes tell: see [Selection.Exact].
	Timescale    uint32
	Start, Ticks int64

	Init     *Init                 // nil: it needs none
	Tags     *playlist.SegmentTags // the keys and ad markers that it arrived with; nil: none
	Location *Location             // nil: it is the whole file that Epoch, Number and Ext name

	// Protection is how weir has encrypted it; nil: it has not. Consecutive segments with one key share the pointer. Ext
	// changes with it, and so does Init unless that is keyless.
	Protection *Protection
}

// A Location is where a segment lies that has a name of its own, or is only some of a file.
type Location struct {
	Name           string // relative to the track's directory
	Offset, Length int64  // Length 0: the whole file
}

// InitPrefix begins the name of an init segment, and of nothing else, unless a title has arrived with its own names.
const InitPrefix = "init-"

// An Init is an init segment. Segments that need the same one share the pointer.
type Init struct {
	Location
	Tracks []cmaf.Track // none: only its bytes tell
	Raw    []byte       // nil: only [Source.Open] has its bytes
	Header *web.Header  // of responses with Raw

	Keyless bool // it is clear, and the same for all keys of its segments
}

// File returns the init segment as a file that can be fetched for so long. It needs Raw.
func (i *Init) File(left time.Duration) File {
	return File{Body: web.Bytes(i.Raw), Segment: Segment{Init: i}, Header: i.Header, Left: left}
}

// Name returns the name of the segment's file, which stands for the same bytes for ever.
func (s *Segment) Name() string { return string(s.AppendName(make([]byte, 0, 64))) }

// AppendName appends the name to b.
func (s *Segment) AppendName(b []byte) []byte {
	if s.Location != nil {
		return append(b, s.Location.Name...)
	}
	return append(strconv.AppendUint(append(append(b, s.Epoch...), '-'), s.Number, 10), s.Ext...)
}

// Where returns where the segment lies.
func (s *Segment) Where() Location {
	if s.Location != nil {
		return *s.Location
	}
	return Location{Name: s.Name()}
}

// End returns the date at which the segment ends.
func (s *Segment) End() time.Time { return s.Date.Add(s.Duration) }

// MediaDate returns the date without its slew. On a timeline, media dates go on exactly as the media do, and so drift
// from the clock with the source. Formats that time their media by dates use these.
func (s *Segment) MediaDate() time.Time { return s.Date.Add(-s.Slew) }

// MediaEnd returns the media date at which the segment ends.
func (s *Segment) MediaEnd() time.Time { return s.Date.Add(s.Duration - s.Slew) }

// StartsPeriod reports whether the segment's media do not continue those of the one before it. A period is a run of
// segments with consecutive numbers on one timeline; numbers are missing where a live window started anew.
func (s *Segment) StartsPeriod(before *Segment) bool {
	return s.Timeline != before.Timeline || s.Number != before.Number+1
}

// HasVideo reports whether the segment has video, as far as its init segment tells.
func (s *Segment) HasVideo() bool { return s.Init == nil || cmaf.HasVideo(s.Init.Tracks) }
