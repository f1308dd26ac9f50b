package browse

import (
	"slices"

	"weir/internal/protocol/viewerapi"
)

func (v *view) details(q query) (any, error) {
	x := v.find(q.Get("id"))
	if x == nil {
		return v.hiddenEvent(q.Get("id"))
	}
	d := &viewerapi.Details{Title: v.titleOf(x), Cast: x.entry.Cast, Directors: x.entry.Directors}
	d.Description = x.entry.Description
	switch {
	case x.kind == viewerapi.Live:
		d.LockedUntil = v.lockedUntil(x)
		if all := v.filter(v.channels); len(all) > 1 {
			i := slices.Index(all, x)
			d.Preceding = v.titleAt(all, (i+len(all)-1)%len(all))
			d.Following = v.titleAt(all, (i+1)%len(all))
		}
	case x.kind == viewerapi.Series:
		all := v.filter(x.episodes)
		d.Seasons = seasonsOf(all)
		d.Following = v.titleAt(all, 0)
	case x.series != nil:
		all := v.filter(x.series.episodes)
		i := slices.Index(all, x)
		d.Preceding = v.titleAt(all, i-1)
		d.Following = v.titleAt(all, i+1)
	}
	return d, nil
}

// lockedUntil returns the end of the last period of a channel that has begun and that the viewers are too young for, or 0.
func (v *view) lockedUntil(channel *item) (end int64) {
	for _, p := range channel.entry.Stricter {
		if p.Start <= v.now && v.locks(p.Age) {
			end = max(end, p.End)
		}
	}
	return end
}

// titleAt returns nil for a place outside the list.
func (v *view) titleAt(all []*item, i int) *viewerapi.Title {
	if i < 0 || i >= len(all) {
		return nil
	}
	return new(v.titleOf(all[i]))
}

func seasonsOf(episodes []*item) (all []viewerapi.Season) {
	for _, x := range episodes {
		if len(all) == 0 || all[len(all)-1].Number != x.entry.Season {
			all = append(all, viewerapi.Season{Number: x.entry.Season})
		}
		all[len(all)-1].Episodes++
	}
	return all
}
