package response

import (
	"errors"
	"net/http"
	"time"

	"weir/internal/transport/web"
	"weir/playlist"
)

// A Refusal is the error of a source for what it does not have. It is no fault: viewers receive it as a response that
// caches may keep.
type Refusal struct {
	Status       int
	Reason, Text string
	Keep         time.Duration // until then the object cannot appear; 0: it may at any moment
	Fields       []string      // names and values of further header fields
}

func (r *Refusal) Error() string { return r.Text }

// Unwrap lets [web.StatusOf] and [web.ReasonOf] read the refusal.
func (r *Refusal) Unwrap() error {
	return &web.Error{Status: r.Status, Reason: r.Reason, Err: errors.New(r.Text)}
}

// Absent returns a refusal with 404, which caches may keep for so long, and for a second at least.
func Absent(reason, text string, keep time.Duration) error {
	return &Refusal{Status: http.StatusNotFound, Reason: reason, Text: text, Keep: max(keep, Soon)}
}

// Gone is Absent with 410.
func Gone(reason, text string, keep time.Duration) error {
	return &Refusal{Status: http.StatusGone, Reason: reason, Text: text, Keep: max(keep, Soon)}
}

// NoFile refuses a name that no listing has had.
func NoFile(name string, keep time.Duration) error {
	return Absent("no_such_file", "no such file: "+Quote(name), keep)
}

// Gap refuses a segment that is listed as a gap.
func Gap(name string, keep time.Duration) error {
	return Absent("gap", "there are no media for this segment: "+Quote(name), keep)
}

// NoRendition refuses a track that the source does not have.
func NoRendition(name string, keep time.Duration) error {
	return CountedAs(Other, Absent("no_such_rendition", "no such rendition: "+Quote(name), keep))
}

// NoChannel refuses a channel that the origin does not publish. A configured channel is among those until its first
// media arrive.
func NoChannel(name string) error {
	text := "channel " + Quote(name) + " is not on air: either its input has delivered nothing yet, or there is no such channel (weir channel list)"
	return CountedAs(Other, Absent("no_such_channel", text, Soon))
}

// ParseSpan reads a span in the path of a channel. Its error is a 400.
func ParseSpan(channel, text string) (playlist.Span, error) {
	s, err := playlist.ParseSpan(text)
	if err != nil {
		return s, Errorf(http.StatusBadRequest, "bad_time",
			"channel %s: @%s %w: write @START to watch from there on, @START-END for what is over, both as 20261125T201500Z (UTC) or as Unix seconds", channel, Quote(text), err)
	}
	return s, nil
}

// A Counted error is counted as a response of that kind, whatever its path names.
type Counted struct {
	error
	Kind Kind
}

func (c Counted) Unwrap() error { return c.error }

// CountedAs returns err as a [Counted]; nil stays nil.
func CountedAs(kind Kind, err error) error {
	if err == nil {
		return nil
	}
	return Counted{err, kind}
}
