package edgenode

import (
	"context"

	"weir/edge/keys"
	"weir/node/config"
	"weir/node/operations/admin"
)

// eraseNames has an edge do the same in its own list, and in its blocks and revocations.
func (e *Part) eraseNames(*config.Edge) error {
	o := keys.ErasureOptions{Cluster: e.Seat.Cluster}
	if e.subscribers != nil {
		o.IsRemoved = e.subscribers.IsRemoved
		e.Life.Background("names in the edge's changes", func(ctx context.Context) error { return admin.EraseNames(ctx, e.changes, o.IsRemoved) })
	}
	e.Life.Background("names in the revocations", func(ctx context.Context) error { return e.revocations.EraseNames(ctx, o) })
	return nil
}
