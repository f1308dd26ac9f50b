package edgenode

import (
	"context"
	"sync/atomic"
	"time"

	"weir/edge"
)

// serveApps has the edge follow the origins' lineup, and serve the Xtream Codes API while the config says so.
func (e *Part) serveApps(o *edge.Options) {
	var last atomic.Pointer[time.Location] // loading a zone reads a file
	o.Xtream = func() *time.Location {
		x := &e.live.Get().Xtream
		if !x.Serve {
			return nil
		}
		if zone := last.Load(); zone == nil || zone.String() != x.Zone() {
			zone, _ = time.LoadLocation(x.Zone()) // checked
			last.Store(zone)
		}
		return last.Load()
	}
	e.Life.Background("lineup", func(ctx context.Context) error { return e.edge.RunLineup(ctx) })
}
