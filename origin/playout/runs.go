package playout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weir/internal/media"
)

// maxStarts bounds the beginnings of runs that a channel keeps.
const maxStarts = 256

// runs are the [media.Runs] of a listing of a rendition. They follow from the history, however long ago they began.
type runs struct {
	channel    *channel
	history    *history
	rendition  rendition
	list       []stretch
	programmes []*programme
}

func (x runs) RunOf(s *media.Segment, rotation time.Duration) (_ media.Run, known bool) {
	i := slices.IndexFunc(x.list, func(is stretch) bool { return int64(s.Number) < is.next })
	if i < 0 || x.rendition.Kind == kindSubtitles {
		return media.Run{}, false
	}
	own, p, run := &x.list[i], x.programmes[i], s.Run()
	var err error
	switch { // the first stretch may have begun before the listing
	case i == 0 && own.began == own.start:
		run.Date, err = x.beganWithin(s, rotation)
	case i == 0:
		run.Date, err = x.beganEarlier(s, rotation)
	}
	run.At, run.Timed, run.Shown = p.mediaStart(&own.airing)+(instant(run.Date)-own.start).duration(), true, true
	return run, err == nil
}

// beganWithin returns the date of a segment's run, which began within the first airing of the listing.
func (x runs) beganWithin(s *media.Segment, rotation time.Duration) (time.Time, error) {
	own := &x.list[0]
	var earlier []stretch
	for is := range x.history.stretches(x.channel.segmentDuration.from(own.start), int64(s.Number)) {
		earlier = append(earlier, is)
		if is.start != own.start || is.of != own.of || is.index != own.index {
			earlier = nil
		}
	}
	all, err := x.channel.segments(x.history, x.rendition, earlier, slices.Repeat(x.programmes[:1], len(earlier)))
	var began media.Began
	for j := range all {
		began.Follow(&all[j], &all[max(0, j-1)], rotation)
	}
	return began.Run(rotation).Date, err
}

// beganEarlier returns the date of a segment's run, which goes back to before the first airing of the listing: to the
// start of a programme, of the edition or of a key, whichever is latest.
func (x runs) beganEarlier(s *media.Segment, rotation time.Duration) (time.Time, error) {
	const reach = 3 // segments by which a date may be off the instant of its number
	own, p := &x.list[0], x.channel.segmentDuration
	hasKey := func(other media.Segment) bool {
		return rotation == 0 || other.KeyDate().UnixNano()/int64(rotation) == s.KeyDate().UnixNano()/int64(rotation)
	}
	first := x.history.editions[own.edition].From
	if n := p.from(own.began); n >= first {
		first = n
		if date := x.history.dateAtSeam(own.edition, n, own.began).time(); hasKey(media.Segment{Date: date}) {
			return date, nil
		}
	}
	last := first
	if rotation > 0 {
		n := p.from(instant(time.Unix(0, s.KeyDate().UnixNano()/int64(rotation)*int64(rotation))))
		first, last = max(first, n-reach), min(max(first, n+reach), int64(s.Number))
	}
	l, err := x.earlier(first, last)
	if isGone(err) { // no player can fetch it, so any date will do that stays
		return p.at(first).time(), nil
	}
	if err != nil {
		return time.Time{}, err
	}
	for other := range l.Segments.All() {
		if hasKey(other) {
			return other.Date, nil
		}
	}
	return time.Time{}, errNothing
}

// earlier lists segments of the first stretch's edition, which may be older than all that viewers can reach.
func (x runs) earlier(first, last int64) (*media.Listing, error) {
	c, own := x.channel, &x.list[0]
	e := x.history.editions[own.edition]
	key := fmt.Sprintln(x.rendition.name(), e.Plan, e.From, e.Seam, first)
	return c.versions.get(c.versions.starts, maxStarts, key, version{nil, first, last, func() (_ *media.Listing, err error) {
		ctx, cancel := context.WithTimeout(context.Background(), blockFor) // others may wait for it too
		defer cancel()
		h := &history{editions: slices.Clone(x.history.editions)}
		if !e.plan.covers(first) {
			if h.editions[own.edition].plan, err = e.plan.during(c.segmentDuration.at(first), c.segmentDuration.at(last+1)); err != nil {
				return nil, err
			}
		}
		list := slices.Collect(h.stretches(first, last))
		programmes := make([]*programme, len(list))
		for i := range list {
			if programmes[i], err = c.cache.get(ctx, list[i].of); err != nil {
				return nil, err
			}
		}
		all, err := c.segments(h, x.rendition, list, programmes)
		return &media.Listing{Segments: all}, err
	}})
}

func (runs) Former() [][]media.Run { return nil }
