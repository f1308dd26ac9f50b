package node

import (
	"context"
	"errors"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/fdstore"
	"weir/node/internal/assembly/edgenode"
	"weir/node/system/listen"
)

// restartPart is what a node has of the one before it, and leaves to the next.
type restartPart struct {
	store  *fdstore.Store // nil: nothing outlives the node
	steady chan struct{}  // closed when the node has served for steadyAfter
}

// restartWithin is how long all responses may go on at a restart.
const restartWithin = edgenode.FinishWithin + 250*time.Millisecond

// claimWithin is how long after the start a part may still claim an inherited socket, as the listeners of a domain do.
const claimWithin = time.Second

// steadyAfter is how long a node has to serve before its start counts as a success. The package's script waits as long.
const steadyAfter = 2 * time.Second

// pausedItem is the name, in the store, of the time at which the node before stopped accepting connections.
const pausedItem = "paused"

// AnnounceRestart makes the end of Run a restart: the node does not drain, and leaves its sockets in [Options.Store].
// Without a store it does nothing.
func (n *Node) AnnounceRestart() { n.core.State.SetRestarting(n.restart.store != nil) }

// Restarting reports whether the node stops for a restart: its ports stay open, and another node follows at once.
func (n *Node) Restarting() bool { return n.core.State.Restarting() }

// Restarted reports whether the node has inherited sockets from the one before it.
func (n *Node) Restarted() bool { return n.core.Sockets.Inherited() }

// inherit takes over what the node before has left in store, which may be nil. So may its sockets.
func (n *Node) inherit(store *fdstore.Store, sockets *listen.Sockets) {
	if sockets == nil {
		sockets = listen.Inherit(store, n.core.Log)
	}
	n.restart.store, n.core.Sockets = store, sockets
	n.core.Life.OnStop("inherited sockets", func(context.Context) error { n.core.Sockets.CloseUnclaimed(); return nil })
	if store != nil {
		n.restart.steady = make(chan struct{})
		n.core.Life.Background("steady start", n.becomeSteady)
	}
}

// Steady is closed when the node has served for a moment, and its sockets outlive a crash. Without a store it never is.
func (n *Node) Steady() <-chan struct{} { return n.restart.steady }

// becomeSteady shares the sockets late, so that a node which keeps crashing at once closes its ports each time.
func (n *Node) becomeSteady(ctx context.Context) error {
	select {
	case <-n.core.State.Up():
	case <-ctx.Done():
		return nil
	}
	if backoff.Sleep(ctx, steadyAfter) {
		n.core.Sockets.Share()
		close(n.restart.steady)
	}
	return nil
}

// noteStart reports how long connections have waited for the node, which serves now.
func (n *Node) noteStart() {
	for _, item := range n.restart.store.Take(pausedItem) {
		var paused time.Time
		if n.Restarted() && paused.UnmarshalText(item.State) == nil {
			took := max(time.Since(paused), 0)
			n.metrics.restartWait.Set(took.Seconds())
			n.core.Log.Info("restarted: connections have waited, and none was refused", "took", took.Round(time.Millisecond))
		}
	}
}

// closeLeftovers soon closes what the node has inherited and has no use for, unless cancel is called first.
func (n *Node) closeLeftovers() (cancel func() bool) {
	return time.AfterFunc(claimWithin, func() {
		n.core.Sockets.CloseUnclaimed()
		n.restart.store.Discard()
	}).Stop
}

// handOver leaves the node's sockets to the next one. First the other nodes take over its channels and its objects, so
// that they do not wait for it. It serves meanwhile, and stays ready.
func (n *Node) handOver() {
	if !n.core.Sockets.Forsaken() {
		n.core.Log.Info("restarting: the ports stay open", "node", n.core.Name)
	}
	n.leaveFleet()
	if n.edge != nil {
		_ = n.edge.LeaveCluster(context.Background()) // it logs a failure itself
	}
	now, err := time.Now().MarshalText()
	err = errors.Join(err, n.core.Sockets.Keep(), n.restart.store.Put(fdstore.Item{Name: pausedItem, State: now}))
	if err != nil {
		n.core.Log.Error("restarting: connections may be refused until the node is back", "error", err)
	}
}
