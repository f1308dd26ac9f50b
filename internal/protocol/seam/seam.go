// Package seam keeps a channel on one timeline where one stream of weir's encoder follows another.
//
// The encoder asks its origin for the channel's [Edge], begins each stream behind the one before, and says with a [SegmentInfo]
// whether players can go on. The origin then closes the hole between the two with a [Filler]. So media times never go
// back (docs/internals/decisions/live-channels.md). The dates follow them, but for each [Step] towards the clock.
package seam

import (
	"crypto/sha256"
	"encoding/hex"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/cmaf"
)

const (
	// MinHole is how far behind a channel's edge a stream begins at least. Its tracks begin up to a chunk of audio apart,
	// and none may overlap its own past.
	MinHole = 200 * time.Millisecond
	// MaxHole is the longest hole that is filled. Viewers who have waited through it see the filler afterwards.
	MaxHole = time.Minute
)

// EdgeFile is the path below a channel's ingest at which a GET returns its [Edge], as JSON.
const EdgeFile = "edge.json"

// An Edge is where the media of a channel end.
type Edge struct {
	At     time.Duration `json:"at"`               // the media time at which the last of its tracks ends
	Date   time.Time     `json:"date,omitzero"`    // of At; zero: the channel has no media
	Format string        `json:"format,omitempty"` // as [Format] returns it
}

// Hole returns how far behind the edge a stream begins whose first frame has that date.
func (e Edge) Hole(date time.Time) time.Duration { return max(MinHole, date.Sub(e.Date)) }

// Takes reports whether a stream of that format and date can continue the timeline.
func (e Edge) Takes(format string, date time.Time) bool {
	return format != "" && format == e.Format && e.Hole(date) <= MaxHole
}

// Format returns a digest that two streams share if players can go on from one to the other without a discontinuity.
// inits has the init segment of each rendition with video or audio. It returns "" if a hole cannot be filled.
func Format(inits [][]byte) string {
	var formats []string
	for _, raw := range inits {
		init, err := cmaf.ParseInit(raw)
		if err != nil || !canFill(init, raw) {
			return ""
		}
		formats = append(formats, init.Format())
	}
	if len(formats) == 0 {
		return ""
	}
	slices.Sort(formats)
	sum := sha256.Sum256([]byte(strings.Join(formats, "\x00")))
	return hex.EncodeToString(sum[:8])
}

// A SegmentInfo is what the encoder says of a segment. The zero value is that of other encoders.
type SegmentInfo struct {
	Format    string        // of its stream
	First     bool          // it is the first of its rendition in that stream
	Continues bool          // it is the first, and its stream continues the timeline
	At        time.Duration // where it begins, if it continues: subtitles do not tell
	Dependent bool          // its first frame is no whole picture, although it is flagged as a key frame
	Clock     time.Time     // when it began, by the clock that the dates are to follow; zero: the encoder does not say
}

// String returns the info as the value of a header field.
func (m SegmentInfo) String() string {
	fields := url.Values{"format": {m.Format}}
	switch {
	case m.Continues:
		fields.Set("continues", m.At.String())
	case m.First:
		fields.Set("breaks", "1")
	}
	if m.Dependent {
		fields.Set("dependent", "1")
	}
	if !m.Clock.IsZero() {
		fields.Set("clock", strconv.FormatInt(m.Clock.UnixMilli(), 10))
	}
	return fields.Encode()
}

// maxSegmentInfo bounds the bytes of a SegmentInfo, which an origin keeps with each segment.
const maxSegmentInfo = 128

// ParseSegmentInfo reads what [SegmentInfo.String] returns. What it cannot read says nothing.
func ParseSegmentInfo(field string) SegmentInfo {
	if field == "" || len(field) > maxSegmentInfo {
		return SegmentInfo{}
	}
	fields, _ := url.ParseQuery(field) // it returns those that are valid
	at, err := time.ParseDuration(fields.Get("continues"))
	m := SegmentInfo{Format: fields.Get("format"), First: err == nil || fields.Has("breaks"), Continues: err == nil, At: at, Dependent: fields.Has("dependent")}
	if millis, err := strconv.ParseInt(fields.Get("clock"), 10, 48); err == nil {
		m.Clock = time.UnixMilli(millis).UTC()
	}
	return m
}
