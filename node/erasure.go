package node

import (
	"context"

	"weir/node/admin"
)

// erasingNames has the origin take removed subscribers out of the list of changes of its part, and returns that part.
func (b *originNode) erasingNames(p admin.Part) admin.Part {
	b.life.background("names in the origin's changes", func(ctx context.Context) error {
		return admin.EraseNames(ctx, p.Changes, b.subscribers.Owners.IsRemoved)
	})
	return p
}

// eraseNames has an edge with subscribers do the same in its own list.
func (e *edgeNode) eraseNames() {
	e.life.background("names in the edge's changes", func(ctx context.Context) error {
		return admin.EraseNames(ctx, e.changes, e.subscribers.IsRemoved)
	})
}
