package dvr

import (
	"math"
	"time"

	"weir/internal/web"
	"weir/origin/internal/response"
	"weir/playlist"
)

// A Rendition is what playlists over the past of a rendition depend on, at one moment.
type Rendition struct {
	Name   string
	Epoch  string        // of the newest publishing: playlists name it in their header
	Window time.Duration // of its live playlist
	Depth  time.Duration // how far back its viewers can go
	Index  *Index        // of the segments that only the disk has
	Live
}

// Live is the part of a rendition that is in memory, at one moment.
type Live struct {
	Media       Media
	Revision    uint64    // changes when another segment takes the number of one in memory
	First       uint64    // number of the first segment in memory; those before are in the index
	Edge        time.Time // when the last segment ends
	Target      int       // target duration, in seconds
	Independent bool      // every segment can be decoded without those before it
	Over        bool      // nothing more will come, or what comes is another stream
}

// Media are the segments in memory. They never change: a new version of a rendition has other
// Media, which do not equal these.
type Media interface {
	Len() int
	At(i int) Segment // by number
}

// A tail is the part of a playlist that comes from memory, and where the index ends before it.
type tail struct {
	list     []Segment
	first    uint64 // numbers from it on are not taken from the index
	claimed  int64  // nor is what has this date or a later one
	revision uint64 // see [Live]
}

// noTail is that of a playlist over an index alone.
var noTail = tail{first: math.MaxUint64, claimed: math.MaxInt64}

// tail returns the segments between two dates, in Unix nanoseconds.
func (l *Live) tail(from, to int64) tail {
	t := tail{first: l.First, claimed: math.MaxInt64, revision: l.Revision}
	for i := range l.Media.Len() {
		s := l.Media.At(i)
		if s.Number < t.first {
			continue
		}
		at := s.Date.UnixNano()
		t.claimed = min(t.claimed, at)
		for n := len(t.list); n > 0 && supersedes(at, t.list[n-1].Date.UnixNano(), t.list[n-1].Duration); n-- {
			t.list = t.list[:n-1]
		}
		if at < to && at+int64(s.Duration) > from {
			t.list = append(t.list, s)
		}
	}
	return t
}

// nanos is t in Unix nanoseconds, which reach from 1677 to 2262, or the nearest that there are.
func nanos(t time.Time) int64 {
	switch s := t.Unix(); {
	case s <= math.MinInt64/int64(time.Second):
		return math.MinInt64
	case s >= math.MaxInt64/int64(time.Second):
		return math.MaxInt64
	}
	return t.UnixNano()
}

// Between returns the segments between two dates, from memory and from the index. target is the
// target duration, in seconds, of a playlist that lists them. It takes no lock that a publisher
// holds for long.
func (r *Rendition) Between(from, to time.Time) (list []Segment, target int) {
	if list, target = r.merged(nanos(from), nanos(to)), r.Target; list == nil {
		list = r.listed(nanos(from), nanos(to))
	}
	for i := range list { // the target duration may have been another then
		target = max(target, rounded(list[i].Duration))
	}
	return list, target
}

// listed returns the segments between two dates that are not superseded.
func (r *Rendition) listed(from, to int64) []Segment {
	t := r.tail(from, to)
	r.Index.mu.RLock()
	defer r.Index.mu.RUnlock()
	return append(r.Index.copyOf(r.Index.extent(from, to, &t)), t.list...)
}

// claimed returns the earliest date in memory.
func (l *Live) claimed() int64 { return l.tail(0, math.MinInt64).claimed }

// Trim returns list without the gaps at both ends: a programme begins and ends with media.
func Trim(list []Segment) []Segment { return trimmed(list, true, true) }

// StartOf returns where players begin in the playlist of an open span, which looks live to them.
// first is the date of the playlist's first segment, as whole segments are listed. EXT-X-START is
// there from the first version on, since a server may not add it later (HLSbis 6.2.1): a span that
// has just begun has it too, though "the TIME-OFFSET SHOULD NOT be within three Target Durations
// of the end" (4.4.2.2).
func StartOf(s playlist.Span, first time.Time) *playlist.Start {
	off := max(0, s.Start.Sub(first)).Truncate(time.Millisecond)
	return &playlist.Start{Offset: off, Precise: off > 0}
}

