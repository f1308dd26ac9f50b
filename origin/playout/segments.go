package playout

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/protocol/watermark"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/response"
)

const (
	initPrefix = "init-"
	// mediaZero is the media time of the epoch. It leaves room for audio that begins before its video.
	mediaZero = time.Minute
)

// A sentKey names a file that is being sent.
type sentKey struct {
	channel   *channel
	rendition rendition
	name      string
	variant   watermark.Variant
}

func segmentName(id string, n int64, extension string) string {
	return id + "-" + strconv.FormatInt(n, 10) + extension
}

// Open implements [media.Source]. It opens only the segments that have been listed, and their init segments.
func (c *channel) Open(ctx context.Context, track, name string) (media.File, error) {
	return c.OpenVariant(ctx, track, name, watermark.A)
}

// OpenVariant implements [twins.Maker]. A segment has the pattern of the first marked one that it is made of.
func (c *channel) OpenVariant(ctx context.Context, track, name string, v watermark.Variant) (media.File, error) {
	h := c.history.Load()
	r, ok := h.renditions[track]
	if !ok {
		return media.File{}, response.NoRendition(track, response.Soon)
	}
	f, err := c.open(ctx, h, r, name, v)
	if !strings.HasPrefix(name, initPrefix) { // also if it has the name of a part
		err = response.CountedAs(response.Segment, err)
	}
	return f, err
}

func (c *channel) open(ctx context.Context, h *history, r rendition, name string, v watermark.Variant) (none media.File, _ error) {
	rest, isInit := strings.CutPrefix(name, initPrefix)
	id, rest, _ := strings.Cut(rest, "-")
	digits, _, _ := strings.Cut(rest, ".")
	unknown := func() (media.File, error) {
		return none, response.Absent("no_such_file", "no such file, or no more: "+response.Quote(name), response.Soon)
	}
	n, err := strconv.ParseInt(digits, 10, 40)
	last := c.last()
	switch {
	case err != nil:
		return unknown()
	case n > last:
		return none, response.Absent("not_yet", "the segment is not published yet: "+response.Quote(name), response.Soon)
	}
	isShared := name == sharedInitName(id) && r.Kind != kindSubtitles
	s, ok := h.findStretch(id, n, isInit, c.oldest(last), last)
	if !ok && !isShared {
		return unknown()
	}
	// read makes the file. It has no content type if the name is not that of the segment.
	read := func(ctx context.Context, pattern *string) (data []byte, contentType string, err error) {
		select {
		case c.reading <- struct{}{}:
			defer func() { <-c.reading }()
		case <-ctx.Done():
			return nil, "", context.Cause(ctx)
		}
		if !isShared {
			from := c.reader
			from.variant, from.pattern = v, pattern
			return c.readFile(ctx, from, r, &s, n, name)
		}
		data, err = c.sharedInit(ctx, h, r, id)
		if data != nil {
			contentType = response.ContentType(".mp4", r.Height > 0)
		}
		return data, contentType, err
	}
	var pattern string
	data, contentType, err := read(ctx, &pattern)
	switch {
	case err != nil && ctx.Err() != nil:
		return none, context.Cause(ctx)
	case err != nil:
		return none, c.unreadable(err)
	case contentType == "":
		return unknown()
	case len(data) == 0:
		return none, response.Gap(name, response.Soon)
	}
	f, left := media.File{Header: response.MediaHeader(contentType, name)}, c.depth
	if isInit {
		f.Segment.Init = &media.Init{Location: media.Location{Name: name}}
	} else {
		f.Segment, left = media.Segment{Number: uint64(n), Timeline: uint64(s.timeline), Epoch: id, Ext: rest[len(digits):]}, left-(last-n)
	}
	if !isInit && !strings.HasPrefix(f.Segment.Ext, media.KeyFrameMark) { // subtitles and encryption need its date
		if f.Segment, err = c.asListed(ctx, h, r, s, n); err != nil {
			return none, c.unreadable(err)
		}
	}
	f.Fields = twins.WithPattern(nil, pattern)
	f.Left = c.segmentDuration.at(left).duration()
	f.Body = c.inFlight.Body(sentKey{c, r, name, v}, data, func(ctx context.Context) ([]byte, error) {
		data, _, err := read(ctx, nil)
		return data, err
	})
	return f, nil
}

