package node

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/fdstore"
	"weir/node/system/listen"
	"weir/node/titles/channels"
)

// restartPart is what a node has of the one before it, and leaves to the next.
type restartPart struct {
	store  *fdstore.Store // nil: nothing outlives the node
	steady chan struct{}  // closed when the node has served for steadyAfter
}

// finishWithin is how long viewers' responses may go on at a restart. New connections wait meanwhile.
const finishWithin = time.Second

// restartWithin is how long all responses may go on at a restart.
const restartWithin = finishWithin + 250*time.Millisecond

// servableWithin is how long a node that starts may delay connections for what it needs to admit viewers.
const servableWithin = 5 * time.Second

// claimWithin is how long after the start a part may still claim an inherited socket, as the listeners of a domain do.
const claimWithin = time.Second

// steadyAfter is how long a node has to serve before its start counts as a success. The package's script waits as long.
const steadyAfter = 2 * time.Second

// pausedItem is the name, in the store, of the time at which the node before stopped accepting connections.
const pausedItem = "paused"

// AnnounceRestart makes the end of Run a restart: the node does not drain, and leaves its sockets in [Options.Store].
// Without a store it does nothing.
func (n *Node) AnnounceRestart() { n.core.state.SetRestarting(n.restart.store != nil) }

// Restarting reports whether the node stops for a restart: its ports stay open, and another node follows at once.
func (n *Node) Restarting() bool { return n.core.state.Restarting() }

// Restarted reports whether the node has inherited sockets from the one before it.
func (n *Node) Restarted() bool { return n.core.sockets.Inherited() }

// inherit takes over what the node before has left in store, which may be nil. So may its sockets.
func (n *Node) inherit(store *fdstore.Store, sockets *listen.Sockets) {
	if sockets == nil {
		sockets = listen.Inherit(store, n.core.log)
	}
	n.restart.store, n.core.sockets = store, sockets
	n.core.life.onStop("inherited sockets", func(context.Context) error { n.core.sockets.CloseUnclaimed(); return nil })
	if store != nil {
		n.restart.steady = make(chan struct{})
		n.core.life.background("steady start", n.becomeSteady)
	}
}

// Steady is closed when the node has served for a moment, and its sockets outlive a crash. Without a store it never is.
func (n *Node) Steady() <-chan struct{} { return n.restart.steady }

// becomeSteady shares the sockets late, so that a node which keeps crashing at once closes its ports each time.
func (n *Node) becomeSteady(ctx context.Context) error {
	select {
	case <-n.core.state.Up():
	case <-ctx.Done():
		return nil
	}
	if backoff.Sleep(ctx, steadyAfter) {
		n.core.sockets.Share()
		close(n.restart.steady)
	}
	return nil
}

// carryFFmpeg spares the channels of l the wait for FFmpeg's answers after a restart.
func carryFFmpeg(n *coreNode, l *channels.Lineup) {
	l.FormerFFmpeg = n.sockets.Carry("FFmpeg", l.FFmpegMemo)
}

// noteStart reports how long connections have waited for the node, which serves now.
func (n *Node) noteStart() {
	for _, item := range n.restart.store.Take(pausedItem) {
		var paused time.Time
		if n.Restarted() && paused.UnmarshalText(item.State) == nil {
			took := max(time.Since(paused), 0)
			n.metrics.restartWait.Set(took.Seconds())
			n.core.log.Info("restarted: connections have waited, and none was refused", "took", took.Round(time.Millisecond))
		}
	}
}

// closeLeftovers soon closes what the node has inherited and has no use for, unless cancel is called first.
func (n *Node) closeLeftovers() (cancel func() bool) {
	return time.AfterFunc(claimWithin, func() {
		n.core.sockets.CloseUnclaimed()
		n.restart.store.Discard()
	}).Stop
}

// handOver leaves the node's sockets to the next one. First the other nodes take over its channels and its objects, so
// that they do not wait for it. It serves meanwhile, and stays ready.
func (n *Node) handOver() {
	if !n.core.sockets.Forsaken() {
		n.core.log.Info("restarting: the ports stay open", "node", n.core.name)
	}
	n.leaveFleet()
	if n.edge != nil {
		_ = n.edge.leaveCluster(context.Background()) // it logs a failure itself
	}
	now, err := time.Now().MarshalText()
	err = errors.Join(err, n.core.sockets.Keep(), n.restart.store.Put(fdstore.Item{Name: pausedItem, State: now}))
	if err != nil {
		n.core.log.Error("restarting: connections may be refused until the node is back", "error", err)
	}
}

// pauseTunnels has the connections of joined machines wait for the next node, since this one's services are about to close.
func (b *originNode) pauseTunnels(context.Context) error {
	if b.state.Restarting() && b.transport != nil {
		b.transport.StopAccepting()
	}
	return nil
}

// afterStart is a listener that accepts no connection before a restarted node is up. Its health checks would get 503.
type afterStart struct {
	*listen.Listener
	up      <-chan struct{}
	stopped chan struct{}
}

func (l afterStart) Serve() error {
	select {
	case <-l.up:
	case <-l.stopped:
	case <-time.After(servableWithin): // a start that hangs can be observed
	}
	return l.Listener.Serve()
}

func (l afterStart) Shutdown(ctx context.Context) error {
	close(l.stopped)
	return l.Listener.Shutdown(ctx)
}

// awaitServable returns when the edge can admit the viewers who wait in its sockets. Some players give up at a 403 or a
// 503.
func (e *edgeNode) awaitServable() {
	ctx, cancel := context.WithDeadline(context.Background(), e.life.servableBy())
	defer cancel()
	if e.subscribers != nil {
		select {
		case <-e.subscribers.Started():
		case <-ctx.Done():
		}
		if e.subscribers.Missing() {
			e.log.Warn("starting: the edge has no subscribers yet, and refuses them until it has")
		}
	}
	for e.sockets.Inherited() && len(e.verifier.Missing()) > 0 {
		if !backoff.Sleep(ctx, 5*time.Millisecond) {
			e.log.Warn("restarted: key sets are still missing, and viewers who need them are refused")
			return
		}
	}
}

// finishViewers ends all listeners for viewers at once, at a restart. One after the other, a later one would accept requests
// that it has no time to finish.
func (e *edgeNode) finishViewers(ctx context.Context) error {
	if !e.state.Restarting() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, finishWithin)
	defer cancel()
	var all sync.WaitGroup
	var wasCut atomic.Bool
	for _, v := range e.allViewers() {
		for _, shutdown := range v.shutdowns() {
			all.Go(func() {
				if shutdown(ctx) != nil {
					wasCut.Store(true)
				}
			})
		}
	}
	all.Wait()
	if wasCut.Load() {
		e.log.Info("restarting: the viewers' last connections were closed, and their players repeat what they had asked for")
	}
	return nil
}

// shutdowns returns what ends each of the listeners. The node's stop calls each once more.
func (v *viewerListeners) shutdowns() (all []func(context.Context) error) {
	for _, l := range []*listen.Listener{v.plainSocket, v.tlsSocket} {
		if l != nil {
			all = append(all, l.Shutdown)
		}
	}
	if v.http3 != nil {
		all = append(all, v.http3.server.Shutdown)
	}
	return all
}
