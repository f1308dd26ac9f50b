package node

import (
	"context"
	"sync/atomic"

	"weir/internal/transport/fdstore"
	"weir/node/listen"
)

// restartPart is what a node has of the one before it, and leaves to the next.
type restartPart struct {
	store     *fdstore.Store // nil: nothing outlives the node
	announced atomic.Bool    // another node follows

	prepare   func(context.Context) error
	inherited *listen.Sockets                // of the node before; nil: there was none
	kept      atomic.Pointer[listen.Sockets] // for the next node; nil: none is to follow
}

// Restarting reports whether the node stops for a restart: its ports stay open, and another node follows at once.
func (n *Node) Restarting() bool { return n.restart.announced.Load() }
