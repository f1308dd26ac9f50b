package hlsinput

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sort"
	"time"

	"weir/internal/format/dash"
	"weir/playlist"
)

const (
	liveWindow = 64          // how many segments of a live MPD are listed
	lateness   = time.Second // that a packager is allowed, if only the clock says that a segment exists
)

// A place is where a segment of an MPD is in the whole presentation.
type place struct {
	start, end time.Duration
	shift      int64 // ticks from its own timestamps to those of the presentation
	cut        int64 // the timestamp at which the next period takes over; 0: none does
}

func (p place) middle() time.Duration { return p.start + (p.end-p.start)/2 }

func (l *listing) placeOf(number uint64) place {
	if l.places == nil {
		return place{}
	}
	return l.places[number-l.First()]
}

// listingOf returns the follower's representation as one playlist through all periods. Its sequence numbers continue those
// of former, which may be nil.
func (f *follower) listingOf(x *index, former *listing) (*listing, error) {
	m := x.mpd
	f.like = cmp.Or(f.like, m.offered[f.locate(x)])
	if f.like == nil {
		return nil, errors.New("the MPD no longer has it")
	}
	now, room := m.now(), maxListed
	if m.Dynamic() {
		room = liveWindow
	}
	l := &listing{base: x.base, places: []place{}, Media: &playlist.Media{TargetDuration: 2}}
	l.EndList = !m.Dynamic() || m.Update == 0 && m.Length > 0 && now > m.Length+maxReload
	size := 0 // of the URLs
	// From the end, since the newest segments count.
	for i := len(m.Periods) - 1; i >= 0 && room > 0 && size < maxPlaylist; i-- {
		r := nearest(readable(&m.Periods[i], f.like.Kind), f.like)
		if r == nil {
			continue
		}
		segments := m.segments(i, r, now, room)
		l.addPeriod(m.Periods[i].Start, r, segments)
		room -= len(segments)
		for _, g := range segments {
			size += len(g.URL)
		}
	}
	slices.Reverse(l.Segments)
	slices.Reverse(l.places)
	if former != nil && f.like.Media == "" && len(m.Periods) == 1 {
		l.alignWith(former)
	}
	l.numberAfter(former)
	return l, nil
}

// nearest returns the representation of a period that continues one of another; nil: there is none.
func nearest(all []*dash.Representation, to *dash.Representation) *dash.Representation {
	if len(all) == 0 {
		return nil
	}
	distance := func(r *dash.Representation) []int64 {
		return []int64{differs(r.Language, to.Language), differs(string(roleIn(r)), string(roleIn(to))), differs(codecOf(r), codecOf(to)),
			abs(int64(r.Height - to.Height)), differs(r.ID, to.ID), abs(r.Bandwidth - to.Bandwidth)}
	}
	return slices.MinFunc(all, func(a, b *dash.Representation) int { return slices.Compare(distance(a), distance(b)) })
}

// segments returns the last ones of a period that can be requested now, at most n.
func (m *manifest) segments(period int, r *dash.Representation, now time.Duration, n int) []dash.Segment {
	start := m.Periods[period].Start
	length := m.End(period) - start
	switch {
	case !m.Dynamic() && m.End(period) == dash.Endless && r.GoesByClock():
		return nil // nothing says how many there are
	case !m.Dynamic():
		return r.Complete(length, dash.Endless, n)
	case r.GoesByClock():
		return slices.DeleteFunc(r.Complete(length, now-start-lateness, n), func(g dash.Segment) bool {
			return m.Depth > 0 && start+g.Start+2*g.Duration < now-m.Depth
		})
	case m.announces:
		return r.Complete(length, now-start, n)
	}
	return r.Complete(length, dash.Endless, n)
}

// now returns the time of the presentation that is live.
func (m *manifest) now() time.Duration {
	return max(min(time.Now().Add(m.skew).Sub(cmp.Or(m.Start, time.Unix(0, 0))), dash.Endless), -dash.Endless)
}