// readFile makes the file of segment n of a stretch that has a name. It has no content type if none has.
func (c *channel) readFile(ctx context.Context, from reader, r rendition, s *stretch, n int64, name string) (data []byte, contentType string, _ error) {
	p, err := c.cache.get(ctx, s.of)
	if err != nil {
		return nil, "", err
	}
	t, extension := p.trackFor(r)
	id, first, hasVideo := s.epoch(), c.segmentDuration.from(s.start), r.Kind == kindVariant && p.Format.Video != ""
	switch {
	case name == initName(id, first) && r.Kind != kindSubtitles && t != nil && t.periods[s.index].init.exists():
		data, err = from.get(ctx, t.periods[s.index].init, maxInit)
		extension = ".mp4"
		if p.moves(s.index) {
			t.periods[s.index].times.MoveInit(data)
		}
	case name == segmentName(id, n, media.KeyFrameMark+extension) && hasVideo:
		data, err = from.keyFrame(ctx, p, t, &s.airing, int(n-first))
	case name != segmentName(id, n, extension):
		return nil, "", nil
	case r.Kind == kindSubtitles:
		data, err = from.subtitles(ctx, p, t, &s.airing, int(n-first))
	case t != nil:
		data, err = from.segment(ctx, p, t, &s.airing, int(n-first))
		if err == nil && s.rest != nil && n+1 == c.segmentDuration.from(s.end) {
			data, err = c.withRest(ctx, from, data, r, &s.airing)
		}
	}
	return data, response.ContentType(extension, hasVideo), err
}

// withRest appends the beginning of a programme to the last segment before a fixed time.
func (c *channel) withRest(ctx context.Context, from reader, data []byte, r rendition, of *airing) ([]byte, error) {
	rest := *of.rest
	rest.onGrid = of.onGrid
	p, err := c.cache.get(ctx, rest.of)
	if err != nil {
		return nil, err
	}
	t, _ := p.trackFor(r)
	if t == nil {
		return nil, errOtherFormat
	}
	x := t.periods[rest.index]
	more, err := from.join(ctx, p, x, &rest, 0, len(rest.clipped(x.starts, 0))-1, true)
	return append(data, more...), err
}

// asListed returns segment n of a stretch as a listing has it.
func (c *channel) asListed(ctx context.Context, h *history, r rendition, s stretch, n int64) (media.Segment, error) {
	p, err := c.cache.get(ctx, s.of)
	if err != nil {
		return media.Segment{}, err
	}
	s.first, s.next = n, n+1
	all, err := c.segments(h, r, []stretch{s}, []*programme{p})
	if err != nil {
		return media.Segment{}, err
	}
	return all[0], nil
}

// unreadable returns what a viewer receives if a programme could not be read.
func (c *channel) unreadable(err error) error {
	if isGone(err) {
		return response.Absent("expired", "the programme's media are gone", response.Soon)
	}
	e := response.Errorf(http.StatusServiceUnavailable, "storage", "channel %s: %v", c.name, err)
	e.RetryAfter = 2 * time.Second
	return e
}

// trackFor returns the track that plays in a rendition, nil if there is none, and the extension of its segments.
func (p *programme) trackFor(r rendition) (*track, string) {
	list, i := p.similar(r)
	if i < 0 {
		return nil, ".vtt"
	}
	return p.tracks[list][i], p.tracks[list][i].extension
}

// mediaStart returns the media time at which an airing begins.
func (p *programme) mediaStart(a *airing) time.Duration {
	if p.moves(a.index) {
		return mediaZero + a.start.duration()
	}
	return p.lead().periods[a.index].times.Base
}

// segment returns segment j of an airing.
func (r reader) segment(ctx context.Context, p *programme, t *track, a *airing, j int) ([]byte, error) {
	x := t.periods[a.index]
	cuts := a.cuts(r.segmentDuration, x.starts, p.lead().periods[a.index].starts)
	return r.join(ctx, p, x, a, cuts[j], cuts[j+1], j+2 == len(cuts))
}

// join returns a track's own segments from one to before another, with the media times of an airing. ends says that they
// are its last.
func (r reader) join(ctx context.Context, p *programme, x *period, a *airing, from, to int, ends bool) (data []byte, _ error) {
	start, move := p.mediaStart(a), x.times.Move
	if a.onGrid {
		move = x.times.MoveOnGrid
	}
	for _, f := range x.files[from:to] {
		if !f.exists() {
			continue
		}
		more, err := r.get(ctx, f, maxSegment-int64(len(data)))
		if err != nil {
			return nil, err
		}
		if p.moves(a.index) {
			more = move(more, start-p.lead().periods[a.index].times.Base)
			if from == 0 && data == nil {
				more = x.times.WithoutDelay(more)
			}
		}
		if data == nil {
			data = x.times.WithParameterSets(more)
		} else {
			data = append(data, more...)
		}
	}
	end := start + (a.end - a.start).duration()
	switch {
	case a.joint == nil, from > 0 && !ends:
		return data, nil
	case a.onGrid:
		return x.times.TrimOnGrid(data, cmaf.Airtime{From: start, To: end, First: from == 0, Last: ends, Silence: x.silence}), nil
	}
	return x.times.Trim(data, start, end), nil
}
