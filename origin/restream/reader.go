package restream

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/format/language"
	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/output/frames"
)

// stallFor is how long a connection stays open while its channel has no new media.
const stallFor = 30 * time.Second

var errOffAir = errors.New("the channel is off the air")

// A reader follows the rendition that a target wants. It never returns a chunk twice, also over new starts.
type reader struct {
	finder  media.Finder
	channel string
	target  *Target
	track   string
	at      frames.Position
}

// An arrival is a chunk that was read.
type arrival struct {
	*frames.Chunk
	behind bool // a reader that started now would start after it
}

func (r *reader) source(ctx context.Context) (media.Source, error) {
	src, _, err := r.finder.Source(ctx, "/live/"+r.channel+"/")
	if src == nil && err == nil {
		err = errOffAir
	}
	return src, err
}

// offAirOr returns errOffAir for an error which says that a channel has no media now.
func offAirOr(err error) error {
	if errors.Is(err, frames.ErrEnded) || slices.Contains([]int{http.StatusNotFound, http.StatusGone, http.StatusServiceUnavailable}, web.StatusOf(err)) {
		return errOffAir
	}
	return err
}

// start chooses the rendition, and goes to shortly before its live edge.
func (r *reader) start(ctx context.Context) error {
	src, err := r.source(ctx)
	if err != nil {
		return offAirOr(err)
	}
	p, _, err := src.Describe(ctx)
	if err != nil {
		return offAirOr(err)
	}
	variants, err := frames.Variants(p)
	if err != nil {
		return offAirOr(err)
	}
	var names []string
	for _, v := range variants {
		if !slices.Contains(names, v.Track) {
			names = append(names, v.Track)
		}
	}
	r.track = r.target.rendition
	if r.track == "" {
		r.track = names[0]
	} else if !slices.Contains(names, r.track) {
		return fmt.Errorf("rendition=%.40q: the channel has only %s", r.track, strings.Join(names, ", "))
	}
	at, end, _, err := frames.Start(ctx, src, r.track)
	switch {
	case err != nil:
		return offAirOr(err)
	case end != 0:
		return errOffAir
	case at.Time > r.at.Time || at.Number > r.at.Number:
		r.at = at
	}
	return nil
}

// follow passes chunks on until it fails.
func (r *reader) follow(ctx context.Context, to chan<- arrival) error {
	for last := time.Now(); ; {
		src, err := r.source(ctx) // a change of its settings makes a channel anew
		var c *frames.Chunk
		if err == nil {
			c, err = frames.Read(ctx, src, r.track, r.at)
		}
		if web.StatusOf(err) == http.StatusServiceUnavailable && time.Since(last) < stallFor && backoff.Sleep(ctx, 100*time.Millisecond) {
			continue
		} else if err != nil {
			return offAirOr(err)
		}
		if r.target.audio != "" {
			if err := keepLanguage(c, r.target.audio); err != nil {
				return err
			}
		}
		edge, _, _, _ := frames.Start(ctx, src, r.track) // the next Read reports an error
		next := c.Next                                   // the receiver changes the chunk's times
		select {
		case to <- arrival{c, edge.Time > next.Time}:
			r.at, last = next, time.Now()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// keepLanguage removes the audio in other languages from a chunk.
func keepLanguage(c *frames.Chunk, want string) error {
	var kept []mpegts.Stream
	var others []string
	index := make([]int, len(c.Streams))
	for i, s := range c.Streams {
		index[i] = len(kept)
		if s.Coding.IsAudio() && !language.Same(s.Language, want) {
			index[i], others = -1, append(others, s.Language)
			continue
		}
		if !s.Coding.IsSubtitles() {
			s.PID = mpegts.FirstPID + uint16(len(kept))
		}
		kept = append(kept, s)
	}
	if !slices.ContainsFunc(kept, func(s mpegts.Stream) bool { return s.Coding.IsAudio() }) {
		return fmt.Errorf("audio=%.40q: the channel has only %q", want, others)
	}
	c.Streams, c.Frames = kept, slices.DeleteFunc(c.Frames, func(f mpegts.Frame) bool { return index[f.Stream] < 0 })
	for i := range c.Frames {
		c.Frames[i].Stream = index[c.Frames[i].Stream]
	}
	return nil
}