// listsAhead reports whether a representation's timeline goes on beyond now. One that has hardly begun by now rather has a
// wrong availabilityStartTime.
func (m *manifest) listsAhead(like *dash.Representation) bool {
	now, past, ahead := m.now(), 0, false
	for i := range m.Periods {
		if r := nearest(readable(&m.Periods[i], like.Kind), like); r != nil {
			start := m.Periods[i].Start
			past += len(r.Complete(m.End(i)-start, now-start, liveSegments))
			last := r.Complete(m.End(i)-start, dash.Endless, 1)
			ahead = ahead || len(last) > 0 && start+last[0].Start+last[0].Duration > now+lateness
		}
	}
	return ahead && past >= liveSegments
}

// addPeriod adds the segments of an earlier period to a listing that is in reverse order.
func (l *listing) addPeriod(start time.Duration, r *dash.Representation, segments []dash.Segment) {
	var init *playlist.Map
	if g := r.InitSegment(); g.URL != "" {
		init = &playlist.Map{URI: g.URL, ByteRange: rangeOf(g)}
	}
	later, shift := len(l.places)-1, longTicks(start-r.Offset())
	for _, g := range slices.Backward(segments) {
		at := place{start: start + g.Start, end: start + g.Start + g.Duration, shift: shift}
		if later >= 0 {
			next := l.places[later].start
			if at.start+time.Millisecond >= next { // both periods list the segment in which one ends
				continue
			}
			if at.end > next+time.Millisecond {
				at.end, at.cut = next, longTicks(next)
			}
		}
		l.places = append(l.places, at)
		l.Segments = append(l.Segments, playlist.Segment{URI: g.URL, ByteRange: rangeOf(g), Duration: at.end - at.start, Map: init})
	}
}

// longTicks is ticks for a time that may count from 1970.
func longTicks(d time.Duration) int64 { return int64(d/time.Second)*second + ticks(d%time.Second) }

func rangeOf(g dash.Segment) *playlist.ByteRange {
	var first, last uint64
	if _, err := fmt.Sscanf(g.Range, "%d-%d", &first, &last); err != nil || last < first || last >= 1<<62 {
		return nil
	}
	return &playlist.ByteRange{Offset: int64(first), Length: int64(last - first + 1)}
}

// alignWith gives the segments of a SegmentList the times that they had in a former listing. FFmpeg's startNumber does not
// follow its window.
func (l *listing) alignWith(former *listing) {
	if len(l.Segments) == 0 || len(former.places) == 0 { // the source may have been HLS
		return
	}
	first := l.Segments[0]
	i := slices.IndexFunc(former.Segments, func(g playlist.Segment) bool {
		return g.URI == first.URI && reflect.DeepEqual(g.ByteRange, first.ByteRange)
	})
	if i < 0 {
		return
	}
	by := former.places[i].start - l.places[0].start
	for k := range l.places {
		l.places[k].start += by
		l.places[k].end += by
	}
}

// numberAfter gives each segment the number that it had in a former listing. It goes by their times, since a timeline need
// not have numbers, and each period has its own.
func (l *listing) numberAfter(former *listing) {
	switch {
	case former == nil:
		return
	case len(former.places) == 0:
		l.MediaSequence = former.Next()
		return
	case len(l.places) == 0: // the next one needs the times
		l.MediaSequence, l.Segments, l.places = former.MediaSequence, former.Segments, former.places
		return
	}
	end := former.places[len(former.places)-1].end
	known := sort.Search(len(l.places), func(i int) bool { return l.places[i].middle() >= end })
	if known == 0 || l.places[known-1].middle() < former.places[0].start {
		l.MediaSequence = former.Next()
		if first := l.places[0]; (first.start - end).Abs() > (first.end-first.start)/2 { // some are missed, or the packager has restarted
			l.MediaSequence++
		}
		return
	}
	middle := l.places[known-1].middle()
	number := former.First() + uint64(sort.Search(len(former.places), func(i int) bool { return former.places[i].end > middle }))
	early := known - 1 - int(min(number, uint64(known-1))) // they would have numbers below 0
	l.MediaSequence, l.Segments, l.places = number-uint64(known-1-early), l.Segments[early:], l.places[early:]
}
