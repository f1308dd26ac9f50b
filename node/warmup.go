package node

import (
	"context"
	"time"

	"weir/internal/base/loop"
	"weir/node/internal/system/warmup"
)

// keepSpareConnections has an edge that is far from its origins keep connections to them open, until ctx is done. A new one
// costs two round trips, and its congestion window takes several more to open.
func (e *edgeNode) keepSpareConnections(ctx context.Context) error {
	var next time.Time
	for now := range loop.OnBeat(ctx, time.Second) {
		if !e.transport.TooFarForLowLatency() || now.Before(next) {
			continue
		}
		next = now.Add(warmup.SpareEvery)
		if !warmup.OpenConnections(ctx, e.origins.List()) {
			next = now.Add(warmup.WarmFor)
		}
	}
	return nil
}
