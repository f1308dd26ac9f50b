package edge

import (
	"slices"
	"sync/atomic"

	"weir/edge/reach"
)

const (
	plannedLoad  = 70 // percent; an edge below it has room at the highest quality
	recentStarts = 8  // about so many decide whether viewers can be redirected
)

// An overflow tells whether other edges can take this one's new viewers, so that it need not lower their quality.
type overflow struct {
	table func() *reach.Table // returns nil while the edge is alone
	bound atomic.Int32        // rises with each viewer who could not have left, such as behind a proxy, and falls with the others
}

// note records whether a starting viewer could reach other edges. Concurrent calls may count as one.
func (o *overflow) note(reaches bool) {
	step := int32(1)
	if reaches {
		step = -1
	}
	o.bound.Store(min(max(o.bound.Load()+step, 0), recentStarts))
}

// hasRoom reports whether most new viewers can be redirected, and another edge has room for them.
func (o *overflow) hasRoom() bool {
	t := o.table()
	return t != nil && o.bound.Load() < recentStarts/2 && slices.ContainsFunc(t.Others, func(e reach.Target) bool {
		return !e.Closed && !e.Silent && e.Used < plannedLoad
	})
}
