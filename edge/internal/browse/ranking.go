package browse

import (
	"cmp"
	"context"
	"math"

	"weir/internal/protocol/viewerapi"
)

// A ranking says how much the items of an index are watched. It never changes.
type ranking struct {
	popularity                    []float64 // by place, from 0 to 1 for the most watched channel and the most watched work
	popularChannels, popularWorks []*item   // all of them, the most watched first
}

func (s *Server) loadWatched(context.Context, map[string]float64) (map[string]float64, error) {
	return s.opts.Watched()
}

func newRanking(x *index, watched map[string]float64) *ranking {
	r := &ranking{popularity: make([]float64, len(x.items))}
	for _, it := range x.items {
		switch it.kind {
		case viewerapi.Live:
			r.popularity[it.position] = watched[it.name]
		case viewerapi.Video:
			work := cmp.Or(it.series, it)
			r.popularity[work.position] += watched["/vod/"+it.name]
		}
	}
	r.popularChannels = r.rank(x.channels)
	r.popularWorks = r.rank(x.worksByTitle)
	return r
}

// rank sorts items by their hours, and turns those into shares of the highest.
func (r *ranking) rank(all []*item) []*item {
	all = sorted(all, func(a, b *item) int { return cmp.Compare(r.popularity[b.position], r.popularity[a.position]) })
	if len(all) == 0 || r.popularity[all[0].position] == 0 {
		return all
	}
	highest := r.popularity[all[0].position]
	for _, x := range all {
		r.popularity[x.position] /= highest
	}
	return all
}

// similar scores each work by the traits that it shares with a title. A trait weighs by its inverse document frequency, so
// a shared actor counts more than a shared "Drama". Popularity adds up to half.
func (v *view) similar(q query) (any, error) {
	title := v.find(q.Get("id"))
	if title == nil {
		return nil, errNoTitle
	}
	title = cmp.Or(title.series, title)
	scores := make([]float64, len(v.items))
	for _, t := range title.traits {
		weight := math.Log1p(float64(len(v.worksByTitle)) / float64(len(t.works)))
		for _, w := range t.works {
			scores[w.position] += weight
		}
	}
	best := top[*item]{limit: viewerapi.RowLength}
	for _, w := range v.worksByRating {
		if scores[w.position] > 0 && w != title && v.lists(w) && w.entry.Adult == title.entry.Adult {
			best.add(w, scores[w.position]*(1+math.Sqrt(v.popularity[w.position])/2))
		}
	}
	return viewerapi.Titles{Total: len(best.values), Titles: v.titlesOf(best.values)}, nil
}
