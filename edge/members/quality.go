package members

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/steering"
	"weir/internal/base/loop"
)

// QualitySteering exchanges with the other edges how many viewers of which network stall, and keeps the
// verdicts.
type QualitySteering struct {
	Name     string
	Cluster  *cluster.Cluster
	Audience *audience.Counter
	Edges    func() []steering.Edge
	On       func() bool // steering.by_quality
	Log      *slog.Logger

	verdicts atomic.Pointer[steering.Verdicts]
}

// Verdicts returns the latest verdicts, and none from the moment that steering by quality is switched off.
func (q *QualitySteering) Verdicts() steering.Verdicts {
	if v := q.verdicts.Load(); v != nil && q.On() {
		return *v
	}
	return nil
}

// Run reviews the numbers until ctx is done. While it is switched off the edge sends none, and forgets
// its verdicts.
func (q *QualitySteering) Run(ctx context.Context) error {
	judge := steering.Judge{Edges: q.Edges}
	for range loop.OnBeat(ctx, steering.ReviewInterval) {
		if !q.On() {
			judge = steering.Judge{Edges: q.Edges}
			q.verdicts.Store(nil)
			continue
		}
		verdicts, note := judge.Review(time.Now(), q.Name, steering.Tallies(q.Audience.Snapshot()), q.Cluster.Notes())
		PostNote(q.Cluster, q.Name, verdicts, note)
		q.logChanges(q.Verdicts(), verdicts)
		q.verdicts.Store(&verdicts)
	}
	return nil
}

// PostNote sends the note of the named edge to the edges that need it.
func PostNote(c *cluster.Cluster, name string, verdicts steering.Verdicts, note []byte) {
	if verdicts.Concern(name) {
		c.PostToAll(note)
	} else {
		c.Post(note)
	}
}

// logChanges logs when viewers of a network begin and cease to avoid this edge. The other edges log
// their own.
func (q *QualitySteering) logChanges(old, new steering.Verdicts) {
	for network, edges := range new {
		switch was, is := old[network][q.Name].Avoid > 0, edges[q.Name].Avoid > 0; {
		case is && !was:
			q.Log.Warn("viewers of a network stall more on this edge than on others: they are moved away, check the path between the two", "network", network)
		case was && !is:
			q.Log.Info("viewers of a network are sent to this edge again", "network", network)
		}
	}
}
