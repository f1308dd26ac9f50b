// Package slot serves a live track as segments of one duration, for players that compute numbers from their clock.
//
// Slot n is the time from n to n+1 durations after Unix time 0. It has the segments of one timeline whose middles lie in
// it by their media dates: usually one, and several or none where segments are irregular. So its media begin within half a segment of its
// time however long the channel runs, and it depends on no state (docs/internals/decisions/output-formats.md).
package slot

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/format/dash"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/response"
)

const (
	// Patience is for how long a request waits for its slot. FFmpeg requests the next slot as soon as it has one, and
	// skips each that fails. GStreamer gives a request up after 15 s.
	Patience = 14 * time.Second
	// maxAhead is how far beyond the end of its timeline a slot is still expected.
	maxAhead = time.Minute
	// life is short, because the origins of a split pair fill a slot from different segments.
	life = 30 * time.Second
	// maxSegment bounds the bytes of a segment that is joined with others.
	maxSegment = 1 << 30
)

// nothing is the body of a slot without segments: QuickTime's placeholder, which players skip, around media data without
// samples. FFmpeg probes 2 KiB of a slot, and reads on until it finds media data. If the slot ends before that, it takes the
// whole stream for ended. GStreamer fails on such data unless they are in a placeholder.
var nothing = "\x00\x00\x10\x00wide\x00\x00\x00\x00mdat" + strings.Repeat("\x00", 0x1000-16)

// ErrOver says that the timeline has ended before the slot.
var ErrOver = response.Gone("timeline_over", "the timeline has ended before this segment", 0)

// Template returns the template for the names of a timeline's slots.
func Template(timeline uint64, each time.Duration) string {
	return fmt.Sprintf("%s%d-%d-$Number$.m4s", dash.SlotPrefix, timeline, each/time.Second)
}

// Is reports whether a name is that of a slot.
func Is(name string) bool { return !strings.Contains(name, "/") && dash.IsSlot(name) }

// A slot is a time of a track's timeline.
type slot struct {
	src         media.Source
	track, name string
	timeline    uint64
	from, until time.Time
}

// Open returns a file for whose name [Is] is true. It waits until the slot is whole.
func Open(ctx context.Context, src media.Source, track, name string) (media.File, error) {
	timeline, seconds, number := dash.ParseSlot(name)
	s := slot{src, track, name, timeline, time.Unix(number*seconds, 0), time.Unix((number+1)*seconds, 0)}

	began := time.Now()
	segments, err := s.await(ctx)
	if err != nil {
		return media.File{}, err
	}
	held := time.Since(began).Truncate(time.Millisecond)
	f, err := s.join(ctx, segments)
	f.Held = held
	return f, err
}

// await returns the segments of the slot when no more can follow.
func (s *slot) await(ctx context.Context) ([]media.Segment, error) {
	wait, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	for q := (media.Query{Steady: true}); ; q.Wait = true {
		asked := time.Now()
		l, _, err := s.src.List(wait, s.track, q)
		switch {
		case err != nil && ctx.Err() == nil && wait.Err() != nil:
			return nil, response.Absent("not_yet", response.Quote(s.name)+" is not published yet", response.Soon)
		case web.StatusOf(err) == http.StatusServiceUnavailable && q.Wait && time.Since(asked) >= time.Second:
			continue // the source has less patience
		case web.StatusOf(err) == http.StatusGone:
			return nil, ErrOver
		case err != nil:
			return nil, err
		}
		all := slices.Collect(l.Segments.All())
		if segments, whole, err := s.among(all, l); whole || err != nil {
			return segments, err
		}
		next := all[len(all)-1].Number + 1
		if next == q.Number { // the source does not wait
			return nil, response.NoFile(s.name, response.Soon)
		}
		q.Number = next
	}
}

// among returns the segments of the slot among all of a listing, and whether those are all that it will have.
func (s *slot) among(all []media.Segment, l *media.Listing) (segments []media.Segment, whole bool, err error) {
	if l.Live == nil || s.until.Sub(s.from) > 2*l.Target { // a viewer may have begun under another target
		return nil, false, response.NoFile(s.name, response.Soon)
	}
	var end time.Time // of the timeline so far
	for _, x := range all {
		if x.Timeline != s.timeline {
			continue
		}
		end = x.MediaEnd()
		if middle := x.MediaDate().Add(x.Duration / 2); !x.Gap && !middle.Before(s.from) && middle.Before(s.until) {
			segments = append(segments, x)
		}
	}
	first, last := &all[0], &all[len(all)-1]
	over := l.Ended || last.Timeline != s.timeline
	// Nothing has left a window that is not full yet. Players of such a channel start before its first segment.
	young := last.MediaEnd().Sub(first.MediaDate()) < l.Live.Depth-l.Target && last.MediaEnd().Sub(s.from) < l.Live.Depth
	switch {
	case over && !end.After(s.from), s.from.Sub(end) > maxAhead:
		return nil, false, ErrOver
	case first.MediaDate().After(s.from) && !young:
		return nil, false, response.NoFile(s.name, response.Soon)
	}
	return segments, over || !end.Before(s.until), nil
}

// join returns the segments as one file.
func (s *slot) join(ctx context.Context, segments []media.Segment) (media.File, error) {
	parts, names := make([][]byte, len(segments)), []byte(nil)
	for i := range segments {
		x := &segments[i]
		if x.Init == nil { // MPEG-TS or WebVTT
			return media.File{}, response.NoFile(s.name, response.Soon)
		}
		names = x.AppendName(names)
	}
	f := media.File{
		Header:  response.MediaHeader("video/mp4", fmt.Sprintf("%s-%08x", s.name, crc32.ChecksumIEEE(names))),
		Caching: media.Caching{Life: response.CacheFor(life, "", "")},
	}
	switch len(segments) {
	case 0:
		f.Body = web.String(nothing)
		return f, nil
	case 1: // which needs no copy
		one, err := media.Open(ctx, s.src, s.track, segments[0].Where())
		f.Body, f.Fields = one.Body, twins.WithPattern(nil, twins.PatternIn(one.Fields))
		return f, err
	}
	var pattern string // of the first that is marked
	for i := range segments {
		one, err := media.Open(ctx, s.src, s.track, segments[i].Where())
		if err != nil {
			return media.File{}, err
		}
		parts[i], err = web.ReadAll(ctx, one.Body, maxSegment)
		one.Body.Close()
		if err != nil {
			return media.File{}, err
		}
		pattern = cmp.Or(pattern, twins.PatternIn(one.Fields))
	}
	f.Body, f.Fields = web.Joined(parts...), twins.WithPattern(nil, pattern)
	return f, nil
}
