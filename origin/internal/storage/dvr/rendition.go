package dvr

import (
	"math"
	"slices"
	"time"

	"weir/internal/media"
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
	Revision    uint64        // changes when another segment takes the number of one in memory
	First       uint64        // number of the first segment in memory; those before are in the index
	Edge        time.Time     // when the last segment ends
	Target      int           // target duration, in seconds
	Independent bool          // every segment can be decoded without those before it
	Over        bool          // nothing more will come, or what comes is another stream
	Unseen      time.Duration // see [media.Live]
}

// Media are the segments in memory. They never change: a new version of a rendition has other
// Media, which do not equal these.
type Media interface {
	Len() int
	At(i int) media.Segment // by number
}

// A tail is the part of a playlist that comes from memory, and where the index ends before it.
type tail struct {
	list     []media.Segment
	first    uint64        // numbers from it on are not taken from the index
	claimed  int64         // nor is what has this date or a later one
	revision uint64        // see [Live]
	unseen   time.Duration // likewise
}

// noTail is that of a playlist over an index alone.
var noTail = tail{first: math.MaxUint64, claimed: math.MaxInt64}

// tail returns the segments between two dates, in Unix nanoseconds.
func (l *Live) tail(from, to int64) tail {
	t := tail{first: l.First, claimed: math.MaxInt64, revision: l.Revision, unseen: l.Unseen}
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
			t.list = append(slices.Grow(t.list, l.Media.Len()-i), s)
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
func (r *Rendition) Between(from, to time.Time) (list []media.Segment, target int) {
	list = r.merged(nanos(from), nanos(to))
	if list == nil {
		list = r.listed(nanos(from), nanos(to))
	}
	return list, Target(r.Target, list) // the target duration may have been another then
}

// listed returns the segments between two dates that are not superseded.
func (r *Rendition) listed(from, to int64) []media.Segment {
	t := r.tail(from, to)
	r.Index.mu.RLock()
	defer r.Index.mu.RUnlock()
	return r.Index.copyOf(r.Index.pages.extent(from, to, &t), t.list)
}

// claimed returns the earliest date in memory.
func (l *Live) claimed() int64 { return l.tail(0, math.MinInt64).claimed }

// Trim returns list without the gaps at both ends: a programme begins and ends with media.
func Trim(list []media.Segment) []media.Segment { return trimmed(list, true, true) }

// Describe returns the presentation of a span, in which a channel had the tracks of whole. until is the last whole
// second at which a span may end for all tracks to respond, and first returns the date of the segment that a date is in.
//
// A span that is not over, as IPTV apps name the running programme, gets the tracks of the span that ends at until. Those
// are finished, so that all players start at the start: in a playlist that grows, those built on FFmpeg start at the
// live edge. Kodi requests the rest when it reaches the end.
//
// An open span says where to start: hls.js prefers that to what the tracks say, so that all start at one place.
func Describe(whole *media.Presentation, s playlist.Span, until time.Time, first func(track string, at time.Time) time.Time) (*media.Presentation, media.Caching, error) {
	life := response.CacheFor(10*time.Second, ", stale-while-revalidate=60", ", stale-if-error=600")
	if !s.Open() && !s.End.After(until) {
		return whole, media.Caching{Life: life}, nil
	}
	p := &media.Presentation{Variants: whole.Variants, Alternatives: whole.Alternatives, Independent: whole.Independent}
	switch {
	case s.Open() && len(p.Variants) == 0:
		p.Start = media.StartIn(s, s.Start)
	case s.Open():
		p.Start = media.StartIn(s, first(p.Variants[0].Track, s.Start))
	case !until.After(s.Start):
		return nil, media.Caching{}, notYet()
	default:
		p.Span, life = playlist.Span{Start: s.Start, End: until}, response.CacheFor(response.Soon, "", response.WhileAway)
	}
	return p, media.Caching{Life: life}, nil
}

func notYet() error {
	return response.Absent("not_yet", "nothing of that time is published yet", response.Soon)
}

// NotOver refuses the listing of a closed span to which segments may still be added.
func NotOver() error {
	return response.Absent("not_over", "the span is not over yet: @START alone follows it", response.Soon)
}

// CachedFor returns the caching of a listing over the past that is fresh for so long.
func CachedFor(d time.Duration) media.Caching {
	return media.Caching{Life: response.CacheFor(d, response.WhileRevalidating, response.WhileAway)}
}

// List returns a rendition's listing of a span, from the cache if it has it. That of an open span grows with the channel
// until it is as long as the DVR is deep; a closed span has one once it is over.
func (c *Cache) List(s playlist.Span, r *Rendition) (*media.Listing, media.Caching, error) {
	td := time.Duration(r.Target) * time.Second
	oldest, _, indexed := r.Index.Span()
	oldest = time.Unix(0, min(nanos(oldest), r.claimed()))
	late := r.Window // by how much what belongs to a time may come after it
	if r.Over {
		late = 0
	}
	l, ended := list{index: r.Index, from: nanos(s.Start), to: nanos(s.End), cut: true, trim: !s.Open()}, true
	if most := s.Start.Add(r.Depth); s.Open() && r.Edge.After(most) {
		l.to = nanos(most)
	} else if s.Open() {
		l.to, l.cut, ended = math.MaxInt64, false, r.Over
	}
	listing := func() *media.Listing {
		return &media.Listing{Track: r.Name, Span: s, Target: td, Independent: r.Independent, Ended: ended, Publishing: r.Epoch}
	}
	switch merged := r.merged(l.from, l.to); {
	case !s.Open() && s.End.After(r.Edge) && time.Now().Before(s.End.Add(late)):
		return nil, media.Caching{}, NotOver()
	case merged != nil:
		x := listing()
		merged = trimmed(merged, l.trim, l.trim)
		x.Segments, x.Target = &List{Slice: merged, Cache: c, Channel: r.Epoch, Changed: true}, time.Duration(Target(r.Target, merged))*time.Second
		return x, CachedFor(td / 2), nil
	case s.Start.After(r.Edge):
		return nil, media.Caching{}, notYet()
	case indexed && s.Start.Before(oldest.Add(-td)) && s.Open():
		return nil, media.Caching{}, response.Absent("expired", "the channel's DVR begins at "+oldest.UTC().Format(playlist.SpanTime)+" (channels.*.dvr)", td)
	}
	is := version{changes: r.Index.changeCount(), revision: r.Revision, epoch: r.Epoch, oldest: r.oldest()}
	if s.Open() {
		is.memory = r.Media // a closed one does not depend on what was published since
	}
	x := c.get(cacheKey{r.Index.id, s}, is, func() (*media.Listing, list) {
		l.tail = r.tail(l.from, l.to)
		return listing(), l
	})
	switch {
	case x == nil:
		return nil, media.Caching{}, response.Absent("expired", "nothing of that time is kept", td)
	case ended:
		return x, CachedFor(max(td, min(time.Hour, time.Until(s.Start.Add(r.Depth))))), nil
	}
	return x, CachedFor(td / 2), nil
}

// oldest is the number of the first segment that is kept, in memory or on disk.
func (r *Rendition) oldest() uint64 {
	if n, ok := r.Index.First(); ok {
		return n
	}
	return r.First
}
