package media

import (
	"encoding/hex"
	"iter"
	"slices"
	"time"

	"weir/playlist"
)

// A Listing is the segments of a track at one moment.
type Listing struct {
	Track       string
	Span        playlist.Span // of the past that it covers; zero: it is the live window, or a whole title
	Segments    Segments      // at least one
	Events      []Event
	Target      time.Duration // in whole seconds, to which the longest segment is rounded
	BitRate     int64         // the peak in bits a second, where the source has measured it
	Independent bool          // every segment can be decoded without those before it
	KeyFrames   bool          // it is from [Seekable.KeyFrames]
	Ended       bool          // no later listing has more
	Publishing  string        // that the numbers belong to; "": they never start anew
	Live        *Live         // nil: segments never leave its front
	Runs        Runs          // nil: only its segments tell
	Memo

	// Encrypt is for Segments that render playlists themselves, from clear segments: it makes of such a segment the one
	// that is listed. Listings with the same Mark at a number agree on that up to there. nil: none is encrypted.
	Encrypt func(*Segment)
	Mark    func(number uint64) string
}

// MarkAt returns the Mark at a number, and "" for a listing without one.
func (l *Listing) MarkAt(number uint64) string {
	if l.Mark == nil {
		return ""
	}
	return l.Mark(number)
}

// Dir returns the directory of the track's files, relative to the URL of the listing.
func (l *Listing) Dir() string {
	if l.Span.Start.IsZero() {
		return ""
	}
	return "../../" + l.Track + "/"
}

// Segments are those of a listing, in the order of playing. They are not always a slice, because a DVR lists days.
type Segments interface {
	Len() int
	All() iter.Seq[Segment]
}

// A Skipper is [Segments] that are costly to go through, and can skip those that are alike.
type Skipper interface {
	// Skip returns a segment after s, or the first if s is nil; false: only segments are left that it may skip. It may skip
	// those that begin before until, unless that is zero, and have the timeline, epoch, extension, init segment and Gap of s,
	// and did not arrive encrypted.
	Skip(s *Segment, until time.Time) (Segment, bool)
}

// A Slice is [Segments] in memory.
type Slice []Segment

// Len implements [Segments].
func (s Slice) Len() int { return len(s) }

// All implements [Segments].
func (s Slice) All() iter.Seq[Segment] { return slices.Values(s) }

// Live is what a sliding window says of its live edge.
type Live struct {
	Waits      bool          // requests can wait for the next segment or part
	Updates    bool          // players can request only what has changed
	Unseen     time.Duration // of the newest segments, which such players may not know yet
	Published  time.Time     // when the listing was
	Depth      time.Duration // that the window has when it is full
	Lead       time.Duration // by which the media dates of the newest segments were ahead of the clock when they arrived
	Lost       time.Duration // by which the media dates have lately fallen behind the clock, because the source was slow
	PartTarget time.Duration
	Parts      [][]Part // of the last segments, as many as are still played by parts
	Open       *Segment // follows the last, and has only OpenParts yet; nil: none does
	OpenParts  []Part
	NextPart   string      // name of the part that comes next; "": not known
	NextInit   *Init       // that it needs, if no listed segment or part does
	NextKey    *Protection // that players need before they request it; nil: none but those listed
	Others     []Edge      // of the other tracks
	Removed    []string    // IDs of events that were listed until lately
}

// A Part is some of the chunks of a segment, under a name of its own.
type Part struct {
	Name        string
	Duration    time.Duration
	Independent bool // a decoder can start with it
}

// An Edge is the newest segment or part of a track.
type Edge struct {
	Track string
	Position
}

// An Event is an ad break, a programme or another range of dates.
type Event struct {
	playlist.DateRange
	Changed time.Time // since when it is listed as it is
}

// SCTE35 returns the splice_info_sections of the event: the one that starts a break, the one that ends it, and any
// other command. Each is empty if the event has none.
func (e *Event) SCTE35() (out, in, command []byte) {
	decode := func(text string) []byte {
		p, _ := hex.DecodeString(text[min(len("0x"), len(text)):]) // DateRange.Check has seen the digits
		return p
	}
	return decode(e.SCTE35Out), decode(e.SCTE35In), decode(e.SCTE35Cmd)
}
