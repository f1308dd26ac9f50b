package frames

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/media"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
	"weir/playlist"
)

// ErrEnded says that a track has no further segment.
var ErrEnded = errors.New("the track has ended")

const (
	// headStart is how much of a live track a reader receives at once, in two segments at least. It is a player's
	// buffer, and more than the 5 s that FFmpeg analyses before its first frame.
	headStart = 5500 * time.Millisecond
	// block is the length of the spans in which the past is listed, so that many chunks share a listing.
	block = 10 * time.Minute
	// margin is longer than any segment.
	margin = time.Minute
	// maxSlew is what a clock drifts in years, and maxGuesses bounds the searches of the past for one position.
	maxSlew, maxGuesses = time.Hour, 4
	// Frames that last longer than their segment is listed delay those after them, within these bounds. FFmpeg lists open
	// GOPs so. Readers that start at different segments soon have the same delay, which is the largest.
	minLate, maxLate = second / 100, second / 2
	// poll is how often a source that cannot wait is listed.
	poll = 100 * time.Millisecond
)

// A Position is the number and the start of a segment.
type Position struct {
	Number uint64
	Time   int64 // as of a frame
}

func positionOf(s *media.Segment) Position { return Position{s.Number, Ticks(s.MediaDate())} }
func after(s *media.Segment) Position      { return Position{s.Number + 1, Ticks(s.MediaEnd())} }

// segmentsOf returns the segments of a listing, with dates.
func segmentsOf(l *media.Listing) []media.Segment {
	list, isSlice := l.Segments.(media.Slice)
	if isSlice && l.Live == nil && l.Span.Start.IsZero() { // a stored playlist may have any dates, or none
		return media.Once(&l.Memo, "dated", func() []media.Segment {
			list, date := slices.Clone(list), time.Unix(10, 0)
			for i := range list {
				list[i].Date, list[i].Slew = date, 0
				date = list[i].End()
			}
			return list
		})
	}
	if !isSlice {
		list = slices.AppendSeq(make([]media.Segment, 0, l.Segments.Len()), l.Segments.All())
	}
	return list
}

// Start returns where a reader starts: shortly before the edge of a live window, and else at the first segment. end is
// the time at which the track ends; 0: it goes on. src may be a span.
func Start(ctx context.Context, src media.Source, track string) (at Position, end int64, _ media.Caching, _ error) {
	l, caching, err := src.List(ctx, track, media.Query{})
	if err != nil {
		return at, 0, caching, err
	}
	list, first := segmentsOf(l), 0
	if l.Ended {
		end = Ticks(list[len(list)-1].MediaEnd())
	}
	for i := len(list) - 2; l.Live != nil && i >= 0 && first == 0; i-- {
		if list[len(list)-1].MediaEnd().Sub(list[i].MediaDate()) >= headStart {
			first = i
		}
	}
	return positionOf(&list[first]), end, caching, nil
}

// First returns the position of the oldest segment of a listing.
func First(l *media.Listing) Position { return positionOf(&segmentsOf(l)[0]) }

// TimeOf returns the time that frames will have at a date after a listing.
func TimeOf(date time.Time, l *media.Listing) int64 {
	list := segmentsOf(l)
	return Ticks(date.Add(-list[len(list)-1].Slew))
}

// A Found is a segment in its listing.
type Found struct {
	whole, lister media.Source // the lister may be a span of the whole
	track         string
	list          []media.Segment
	index         int
	late          int64        // by which its frames follow its date
	asStored      bool         // it is from [Lookup]
	arena         *spool.Arena // of the Read that is under way
}

// At returns the position of the segment.
func (f *Found) At() Position {
	return Position{f.list[f.index].Number, Ticks(f.list[f.index].MediaDate()) + f.late}
}

// Name returns the name of the segment's file.
func (f *Found) Name() string { return f.list[f.index].Name() }

// Next returns the position after the segment.
func (f *Found) Next() Position { return after(&f.list[f.index]) }

// Find is the first half of [Read]: it reads no media.
func Find(ctx context.Context, src media.Source, track string, at Position) (*Found, error) {
	l, _, err := src.List(ctx, track, media.Query{})
	// At the front of a window the audio and the segment before may have left theirs.
	if err != nil || l.Live != nil && at.Time <= Ticks(segmentsOf(l)[0].MediaDate()) {
		var slew time.Duration
		if err == nil {
			slew = segmentsOf(l)[0].Slew
		}
		if f, err := findPast(ctx, src, track, at, slew); f != nil || err != nil {
			return f, err
		}
	}
	if isAbsent(err) {
		if f := findRetained(ctx, src, track, at); f != nil {
			return f, nil
		}
	}
	for since := time.Now(); err == nil; l, err = await(ctx, src, l, since.Add(3*l.Target)) {
		if f := findIn(l, src, src, track, at); f != nil {
			return f, nil
		} else if l.Ended {
			return nil, ErrEnded
		}
	}
	return nil, err
}

// findIn returns the first segment with media from a position on. Dates decide, since numbers may start anew;
// but if the dates have gone back with a clock that was set, the numbers do.
func findIn(l *media.Listing, whole, lister media.Source, track string, at Position) *Found {
	list := segmentsOf(l)
	wentBack := Ticks(list[len(list)-1].MediaEnd().Add(3*time.Second)) < at.Time
	late := func(s *media.Segment) int64 {
		if by := at.Time - Ticks(s.MediaDate()); s.Number == at.Number && by > minLate && by <= maxLate {
			return by
		}
		return 0
	}
	i := slices.IndexFunc(list, func(s media.Segment) bool {
		return !s.Gap && (late(&s) > 0 || wentBack && s.Number >= at.Number || Ticks(s.MediaDate().Add(s.Duration/2)) > at.Time)
	})
	if i < 0 {
		return nil
	}
	return &Found{whole: whole, lister: lister, track: track, list: list, index: i, late: late(&list[i])}
}

