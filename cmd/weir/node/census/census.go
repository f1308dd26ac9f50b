// Package census counts the viewers of all edges of a cluster: now, in the last hour, and by day.
//
// It promises that a viewer, an hour and a byte are counted at most once, whichever edges stop or lose each other;
// that every edge has a copy of the day totals; that requests between edges grow with the cluster and not with its
// square; and that no request waits for the disk.
package census

import (
	"context"
	"log/slog"

	"weir/edge/audience"
	"weir/edge/cluster"
)

// Options configures a [Census].
type Options struct {
	Edge  string // its name
	Own   Audience
	Peers func() []cluster.Peer // the other edges
	Log   *slog.Logger
}

// An Audience counts the viewers of one edge.
type Audience interface {
	Snapshot() *audience.Snapshot // the latest count
	Count() *audience.Snapshot    // a new one
}

// A Census is one edge's part in counting the viewers of all.
type Census struct {
	o      Options
	survey survey
}

// New returns a Census that has counted nobody.
func New(o Options) *Census { return &Census{o: o} }

// answer answers another edge.
func (c *Census) answer(_ context.Context, _ *question) (*answer, error) {
	return &answer{snapshot: c.o.Own.Snapshot()}, nil
}
