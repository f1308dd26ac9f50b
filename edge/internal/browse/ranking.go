package browse

import (
	"cmp"
	"context"
	"math"

	"weir/internal/protocol/viewerapi"
)

// A ranking says how much the items of an index are watched. It never changes.
type ranking struct {
	ranked                        *index
	totals                        int       // the version of what was watched
	hours                         []float64 // by slot, for channels and works
	popularChannels, popularWorks []*item   // all of them, the most watched first
}

func (s *Server) loadWatched(context.Context, map[string]float64) (map[string]float64, error) {
	return s.opts.Watched()
}

// newRanking returns the ranking that follows an earlier one, which may be nil. With the same totals, it ranks only the
// items that are new.
func newRanking(x *index, watched map[string]float64, totals int, earlier *ranking) *ranking {
	if earlier == nil || earlier.totals != totals {
		earlier = &ranking{ranked: &index{}}
	}
	r := &ranking{ranked: x, totals: totals, hours: make([]float64, len(x.slots))}
	copy(r.hours, earlier.hours)
	gone, added := x.changesSince(earlier.ranked)
	for _, it := range added {
		r.hours[it.slot] = hoursOf(it, watched)
	}
	patch := func(sorted []*item, has func(*item) bool) []*item {
		return x.with(earlier.ranked.without(sorted, only(gone, has), earlier.compare), only(added, has), r.compare)
	}
	r.popularChannels = patch(earlier.popularChannels, isChannel)
	r.popularWorks = patch(earlier.popularWorks, isWork)
	return r
}

func hoursOf(it *item, watched map[string]float64) (hours float64) {
	switch it.kind {
	case viewerapi.Live:
		return watched[it.name]
	case viewerapi.Video:
		return watched["/vod/"+it.name]
	}
	for _, episode := range it.episodes {
		hours += hoursOf(episode, watched)
	}
	return hours
}

func (r *ranking) compare(a, b *item) int { return cmp.Compare(r.hours[b.slot], r.hours[a.slot]) }

// popularity returns 0 for a work that is not watched, and 1 for the most watched.
func (r *ranking) popularity(work *item) float64 {
	return r.hours[work.slot] / cmp.Or(r.hours[r.popularWorks[0].slot], 1)
}

// rarity returns the inverse document frequency of a trait, so a shared actor counts more than a shared "Drama".
func (x *index) rarity(t traitID) float64 {
	return math.Log1p(float64(len(x.worksByTitle)) / float64(len(x.worksWith[t])))
}

// similar scores each work by the rarity of the traits that it shares with a title. Popularity adds up to half.
func (v *view) similar(q query) (any, error) {
	title := v.find(q.Get("id"))
	if title == nil {
		return nil, errNoTitle
	}
	title = cmp.Or(title.series, title)
	scores := make([]float64, len(v.slots))
	for _, t := range title.traits {
		weight := v.rarity(t.traitID)
		for _, w := range v.worksWith[t.traitID] {
			scores[w.slot] += weight
		}
	}
	best := top[*item]{limit: viewerapi.RowLength}
	for _, w := range v.worksByRating {
		if scores[w.slot] > 0 && w != title && v.lists(w) && w.entry.Adult == title.entry.Adult {
			best.add(w, scores[w.slot]*(1+math.Sqrt(v.popularity(w))/2))
		}
	}
	return viewerapi.Titles{Total: len(best.values), Titles: v.titlesOf(best.values)}, nil
}
