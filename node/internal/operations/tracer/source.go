package tracer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/trace"
	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
)

const (
	usualLimit = 20 * time.Minute
	maxLimit   = 6 * time.Hour

	maxPixels      = 7680 * 4320 // bounds the memory of the decoder
	lowestPriority = 19
)

// A source is the video of a trace.
type source struct {
	name        string // may be shown
	in          input.Input
	capture     *capture // nil: it is a URL
	from, limit time.Duration
}

func sourceOf(r *api.TraceRequest) (*source, error) {
	s := &source{from: r.From.Duration(), limit: cmp.Or(r.Limit.Duration(), usualLimit)}
	switch {
	case (r.URL == "") == (r.File == ""):
		return nil, api.BadRequest("give either a file or a URL")
	case s.limit < time.Second || s.limit > maxLimit:
		return nil, api.Invalid("limit", "must be from a second to 6 hours")
	case s.from < 0:
		return nil, api.Invalid("from", "must not be negative")
	case r.File != "" && r.Size <= 0:
		return nil, api.Invalid("file", "is empty")
	case r.File != "":
		s.name = abridge.Text(strings.Join(strings.FieldsFunc(r.File, unicode.IsControl), " "), 200)
		s.capture = newCapture(r.Size)
		s.in = input.Served(s.capture)
		return s, nil
	}
	in, err := input.Parse(r.URL)
	if err != nil {
		return nil, api.Invalid("url", "%v", err)
	}
	if in.Host() == "" {
		return nil, api.Invalid("url", "must name a server that weir connects to by http, https, rtmp, rtsp or srt: record any other source, and trace the file")
	}
	// A restreamer's server must not lead the origin into the operator's own network.
	s.in = in.Under(input.Rules{Fenced: true, Own: in.Host()})
	s.name = in.String()
	return s, nil
}

// A decoder is an FFmpeg that makes the detector's frames of a source.
type decoder struct {
	process *ffmpeg.Process
	opening *input.Opening
	untie   func() bool

	mu      sync.Mutex
	listing input.Listing
	listed  chan struct{} // is closed when listing is complete
}

// decode starts a decoder at a position. It is killed when ctx is done.
func (s *source) decode(ctx context.Context, o *Options, at time.Duration) (*decoder, error) {
	in, err := s.in.Pinned(ctx)
	if err != nil {
		return nil, err
	}
	options := []string{"-threads", "2", "-max_pixels", fmt.Sprint(maxPixels)}
	if at > 0 {
		options = append(options, "-ss", fmt.Sprintf("%.3f", at.Seconds()))
	}
	if s.isFragmented(ctx) { // FFmpeg would first read all its fragments
		options = append(options, "-fflags", "+ignidx")
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	d := &decoder{listed: make(chan struct{})}
	process := ffmpeg.Options{Program: o.Program, Sandbox: o.Sandbox, Nice: lowestPriority, Secrets: in.Secrets(), Line: d.hear,
		Args: slices.Concat(in.Opened(options...), trace.OutputArgs(), []string{"pipe:1"})}
	if o.Limits != nil {
		process.Limits = o.Limits()
	}
	if d.opening, err = in.Open(ctx, &process); err != nil {
		return nil, err
	}
	if d.process, err = ffmpeg.Start(process); err != nil {
		d.opening.Close()
		return nil, err
	}
	d.untie = context.AfterFunc(ctx, d.process.Kill)
	return d, nil
}

// isFragmented reports whether the source is a large file of fragmented MP4.
func (s *source) isFragmented(ctx context.Context) bool {
	if s.capture == nil || s.capture.size <= keptPieces*api.TracePiece {
		return false
	}
	start, err := s.capture.piece(ctx, 0) // it fails only when the trace ends
	return err == nil && string(start[4:8]) == "ftyp" && bytes.Contains(start[:16<<10], []byte("mvex"))
}

func (d *decoder) hear(l ffmpeg.Line) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.listing.Add(l.Text) {
		close(d.listed)
	}
}

// next reads a frame. It returns false after the last.
func (d *decoder) next(frame []byte) bool {
	_, err := io.ReadFull(d.process.Out, frame) // stop says why they have ended
	return err == nil
}

// duration returns that of the source; 0: it is live. It is for a decoder that has made a frame, or is stopped.
func (d *decoder) duration() time.Duration {
	select {
	case <-d.listed:
	case <-d.process.Ended():
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.listing.Duration
}

var errNoVideo = errors.New("it has no video")

// standIn matches the URL by which FFmpeg knows a source.
var standIn = regexp.MustCompile(`http://input\.invalid\S*: `)

// kill ends a decoder that still makes frames.
func (d *decoder) kill() {
	d.process.Kill()
	_ = d.wait() // it says that FFmpeg was killed
}

// wait returns why the frames have ended; nil: the source has.
func (d *decoder) wait() error {
	err := d.process.Wait()
	d.untie()
	d.opening.Close()
	refused := d.opening.Failure()
	isVideo := func(s input.Stream) bool { return s.Type == "Video" && !s.Cover }
	lacksIndex := func(said string) bool { return strings.Contains(said, "moov atom not found") }
	switch streams := d.listing.Streams; { // nothing writes them any more
	case errors.Is(refused, input.ErrPrivate):
		return errors.New("its server leads to another private address, which a trace does not open")
	case input.IsRefusal(refused), err != nil && refused != nil:
		return refused
	case err == nil:
		return nil
	case len(streams) > 0 && !slices.ContainsFunc(streams, isVideo):
		return errNoVideo
	case strings.Contains(err.Error(), "takes only single media files"):
		return errors.New("it is no video file: give the URL of a playlist, or record it into one file")
	case slices.ContainsFunc(d.process.Messages(), lacksIndex):
		return errors.New("the MP4 has no index, as after a recording that was not stopped: record into MPEG-TS or Matroska")
	case len(streams) == 0 && strings.Contains(err.Error(), "Invalid data"):
		return errors.New("it is no video that FFmpeg can read")
	}
	return errors.New(standIn.ReplaceAllString(err.Error(), ""))
}
