package live

import (
	"maps"
	"slices"
	"time"

	"weir/internal/media"
)

// Timing returns the segment as [Segment.Past] does, with its start in nanoseconds.
func (s *Segment) Timing() *media.Segment {
	x := s.Past()
	if s.Timed {
		x.Timescale, x.Start = uint32(time.Second), int64(s.Start)
	}
	return &x
}

// runs are the [media.Runs] of a version.
type runs struct {
	*Version
	group *Group
}

func (r runs) RunOf(s *media.Segment, rotation time.Duration) (media.Run, bool) {
	if run, ok := r.Before.runOf(s, rotation); ok {
		return run, true
	}
	return r.Began.Run(rotation), s.Number == r.Began.Number
}

func (r runs) Former() (all [][]media.Run) {
	playlists := *r.group.all.Load()
	for _, name := range slices.Sorted(maps.Keys(playlists)) {
		s := playlists[name].Latest()
		if !s.Gone || len(s.Window) == 0 || s.LastInit() == nil || s.Began.Number != s.Window[0].Number {
			continue
		}
		list := []media.Run{s.Began.Clear}
		for i, seg := range s.Window[1:] {
			if x := seg.Timing(); x.StartsRun(s.Window[i].Timing(), 0) {
				list = append(list, x.Run())
			}
		}
		all = append(all, list)
	}
	return all
}
