package members

import (
	"sync"
	"time"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
)

// vanishWithin is how long gossip may take to notice that many edges are gone at once. One that fails for longer is still
// there, and needs an operator.
const vanishWithin = 3 * time.Minute

// excuses tells the edges that an autoscaler takes away from those that have a fault.
type excuses struct {
	expendable func(edge string) bool // nil: no edge is

	mu      sync.Mutex           // guards failing
	failing map[string]time.Time // since when each expendable edge is seen to fail
}

// covers reports whether the service does without a member.
func (e *excuses) covers(m *api.Member) bool {
	return !m.Self && e.expendable != nil && e.expendable(m.Name)
}

// grant marks the members whose state is no problem.
func (e *excuses) grant(all []api.Member) {
	e.mu.Lock()
	defer e.mu.Unlock()
	failing := map[string]time.Time{}
	for i := range all {
		m := &all[i]
		switch cluster.State(m.State) {
		case cluster.Lost, cluster.Draining:
			m.Excused = e.covers(m)
		case cluster.Failing:
			since, known := e.failing[m.Name]
			if !known {
				since = time.Now()
			}
			failing[m.Name] = since
			m.Excused = e.covers(m) && time.Since(since) < vanishWithin
		}
	}
	e.failing = failing
}
