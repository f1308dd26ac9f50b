package node

import (
	"context"

	"weir/edge/keys"
	"weir/node/config"
	"weir/node/operations/admin"
)

// erasingNames has the origin take removed subscribers out of the list of changes of its part, and returns that part.
func (b *originNode) erasingNames(p admin.Part) admin.Part {
	b.life.background("names in the origin's changes", func(ctx context.Context) error {
		return admin.EraseNames(ctx, p.Changes, b.subscribers.Owners.IsRemoved)
	})
	return p
}

// eraseNames has an edge do the same in its own list, and in its blocks and revocations.
func (e *edgeNode) eraseNames(*config.Edge) error {
	o := keys.ErasureOptions{Cluster: e.seat.Cluster}
	if e.subscribers != nil {
		o.IsRemoved = e.subscribers.IsRemoved
		e.life.background("names in the edge's changes", func(ctx context.Context) error { return admin.EraseNames(ctx, e.changes, o.IsRemoved) })
	}
	e.life.background("names in the revocations", func(ctx context.Context) error { return e.revocations.EraseNames(ctx, o) })
	return nil
}
