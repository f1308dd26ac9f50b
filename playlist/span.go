package playlist

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// SpanMark begins a [Span] in the path of a playlist: /live/news/@20261125T201500Z/index.m3u8.
const SpanMark = "@"

// SpanTime is the layout of times in such paths, in UTC.
const SpanTime = "20060102T150405Z"

// A Span is a range of past wall-clock time in a path: @{start} or @{start}-{end}, in UTC and whole
// seconds. It has two spellings, and no more, so that caches store it twice at most: both times as in
// [SpanTime], or both as the ten digits of Unix seconds, which IPTV apps write.
type Span struct {
	Start, End time.Time // End is zero if the span is open: it goes on with the channel
}

// Open reports whether the span has no end.
func (s Span) Open() bool { return s.End.IsZero() }

// String returns the span as it is written in a path, with its mark, by [SpanTime].
func (s Span) String() string {
	if s.Open() {
		return SpanMark + s.Start.Format(SpanTime)
	}
	return SpanMark + s.Start.Format(SpanTime) + "-" + s.End.Format(SpanTime)
}

// ParseSpan reads what follows the mark.
func ParseSpan(text string) (s Span, err error) {
	from, to, closed := strings.Cut(text, "-")
	parse := parseSpanTime
	if len(from) == unixDigits {
		parse = parseUnixTime
	}
	if s.Start, err = parse(from); err != nil {
		return Span{}, errors.New("has no START")
	}
	if closed {
		if s.End, err = parse(to); err != nil {
			return Span{}, errors.New("has no END")
		}
		if !s.End.After(s.Start) {
			return Span{}, errors.New("ends before it begins")
		}
	}
	return s, nil
}

func parseSpanTime(text string) (time.Time, error) {
	t, err := time.Parse(SpanTime, text)
	if err == nil && (t.Format(SpanTime) != text || t.Year() < 1970) {
		err = errors.New("not as it should be written")
	}
	return t, err
}

// unixDigits is the length of Unix seconds from 2001 to 2286. Dates without a time have fewer digits,
// and milliseconds more.
const unixDigits = 10

func parseUnixTime(text string) (time.Time, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err == nil && (len(text) != unixDigits || text[0] == '0') {
		err = errors.New("not ten digits")
	}
	return time.Unix(int64(n), 0).UTC(), err
}

// A Run is the text of consecutive segments, for playlists that are assembled from several runs.
// The text that [Media.Append] returns for the playlist without segments, followed by its runs, is
// the same as for the whole playlist, with one exception: after a segment without a Map or Bitrate
// they are written again, so that a run only depends on the segment before it.
type Run struct {
	Text    []byte
	Version int // the EXT-X-VERSION that the segments need

	now inForce
}

// Behind makes the run continue after s. Without it the run begins the playlist.
func (r *Run) Behind(s *Segment) { r.now = inForce{key: s.Key, section: s.Map, bitrate: s.Bitrate} }

// Add writes the next segment, without parts. Its Key and Map must not change any more.
func (r *Run) Add(s *Segment) {
	r.Text = r.now.appendSegment(r.Text, s, false)
	r.now.section, r.now.bitrate = s.Map, s.Bitrate
	r.Version = max(r.Version, 3, s.minimum(false)) // as in [Media.minimum]
	if s.ByteRange != nil {
		r.Version = max(r.Version, 4)
	}
}
