package sharing

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

// maxRanked is how many subscribers a ranking keeps at least, and half of what it keeps at most. It is far above the length
// of a list, since limits of streams, suspensions and removals change the order.
const maxRanked = 10_000

// A Ranking remembers the subscribers with the most evidence. It is only a guide to which rows a list has to read. The zero
// value is empty, and it is safe for concurrent use.
type Ranking struct {
	mu      sync.Mutex // guards the rest
	weights map[subscriber.ID]weight
	placed  int64 // the end of the latest playback that has a network, in Unix milliseconds
	located int64 // likewise with a country
}

// Note takes in all the recent activity of a subscriber.
func (r *Ranking) Note(owner subscriber.ID, a profile.Activity) { r.note(owner, a) }

func (r *Ranking) note(owner subscriber.ID, a profile.Activity) Evidence {
	e := Examine(a)
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range a {
		if a[i].Place.IsKnown() {
			r.placed = max(r.placed, a[i].Until)
		}
		if a[i].Place.Country != "" {
			r.located = max(r.located, a[i].Until)
		}
	}
	if e.weight == (weight{}) {
		delete(r.weights, owner)
		return e
	}
	if r.weights == nil {
		r.weights = map[subscriber.ID]weight{}
	}
	r.weights[owner] = e.weight
	if len(r.weights) >= 2*maxRanked {
		r.trim()
	}
	return e
}

// trim keeps the heaviest. The caller holds r.mu.
func (r *Ranking) trim() {
	sum := func(id subscriber.ID) float64 { return r.weights[id].playing + r.weights[id].refused }
	all := slices.SortedFunc(maps.Keys(r.weights), func(a, b subscriber.ID) int { return cmp.Compare(sum(b), sum(a)) })
	for _, id := range all[maxRanked:] {
		delete(r.weights, id)
	}
}

// Clear forgets all.
func (r *Ranking) Clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.weights, r.placed, r.located = nil, 0, 0
}

func (r *Ranking) all() map[subscriber.ID]weight {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.weights)
}

// lacksCountries reports whether no playback has had a country in the last day on which there were any.
func (r *Ranking) lacksCountries() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.placed-r.located > day.Milliseconds()
}
