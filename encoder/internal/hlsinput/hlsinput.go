// Package hlsinput follows an HLS or DASH source as a player does, and passes on its media as the units of one
// programme. It reads the representations of an MPD as if they were playlists.
//
// It promises to pass on each segment once, to request only HTTP and HTTPS, to take subtitles only from the server of
// their playlist, and to poll no more often than players do. Its errors contain no path and no query.
package hlsinput

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"weir/encoder/internal/subtitle"
	"weir/internal/format/mpegts"
	"weir/playlist"
)

var (
	// ErrEnded is returned while a source that was read to its end stays ended.
	ErrEnded = errors.New("the source has ended (EXT-X-ENDLIST)")
	// ErrUnsupported is returned, before any call of the sink, for a source that only FFmpeg may be able to read.
	ErrUnsupported = errors.New("weir does not read this itself")

	errDRM = errors.New("the source needs DRM, which weir cannot decrypt")
)

// A Client sends requests and follows redirects, as that of net/http does.
type Client interface {
	Do(*http.Request) (*http.Response, error)
}

// A Source is an HLS or DASH input, and how far it has been read. One Read runs at a time.
type Source struct {
	Client  Client
	Address *url.URL
	Health  *mpegts.Health // of the variant, if that is MPEG-TS; nil: nothing is measured
	// Warn receives the failures that do not end a Read: of a segment, an audio rendition or subtitles. Several
	// goroutines call it, each at most once a minute. It may be nil.
	Warn func(error)

	index    atomic.Pointer[index] // the newest
	position position
	marked   bool
	loop     loopCheck // of the variant
	loops    atomic.Bool
	recorded atomic.Bool // the variant's playlist had ended when the last Read started

	led       *listing           // the variant's last one of an MPD, which gives the next its sequence numbers
	reloading singleflight.Group // of the MPD
}

// IsClip reports whether the source is not live: it was complete from the start, or repeats its segments. It may be called
// during a Read.
func (s *Source) IsClip() bool { return s.recorded.Load() || s.loops.Load() }

// HasMarks reports whether the variant's playlist marked ad breaks when the last Read started.
func (s *Source) HasMarks() bool { return s.marked }

// A position is how far the variant has been passed on.
type position struct {
	begun bool
	ended bool
	next  uint64 // media sequence number
	dts   int64  // of the last frame
}

// A TextSink takes the subtitles of a source.
type TextSink interface {
	// Subtitles is called once, before any unit and any cue.
	Subtitles([]Rendition)
	// Cue takes a cue with times on the source's media clock. Each rendition has a goroutine of its own.
	Cue(rendition int, c subtitle.Cue)
}

// A BreakSink takes the ad breaks that a source's playlist marks.
type BreakSink interface {
	// Breaks follows the unit that starts a segment, and has the timestamp pts. Each cue is a start, an end or a signal,
	// and its Late is negative if it lies within the segment.
	Breaks(pts int64, cues []playlist.Cue)
}

// A Sink takes all that a source has. The calls of the mpegts.Sink and the BreakSink come from the goroutine of Read.
type Sink interface {
	mpegts.Sink
	BreakSink
	TextSink
}

// Read passes on the source until it ends, which returns nil, or fails. first is the response for Address, which Read
// closes; nil: Read requests it. After a failure it continues at the next segment, unless that is far behind live.
func (s *Source) Read(ctx context.Context, first *http.Response, to Sink) error {
	x, err := s.readIndex(ctx, first)
	if err != nil {
		return err
	}
	var failure error
	variants := x.variants()
	for i, v := range variants {
		if errors.Is(failure, ErrUnsupported) && v.Height < variants[0].Height {
			break // FFmpeg can read a better one
		}
		played, err := s.readVariant(ctx, x, v, to, i == len(variants)-1)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case played && errors.Is(err, ErrUnsupported):
			return errors.New(err.Error()) // the next Read starts with that segment
		case played, err == nil, errors.Is(err, ErrEnded):
			return err
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}

// readVariant reads a variant with its renditions, and reports whether it has called the sink. It gives up sooner at
// the start unless the variant is the last resort.
func (s *Source) readVariant(ctx context.Context, x *index, v playlist.Variant, to Sink, lastResort bool) (played bool, err error) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	f := &follower{source: s, name: "the variant", limit: maxSegment, leads: true, hasty: !lastResort, locate: func(x *index) string { return x.variantLike(v).URI }}
	start, err := f.resume(ctx, x, s.position)
	if err != nil {
		return false, err
	}
	video := newTrack(f, s.Health)
	running.Go(func() { video.fetch(ctx) })
	b := video.receive(ctx)
	for len(b.units) == 0 && b.err == nil {
		b = video.receive(ctx)
	}
	if len(b.units) == 0 {
		return false, s.end(b.err)
	}

	m := &merger{to: to, wait: 2 * start.target}
	for i, r := range x.audio(v) {
		a := &alternative{pid: firstAudioPID + uint16(i), language: languageOf(r), role: roleOf(r)}
		if r.URI != "" {
			a.track, a.expected = newTrack(s.follow(r, maxSegment, start), nil), true
			running.Go(func() { a.fetch(ctx) })
		}
		m.audio = append(m.audio, a)
	}
	if err := m.start(ctx); err != nil {
		return false, err
	}
	if f.continues {
		m.resume(s.position.dts)
	}
	texts := s.announceTexts(x, v, to)
	textsEnded := make(chan struct{})
	for first := true; ; b, first = video.receive(ctx), false {
		m.forward(ctx, b)
		if first { // the sink can place cues once it has frames
			running.Go(func() {
				s.readTexts(ctx, texts, start, to)
				close(textsEnded)
			})
		}
		if b.err != nil {
			break
		}
		s.position = position{begun: true, next: b.number + 1}
	}
	s.position.dts = m.now
	if errors.Is(b.err, ErrEnded) {
		m.finish(ctx)
		select {
		case <-textsEnded:
		case <-time.After(min(m.wait, lastCues)):
		}
	}
	return true, s.end(b.err)
}

// end returns the result of a Read whose variant has stopped.
func (s *Source) end(err error) error {
	if errors.Is(err, ErrEnded) {
		s.position.ended = true
		return nil
	}
	return err
}

func (s *Source) warn(err error) {
	if s.Warn != nil {
		s.Warn(err)
	}
}

// follow returns a follower for a rendition, which joins its playlist where the variant was joined.
func (s *Source) follow(r playlist.Rendition, limit int64, at start) *follower {
	return &follower{source: s, name: fmt.Sprintf("%s %.60q", strings.ToLower(r.Type), r.Name), limit: limit, start: at, ownServer: r.Type == "SUBTITLES",
		locate: func(x *index) string { return x.renditionLike(r).URI }}
}
