package frames

import (
	"context"
	"net/http"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// maxRetained bounds the segments before a listing that are opened to find the audio of one that has left its own.
const maxRetained = 64

// Lookup returns the segment that has the Number, Epoch and Ext of want, which may be a gap. Without an Ext, the number
// alone names a segment of a stored playlist. src is a whole channel or title.
//
// The frames of the result keep the times that they are stored with, and its audio is that of the track's variant among
// [Distinct]. So its chunk depends on no segment before it, and the subtitles of the source fit it.
func Lookup(ctx context.Context, src media.Source, track string, want media.Segment) (*Found, error) {
	is := func(s media.Segment) bool {
		return s.Number == want.Number && s.Ext == want.Ext && (s.Ext == "" || s.Epoch == want.Epoch)
	}
	f := &Found{whole: src, lister: orRetained{src}, track: track, index: -1, asStored: true}
	l, _, unlisted := src.List(ctx, track, media.Query{})
	if unlisted == nil {
		f.list = segmentsOf(l)
		f.index = slices.IndexFunc(f.list, is)
	}
	switch {
	case f.index >= 0 && l.Live != nil:
		return f, awaitPresentation(ctx, src, track, l.Target+time.Second)
	case f.index >= 0:
		return f, nil
	case unlisted != nil && want.Ext == "":
		return nil, unlisted
	case unlisted == nil && (want.Ext == "" || l.Live == nil):
		return nil, response.NoFile(want.Name(), response.Soon)
	}
	s, err := describeFile(ctx, src, track, want.Name())
	if err != nil {
		return nil, err
	}
	if !is(s) { // the name is that of a part or of an init segment
		return nil, response.NoFile(want.Name(), response.Soon)
	}
	f.list, f.index = []media.Segment{s}, 0
	switch past, err := findPast(ctx, src, track, positionOf(&s), s.Slew); {
	case err != nil:
		return nil, err
	case past != nil:
		f.lister = past.lister
		if is(past.list[past.index]) {
			f.list, f.index = past.list, past.index
		}
	case unlisted != nil:
		f.lister = retainedOf(src)
		if f.lister == nil { // nothing says what its audio is
			return nil, unlisted
		}
	}
	return f, nil
}

// awaitPresentation waits until a channel says which audio its tracks have. After a move, the next origin lists the first
// segment of one track before it has those of the others, and players take a 404 or 410 for final. What that origin
// retains of an earlier time does not count, because it has no audio for the segment.
func awaitPresentation(ctx context.Context, channel media.Source, track string, patience time.Duration) error {
	for until := time.Now().Add(patience); time.Now().Before(until); {
		if _, _, err := channel.Describe(ctx); !isAbsent(err) {
			return err
		}
		if _, _, err := channel.List(ctx, track, media.Query{}); isAbsent(err) { // it has left, and its audio is retained
			return nil
		}
		if !backoff.Sleep(ctx, poll) {
			return context.Cause(ctx)
		}
	}
	e := response.Errorf(http.StatusServiceUnavailable, "not_yet", "the channel's other renditions have not begun to publish")
	e.RetryAfter = time.Second
	return e
}

// Segment returns the segment as its source lists it.
func (f *Found) Segment() media.Segment { return f.list[f.index] }

// Distinct returns the variants that can be read, in their order, and of those with one track only the first.
func Distinct(p *media.Presentation) (list []media.Variant) {
	for _, v := range p.Variants {
		if foreignCodec(&v) == "" && !slices.ContainsFunc(list, func(w media.Variant) bool { return w.Track == v.Track }) {
			list = append(list, v)
		}
	}
	return list
}

// describeFile returns the segment that a file is, or the gap that has its name.
func describeFile(ctx context.Context, src media.Source, track, name string) (media.Segment, error) {
	f, err := src.Open(ctx, track, name)
	if err == nil {
		f.Body.Close()
	} else if web.ReasonOf(err) != "gap" || !f.Segment.Gap {
		return media.Segment{}, err
	}
	return f.Segment, nil
}

// withRetained puts those segments before the listed ones of a track that reach back to another track's segment. A source
// keeps segments for some time after they have left its window, and a span may begin within that other segment.
func (f *Found) withRetained(ctx context.Context, track string, list []media.Segment, during *media.Segment) ([]media.Segment, error) {
	var earlier []media.Segment
	for s := list[0]; s.Ext != "" && s.Number > 0 && s.MediaDate().Sub(during.MediaDate()) > near && len(earlier) < maxRetained; {
		before := media.Segment{Epoch: s.Epoch, Number: s.Number - 1, Ext: s.Ext}
		var err error
		if s, err = describeFile(ctx, f.whole, track, before.Name()); isAbsent(err) {
			break
		} else if err != nil {
			return nil, err
		}
		earlier = append(earlier, s)
	}
	if len(earlier) == 0 {
		return list, nil
	}
	slices.Reverse(earlier)
	return append(earlier, list...), nil
}

// storedSpan returns the stored times that a segment fills: from its first decode time to that of the next segment.
func (x *unpacked) storedSpan(s *media.Segment) (from, to int64) {
	from, lasts := x.start, Ticks(s.MediaEnd())-Ticks(s.MediaDate())
	if i := slices.IndexFunc(x.frames, func(f mpegts.Frame) bool { return f.Stream == 0 }); i >= 0 {
		from = x.frames[i].DTS
	}
	if x.lasts > 0 && x.lasts > lasts-maxLate { // else its last frame is held
		lasts = x.lasts
	}
	return max(0, from), from + lasts
}
