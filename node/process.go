package node

import (
	"weir/internal/transport/spool"
	"weir/node/system/resources"
)

// limitHeap keeps Go's heap below what the bodies of slab leave of the memory limit, while the node runs.
func (n *coreNode) limitHeap(slab *spool.Slab) {
	if run := resources.HeapLimiter(slab, n.log); run != nil {
		n.life.background("memory", run)
	}
}
