package frames

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// A Recording is a finished span of a track and its audio, as they were listed at one moment. Its chunks can be read in any
// order, and depend on nothing but that listing and the files that it names.
type Recording struct {
	Track    string
	Segments []media.Segment // without gaps; at least one
	Audio    []Audio

	presentation *media.Presentation
	runs         []*run // of each segment
}

// An Audio is a track of audio in a [Recording].
type Audio struct {
	media.Alternative
	Segments []media.Segment // without gaps; none: it is in the recording's own segments, or was not recorded then
}

// A run is segments whose media continue each other.
type run struct {
	first int                   // index of a segment
	shift atomic.Pointer[int64] // of the chunk of that segment; nil: it has not been read
}

// Record returns the recording of a track, whose finished listing in a span is l. p describes the span.
func Record(ctx context.Context, span media.Source, p *media.Presentation, l *media.Listing) (*Recording, error) {
	r := &Recording{Track: l.Track, Segments: withMedia(l), presentation: p}
	if len(r.Segments) == 0 {
		return nil, response.Absent("gap", "the span has only gaps", response.Soon)
	}
	for i := range r.Segments {
		if i == 0 || r.Segments[i].StartsPeriod(&r.Segments[i-1]) {
			r.runs = append(r.runs, &run{first: i})
		} else {
			r.runs = append(r.runs, r.runs[i-1])
		}
	}
	for _, a := range AudioOf(p, l.Track, false) {
		audio := Audio{Alternative: a}
		if a.Track != "" {
			l, _, err := span.List(ctx, a.Track, media.Query{})
			if err == nil {
				audio.Segments = withMedia(l)
			} else if !isAbsent(err) || web.ReasonOf(err) == "not_over" {
				return nil, err
			}
		}
		r.Audio = append(r.Audio, audio)
	}
	r.joinTimelines()
	return r, nil
}

// joinTimelines gives the first segment of each timeline the slew of the one before it. A channel takes its slew back
// there, which would be a pause in the recording that viewers never had.
func (r *Recording) joinTimelines() {
	added := map[uint64]time.Duration{} // to the slews of each timeline
	for i := range r.Segments {
		s := &r.Segments[i]
		if _, known := added[s.Timeline]; !known && i > 0 && s.Timeline != r.Segments[i-1].Timeline {
			added[s.Timeline] = r.Segments[i-1].Slew - s.Slew
		}
		s.Slew += added[s.Timeline]
	}
	for _, a := range r.Audio {
		for i := range a.Segments {
			a.Segments[i].Slew += added[a.Segments[i].Timeline]
		}
	}
}

func withMedia(l *media.Listing) []media.Segment {
	list := slices.AppendSeq(make([]media.Segment, 0, l.Segments.Len()), l.Segments.All())
	return slices.DeleteFunc(list, func(s media.Segment) bool { return s.Gap })
}

// During returns the segments of which the chunk of a segment has frames.
func (a *Audio) During(s *media.Segment) []media.Segment {
	from, to := a.during(s)
	return a.Segments[from:to]
}

func (a *Audio) during(s *media.Segment) (from, to int) {
	list := a.Segments
	from = sort.Search(len(list), func(i int) bool { return cut(&list[i], s.MediaDate()) < cut(&list[i], list[i].MediaEnd()) })
	to = sort.Search(len(list), func(i int) bool { return cut(&list[i], s.MediaEnd()) < 0 })
	return from, max(from, to)
}

// Read returns the chunk of a segment, from the files of whole. Its error is a 404 if the segment cannot be parsed, as on
// any origin, and an [ErrLost] if whole lacks a file. The frames are valid until the arena is freed.
func (r *Recording) Read(ctx context.Context, whole media.Source, index int, arena *spool.Arena) (*Chunk, error) {
	c, err := r.read(ctx, whole, index, arena)
	if err != nil {
		return nil, err
	}
	if index > 0 && r.runs[index].first == index && r.Segments[index].MediaDate().Sub(r.Segments[index-1].MediaEnd()).Abs() < time.Second {
		before, err := r.read(ctx, whole, index-1, arena)
		if err == nil {
			c.follow(before, 0)
		} else if web.StatusOf(err) != http.StatusNotFound {
			return nil, err
		}
	}
	slices.SortStableFunc(c.Frames, func(a, b mpegts.Frame) int { return cmp.Compare(a.DTS, b.DTS) })
	return c, nil
}

// read returns the frames of a segment at the distance that their media times have from the start of their run, if that
// is close to their date. So chunks join also if segments last longer or shorter than they are listed.
func (r *Recording) read(ctx context.Context, whole media.Source, index int, arena *spool.Arena) (*Chunk, error) {
	c, err := r.dated(ctx, whole, index, arena)
	if err != nil || !c.Streams[0].Coding.IsVideo() {
		return c, err
	}
	on := r.runs[index]
	if on.shift.Load() == nil {
		first := c
		if index != on.first {
			first, err = r.dated(ctx, whole, on.first, arena)
		}
		if isAbsent(err) {
			return c, nil
		} else if err != nil {
			return nil, err
		}
		on.shift.Store(new(first.Shift))
	}
	by := min(max(mpegts.Since(*on.shift.Load(), c.Shift), -maxLate), maxLate)
	for i := range c.Frames {
		c.Frames[i].PTS += by
		c.Frames[i].DTS += by
	}
	return c, nil
}

// dated returns the frames of a segment from its date on.
func (r *Recording) dated(ctx context.Context, whole media.Source, index int, arena *spool.Arena) (*Chunk, error) {
	src := excerpt{Recording: r, files: whole, at: &r.Segments[index]}
	f := &Found{whole: src, lister: src, track: r.Track, list: r.Segments, index: index, arena: arena}
	return f.read(ctx, index, 0)
}

// ErrLost says that a file of a [Recording] has gone since it was listed. To leave it out would give other bytes than
// another origin does.
var ErrLost = &web.Error{Status: http.StatusServiceUnavailable, Reason: "segment_lost", RetryAfter: time.Second,
	Err: errors.New("a segment of the span has expired or is damaged: request the span again")}

// An excerpt is the source from which a segment of a recording is read. It lists only the audio around that.
type excerpt struct {
	*Recording
	files media.Source
	at    *media.Segment
}

// withDates are segments that keep their dates, although their listing has no span.
type withDates struct{ media.Slice }

func (e excerpt) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	return e.presentation, media.Caching{}, nil
}

func (e excerpt) List(_ context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	for i := range e.Audio {
		if a := &e.Audio[i]; a.Track == track && len(a.Segments) > 0 {
			from, to := a.during(e.at)
			around := a.Segments[max(from-1, 0):min(to+1, len(a.Segments))] // a neighbour describes the stream during a gap
			return &media.Listing{Track: track, Segments: withDates{around}, Ended: true}, media.Caching{}, nil
		}
	}
	return nil, media.Caching{}, response.NoRendition(track, response.Soon)
}

func (e excerpt) Open(ctx context.Context, track, name string) (media.File, error) {
	f, err := e.files.Open(ctx, track, name)
	if isAbsent(err) {
		return f, fmt.Errorf("%s/%s: %v: %w", track, name, err, ErrLost)
	}
	return f, err
}
