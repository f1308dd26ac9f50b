package placement

import (
	"slices"
	"sync/atomic"

	"weir/edge/reach"
)

// recentStarts is about how many starts decide whether viewers can be redirected.
const recentStarts = 8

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

// isBound reports whether most new viewers cannot be redirected.
func (o *overflow) isBound() bool { return o.bound.Load() >= recentStarts/2 }

// hasRoom reports whether most new viewers can be redirected, and the load of another edge is below a percentage. An
// autoscaled one counts for a lasting edge only as a last resort.
func (o *overflow) hasRoom(below int, lastResort bool) bool {
	t := o.table()
	return t != nil && !o.isBound() && slices.ContainsFunc(t.Others, func(e reach.Target) bool {
		return !e.Closed && !e.Silent && e.Used < below && (lastResort || !e.Autoscaled || t.Self.Autoscaled)
	})
}
