package playout

import (
	"slices"
	"time"

	"weir/internal/media"
)

// runs are the [media.Runs] of a listing of a rendition. They follow from the history, however long ago they began.
type runs struct {
	channel    *channel
	history    *history
	rendition  rendition
	list       []stretch
	programmes []*programme
}

func (x runs) RunOf(s *media.Segment, rotation time.Duration) (media.Run, bool) {
	n := int64(s.Number)
	i := slices.IndexFunc(x.list, func(is stretch) bool { return n < is.next })
	if i < 0 || x.rendition.Kind == kindSubtitles {
		return media.Run{}, false
	}
	own, p, run := &x.list[i], x.programmes[i], s.Run()
	if i == 0 { // its airing may have begun before the listing
		var earlier []stretch
		for is := range x.history.stretches(x.channel.segmentDuration.from(own.start), n) {
			if earlier = append(earlier, is); is.start != own.start || is.of != own.of || is.index != own.index {
				earlier = nil
			}
		}
		all, err := x.channel.segments(x.history, x.rendition, earlier, slices.Repeat([]*programme{p}, len(earlier)))
		if err != nil {
			return run, false
		}
		var began media.Began
		for j := range all {
			began.Follow(&all[j], &all[max(0, j-1)], rotation)
		}
		run = began.Run(rotation)
		run.Timeline = s.Timeline
	}
	run.At, run.Timed, run.Shown = p.mediaStart(&own.airing)+(instant(run.Date)-own.start).duration(), true, true
	return run, true
}

func (runs) Former() [][]media.Run { return nil }
