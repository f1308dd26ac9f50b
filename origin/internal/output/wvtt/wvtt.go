// Package wvtt gives every track of WebVTT segments twins in fragmented MP4 (ISO/IEC 14496-30), for DASH: one in WebVTT,
// and one in TTML for televisions.
//
// Each segment has a twin with its number, which is made on request. A WebVTT file does not say which media times it
// covers, so the twin's name has the date of media time 0, and the segment's own date and duration tell the rest.
package wvtt

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/textfile"
	"weir/internal/format/timedtext"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

const (
	timescale   = 1000
	contentType = "application/mp4"
	initLife    = 24 * time.Hour
	maxFile     = 16 << 20

	// FFmpeg writes a cue only into the segment in which it starts, and no X-TIMESTAMP-MAP. So a twin also has the cues
	// of the segments up to so far before it, and at least those of one.
	reach      = 10 * time.Second
	maxEarlier = 10

	maxDuration = 1000 * time.Hour // a sample lasts for at most 32 bits of milliseconds
	maxStart    = 1 << 42          // milliseconds, which fit a time.Duration
)

// A Format is one in which there are twins.
type Format struct {
	prefix   string // of their names
	init     *media.Init
	header   func(timescale uint32) ([]byte, error)
	fragment func(cues []timedtext.Cue, from, to time.Duration) ([]byte, error)
}

// The formats.
var (
	WebVTT = &Format{"wvtt-", initOf("wvtt"), cmaf.WriteTextInit, fragment}
	TTML   = &Format{"stpp-", initOf("stpp"), cmaf.WriteTTMLInit, ttmlFragment}
)

func initOf(codec string) *media.Init {
	return &media.Init{Location: media.Location{Name: media.InitPrefix + codec + ".mp4"}, Tracks: []cmaf.Track{{ID: 1, Kind: cmaf.Text, Codec: codec, Timescale: timescale}}}
}

// twinName has the date of media time 0, and the segment's epoch and number. Each twin has one spelling.
var twinName = regexp.MustCompile(`^[a-z]+-(n?[1-9]\d{0,12}|0)-(?:([^-/]+)-)?(0|[1-9]\d{0,18})\.m4s$`)

// Of returns the twin of a segment, in a period in which the media time 0 of the video has the date zero. The segments of
// a video have to be from [Dated].
func (x *Format) Of(s media.Segment, zero time.Time) media.Segment {
	at := millis(zero)
	s.Start = max(0, millis(s.MediaDate())-at)
	s.Timescale, s.Ticks = timescale, max(1, millis(s.MediaEnd())-at-s.Start)
	s.Epoch = strings.TrimSuffix(x.prefix+strings.Replace(strconv.FormatInt(at, 10), "-", "n", 1)+"-"+s.Epoch, "-")
	s.Ext, s.Init, s.Location, s.Tags = ".m4s", x.init, nil, nil
	return s
}

func millis(t time.Time) int64 { return t.Round(time.Millisecond).UnixMilli() }

// Dated returns the segments of a video's listing, as if it began at Unix time 0.
func Dated(l *media.Listing) iter.Seq[media.Segment] {
	return func(yield func(media.Segment) bool) {
		date := time.Unix(0, 0)
		for s := range l.Segments.All() {
			s.Date, s.Slew, s.Epoch = date, 0, ""
			if !yield(s) {
				return
			}
			date = s.End()
		}
	}
}

// Is reports whether a name is that of a twin or of their init segment.
func Is(name string) bool { return formatOf(name) != nil }

func formatOf(name string) *Format {
	for _, x := range [...]*Format{WebVTT, TTML} {
		if name == x.init.Name || strings.HasPrefix(name, x.prefix) && twinName.MatchString(name) {
			return x
		}
	}
	return nil
}

// Open returns a file for whose name [Is] is true.
func Open(ctx context.Context, src media.Source, track, name string) (media.File, error) {
	x := formatOf(name)
	if name == x.init.Name {
		raw, err := x.header(timescale)
		return media.File{Body: web.Bytes(raw), Segment: media.Segment{Init: x.init}, Header: response.MediaHeader(contentType, name), Left: initLife}, err
	}
	m := twinName.FindStringSubmatch(name)
	zero, _ := strconv.ParseInt(strings.Replace(m[1], "n", "-", 1), 10, 64) // the pattern bounds both numbers
	number, _ := strconv.ParseUint(m[3], 10, 64)
	r := reader{src: src, track: track, epoch: m[2]}
	if r.epoch == "" {
		l, _, err := src.List(ctx, track, media.Query{})
		if err != nil {
			return media.File{}, err
		}
		r.listing = l
	}
	f, text, err := r.read(ctx, number)
	if err != nil {
		return media.File{}, err
	}
	own, twin := f.Segment, x.Of(f.Segment, time.UnixMilli(zero))
	if text == "" || twin.Start > maxStart || own.Duration > maxDuration {
		return media.File{}, response.NoFile(name, response.Soon)
	}
	from, to := time.Duration(twin.Start)*time.Millisecond, time.Duration(twin.Start+twin.Ticks)*time.Millisecond
	shown := timedtext.ReadSegment(text, from, to)
	for n := uint64(1); n <= min(number, maxEarlier); n++ {
		before, text, err := r.read(ctx, number-n)
		if status := web.StatusOf(err); err != nil && status != http.StatusNotFound && status != http.StatusGone {
			return media.File{}, err
		}
		if text == "" || before.Segment.Timeline != own.Timeline {
			break
		}
		shown.Cues = append(timedtext.ReadSegment(text, from, to).Cues, shown.Cues...)
		if shown.Mapped || own.Date.Sub(before.Segment.Date) >= reach {
			break
		}
	}
	data, err := x.fragment(shown.Cues, from, to)
	if err != nil {
		return media.File{}, fmt.Errorf("make %s/%s: %w", track, name, err)
	}
	f.Body, f.Segment, f.Header = web.Bytes(data), twin, response.MediaHeader(contentType, name)
	return f, nil
}

// A reader reads the WebVTT segments of a track by their numbers.
type reader struct {
	src          media.Source
	track, epoch string
	listing      *media.Listing // has their names and dates, if there is no epoch
}

// read returns a segment's text, and its file without the body. The text is empty if that is no WebVTT segment.
func (r reader) read(ctx context.Context, number uint64) (f media.File, text string, err error) {
	s := media.Segment{Epoch: r.epoch, Number: number, Ext: ".vtt"}
	if r.listing != nil {
		for s = range Dated(r.listing) {
			if s.Number == number {
				break
			}
		}
		if s.Number != number || s.Init != nil {
			return f, "", nil
		}
	}
	if !s.Gap {
		f, err = r.src.Open(ctx, r.track, s.Name())
	}
	if web.ReasonOf(err) == "gap" && f.Segment.Gap { // a source says which gap it refuses
		s = f.Segment
	} else if err != nil {
		return f, "", err
	}
	if s.Gap { // DASH has no gaps, so its twin has no cues of its own
		return media.File{Segment: s, Left: response.Soon}, "WEBVTT", nil
	}
	body := f.Body
	f.Body = nil
	if r.listing != nil {
		f.Segment = s
	}
	if s.Location != nil && s.Location.Length > 0 {
		body = web.Section(body, s.Location.Offset, s.Location.Length)
	}
	defer body.Close()
	p, err := web.ReadAll(ctx, body, maxFile)
	text = strings.TrimLeft(string(textfile.UTF8(p)), "\t\r\n")
	if !strings.HasPrefix(text, "WEBVTT") {
		text = ""
	}
	return f, text, err
}