// retainedOf is [media.Retaining.Retained] for any source.
func retainedOf(src media.Source) media.Source {
	if r, ok := src.(media.Retaining); ok {
		return r.Retained()
	}
	return nil
}

// findRetained returns the segment at a position of a channel that is withdrawn; nil: it does not have that one.
func findRetained(ctx context.Context, src media.Source, track string, at Position) *Found {
	retained := retainedOf(src)
	if retained == nil {
		return nil
	}
	l, _, err := retained.List(ctx, track, media.Query{})
	if err != nil { // the caller reports that the track is absent
		return nil
	}
	if f := findIn(l, src, retained, track, at); f != nil && f.At().Number == at.Number {
		return f
	}
	return nil
}

// findPast returns nil without an error if the past has no such segment. The past is listed by dates, and a position has a
// media date. So it starts from a guess of the slew between the two, and corrects that by the segments that it finds.
func findPast(ctx context.Context, src media.Source, track string, at Position, slew time.Duration) (*Found, error) {
	recorded, ok := src.(media.Recorded)
	if !ok {
		return nil, nil
	}
	for guesses := 1; ; guesses++ {
		f, near, err := findAround(ctx, src, recorded, track, at, dateOf(at.Time).Add(slew))
		isRight := f != nil && f.At() == at
		if err != nil || isRight || near == nil || near.Slew == slew || guesses == maxGuesses {
			return f, err
		}
		slew = near.Slew
	}
}

// findAround looks for a position in the past around a date. It also returns the nearest segment that it has seen, if any.
func findAround(ctx context.Context, src media.Source, recorded media.Recorded, track string, at Position, date time.Time) (_ *Found, near *media.Segment, _ error) {
	from := date.Truncate(block).Add(-margin)
	// The block may not be over, may start before the oldest recording, or may have nothing after the position. The last
	// span is for a channel that has ended before a wrong guess.
	for _, span := range []playlist.Span{{Start: from, End: from.Add(block + 2*margin)}, {Start: from}, {Start: date.Truncate(time.Second).Add(time.Second)}, {Start: from.Add(-maxSlew)}} {
		past, err := recorded.Past(span.String()[len(playlist.SpanMark):])
		var l *media.Listing
		if err == nil {
			l, _, err = past.List(ctx, track, media.Query{})
		}
		if err != nil && web.StatusOf(err) >= http.StatusInternalServerError {
			return nil, nil, err
		} else if err != nil {
			continue
		}
		if f := findIn(l, src, past, track, at); f != nil && (l.Span.Open() || f.list[f.index].Date.Before(span.End.Add(-margin))) {
			return f, &f.list[f.index], nil
		}
		list := segmentsOf(l)
		near = &list[len(list)-1]
	}
	return nil, near, nil
}

// await returns a later listing than l, or the same after a short time if the source cannot wait.
func await(ctx context.Context, src media.Source, l *media.Listing, until time.Time) (*media.Listing, error) {
	if time.Now().After(until) {
		e := response.Errorf(http.StatusServiceUnavailable, "no_new_segment", "rendition %s has no new segment", response.Quote(l.Track))
		e.RetryAfter = time.Second
		return nil, e
	}
	list := segmentsOf(l)
	q := media.Query{Wait: l.Live != nil && l.Live.Waits, Position: media.Position{Number: list[len(list)-1].Number + 1, Part: -1}}
	next, _, err := src.List(ctx, l.Track, q)
	if next == l && !backoff.Sleep(ctx, poll) {
		return nil, context.Cause(ctx)
	}
	return next, err
}

// audio returns the segments of an audio track, once they reach the end of a segment. A track that is far behind, or that
// does not come within a target duration, is left as it is, so that the video goes on; it is then late.
func (f *Found) audio(ctx context.Context, track string, during *media.Segment) (list []media.Segment, late bool, _ error) {
	lister, l, err := f.listAudio(ctx, track, during)
	if l == nil || err != nil {
		return nil, false, err
	}
	partial := l.Live != nil || !l.Span.Start.IsZero()
	until := time.Now().Add(l.Target + time.Second)
	patient, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	for ; err == nil; l, err = await(patient, lister, l, until) {
		list = segmentsOf(l)
		behind := during.MediaEnd().Sub(list[len(list)-1].MediaEnd())
		late = !l.Ended && behind > near
		if !late || behind > 3*l.Target {
			break
		}
	}
	if err := context.Cause(ctx); err != nil || !partial {
		return list, late, err
	}
	list, err = f.withRetained(ctx, track, list, during)
	return list, late, err
}

// listAudio returns a listing of an audio track and its source. It returns no listing if the track has none at that time.
func (f *Found) listAudio(ctx context.Context, track string, during *media.Segment) (media.Source, *media.Listing, error) {
	lister := f.lister
	l, _, err := lister.List(ctx, track, media.Query{})
	if isAbsent(err) { // the recording of the audio may begin later than the span in which the video was found
		past, failed := findPast(ctx, f.whole, track, positionOf(during), during.Slew)
		if past == nil {
			return nil, nil, failed
		}
		lister = past.lister
		l, _, err = lister.List(ctx, track, media.Query{})
	}
	if isAbsent(err) {
		return nil, nil, nil
	}
	return lister, l, err
}

// isAbsent reports whether an error says that a source does not have something, rather than that it has failed.
func isAbsent(err error) bool {
	return err != nil && web.StatusOf(err) < http.StatusInternalServerError
}
