package media

import (
	"context"
	"fmt"
	"sync"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/internal/transport/web"
)

const (
	// MPEGTimescale is the timescale of transport streams.
	MPEGTimescale = 90000

	maxTimes = 1 << 16 // segments whose times are kept
	maxRead  = 1 << 30 // bytes of a segment
)

// Times keeps the media times that were read from segments. The zero value is empty.
type Times struct {
	mu  sync.Mutex // guards all
	all map[timesKey]mediaTimes
}

type timesKey struct {
	title, track, name string
	offset             int64
}

type mediaTimes struct {
	timescale    uint32
	start, ticks int64
}

// SetTimes sets the media times of the segment. Times in nanoseconds round to the very ticks that they came from.
func (s *Segment) SetTimes(timescale uint32, start, end time.Duration) {
	s.Timescale, s.Start = timescale, TicksOf(start, timescale)
	s.Ticks = TicksOf(end, timescale) - s.Start
}

// Exact returns a segment with its media times. If the source has not stated them, it reads the segment's tfdt or PTS,
// once. Timescale stays 0 for a gap, and for what is encrypted as a whole or is neither MP4 nor MPEG-TS.
func (sel Selection) Exact(ctx context.Context, track string, s Segment) (Segment, error) {
	if s.Timescale != 0 || s.Gap || s.Tags.FullyEncrypted() {
		return s, nil
	}
	t, at := sel.Times, s.Where()
	key := timesKey{sel.Title, track, at.Name, at.Offset}
	t.mu.Lock()
	x, ok := t.all[key]
	t.mu.Unlock()
	if ok {
		s.Timescale, s.Start, s.Ticks = x.timescale, x.start, x.ticks
		return s, nil
	}
	if err := readTimes(ctx, sel.Whole, track, at, &s); err != nil {
		return s, fmt.Errorf("read the times of %s/%s/%s: %w", sel.Title, track, at.Name, err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.all == nil || len(t.all) >= maxTimes {
		t.all = map[timesKey]mediaTimes{}
	}
	t.all[key] = mediaTimes{s.Timescale, s.Start, s.Ticks}
	return s, nil
}

func readTimes(ctx context.Context, src Source, track string, at Location, s *Segment) error {
	if w, ok := src.(Wrapper); ok {
		inner, stored, err := w.Unwrap(ctx, track, *s)
		if err == nil {
			err = readTimes(ctx, inner, track, stored.Where(), &stored)
		}
		s.Timescale, s.Start, s.Ticks = stored.Timescale, stored.Start, stored.Ticks
		return err
	}
	p, err := Read(ctx, src, track, at)
	if err != nil {
		return err
	}
	var is cmaf.Segment
	timescale := uint32(MPEGTimescale)
	if s.Init != nil {
		raw, err := Read(ctx, src, track, s.Init.Location)
		if err != nil {
			return err
		}
		if init, err := cmaf.ParseInit(raw); err == nil {
			o := cmaf.NewOutline()
			_ = o.Write(p) // what it has read before an error counts
			is, timescale = o.Segment(init), Timescale(init.Tracks)
		}
	} else if info, err := mpegts.Inspect(p); err == nil {
		scanner := mpegts.NewScanner(info)
		scanner.Write(p)
		is = scanner.Segment(info)
	}
	if is.End == is.Start { // a transport stream does not tell how long audio lasts
		is.End += s.Duration
	}
	if is.Timed {
		s.SetTimes(timescale, is.Start, is.End)
	}
	return nil
}

// Timescale returns that of the track whose times speak for a segment: the video, or else the first.
func Timescale(tracks []cmaf.Track) (timescale uint32) {
	for i := range tracks {
		if t := &tracks[i]; t.Kind == cmaf.Video {
			return t.Timescale
		} else if i == 0 {
			timescale = t.Timescale
		}
	}
	return timescale
}

// Open returns the file at a location of a track, with only the bytes of that location.
func Open(ctx context.Context, src Source, track string, at Location) (File, error) {
	f, err := src.Open(ctx, track, at.Name)
	if err == nil && at.Length > 0 {
		f.Body = web.Section(f.Body, at.Offset, at.Length)
	}
	return f, err
}

// Read returns the bytes at a location of a track.
func Read(ctx context.Context, src Source, track string, at Location) ([]byte, error) {
	f, err := Open(ctx, src, track, at)
	if err != nil {
		return nil, err
	}
	defer f.Body.Close()
	return web.ReadAll(ctx, f.Body, maxRead)
}