// Respond responds with a rendition's playlist over a span, from the cache if it has it. An open span
// is an EVENT playlist, which grows with the channel until it is as long as the DVR is deep; a
// closed one is a VOD playlist, once it is over.
func (c *Cache) Respond(req *web.Request, s playlist.Span, r Rendition) *web.Response {
	td := time.Duration(r.Target) * time.Second
	oldest, _, indexed := r.Index.Span()
	oldest = time.Unix(0, min(nanos(oldest), r.claimed()))
	late := r.Window // by how much what belongs to a time may come after it
	if r.Over {
		late = 0
	}
	x := &spanned{Rendition: r, span: s, until: s.End, ended: true, gzip: web.AcceptsGzip(&req.Header)}
	if s.Open() {
		x.until, x.ended = time.Time{}, r.Over
		if most := s.Start.Add(r.Depth); r.Edge.After(most) {
			x.until, x.ended = most, true
		}
	}
	merged := r.merged(nanos(s.Start), x.to())
	switch {
	case !s.Open() && s.End.After(r.Edge) && time.Now().Before(s.End.Add(late)):
		return response.NotFound("not_over", "the span is not over yet: @START alone follows it", response.Soon)
	case merged != nil:
		if !s.Open() {
			merged = Trim(merged)
		}
		l := List{Channel: r.Epoch, Rendition: r.Name, Span: s, Segments: merged, Epoch: r.Epoch, Target: r.Target, Independent: r.Independent, Ended: x.ended, Changed: true}
		return c.Render(req, &l).Response(req, response.CacheFor(td/2, response.WhileRevalidating, response.WhileAway))
	case s.Start.After(r.Edge):
		return response.NotFound("not_yet", "nothing of that time is published yet", response.Soon)
	case indexed && s.Start.Before(oldest.Add(-td)) && s.Open():
		return response.NotFound("expired", "the channel's DVR begins at "+oldest.UTC().Format(playlist.SpanTime)+" (channels.*.dvr)", td)
	}
	if d, err := playlist.ParseDirectives(req.Query); err == nil && !x.ended { // else there is an EXT-X-ENDLIST
		x.delta = d.Skip != ""
	}
	is := version{changes: r.Index.changeCount(), revision: r.Revision, epoch: r.Epoch, oldest: r.oldest()}
	if s.Open() {
		is.media = r.Media // a closed one does not depend on what was published since
	}
	p := c.get(cacheKey{of: r.Index.id, span: s, gzip: x.gzip, delta: x.delta}, is, x)
	if p == nil {
		return response.NotFound("expired", "nothing of that time is kept", td)
	}
	life := td / 2
	if x.ended {
		life = max(td, min(time.Hour, time.Until(s.Start.Add(r.Depth))))
	}
	return p.Response(req, response.CacheFor(life, response.WhileRevalidating, response.WhileAway))
}

// A spanned is a rendition's playlist over a span.
type spanned struct {
	Rendition
	span  playlist.Span
	until time.Time // zero: it goes on
	ended bool
	gzip  bool
	delta bool // a delta update is asked for
}

// to returns where the playlist ends, in Unix nanoseconds.
func (x *spanned) to() int64 {
	if x.until.IsZero() {
		return math.MaxInt64
	}
	return nanos(x.until)
}

func (x *spanned) render(c *Cache) *Playlist {
	l := list{prefix: "../../" + x.Name + "/", gzip: x.gzip, index: x.Index, target: x.Target,
		from: nanos(x.span.Start), to: x.to(), cut: !x.until.IsZero(), trim: !x.span.Open(), delta: x.delta}
	l.tail = x.tail(l.from, l.to)
	p := c.render(&l, func(first *Segment) *playlist.Media {
		m := &playlist.Media{Type: playlist.VOD, EndList: x.ended, IndependentSegments: x.Independent}
		if x.span.Open() {
			m.Type, m.Start = playlist.Event, StartOf(x.span, first.Date)
		}
		return m
	}, response.PublishingField, x.Epoch)
	if p != nil {
		x.Index.served(p.lasts)
	}
	return p
}

// oldest is the number of the first segment that is kept, in memory or on disk.
func (r *Rendition) oldest() uint64 {
	if n, ok := r.Index.First(); ok {
		return n
	}
	return r.First
}
