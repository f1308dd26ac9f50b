// Package node starts, reloads, restarts and stops a node: an origin, an edge, both of them, or an encoder. The packages in
// internal/assembly make each of those from its config.
//
// It promises that a node starts as a whole or not at all, that it says where
// it listens and why it is not ready, that a reload applies the keys that can
// change while it runs, names those that need a restart and changes nothing
// when the new config is wrong, and that a node that receives a signal to stop does so in order:
// it reports itself as not ready, waits for its viewers, leaves the cluster, stops accepting, lets
// requests in flight end, and closes the admin listener last, so that its end
// can still be observed.
package node

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/internal/transport/fdstore"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/edgenode"
	"weir/node/internal/assembly/fleetnode"
	"weir/node/internal/assembly/originnode"
	"weir/node/internal/operations/health"
	"weir/node/system/listen"
)

// Options configures a node. Config must be given; it may come from a file or
// be made in code from config.DefaultOrigin or config.DefaultEdge.
type Options[C config.Origin | config.Edge | config.Serve] struct {
	Config *C

	// Reread returns the config anew for a reload. nil: a reload changes nothing.
	Reread func() (*C, error)

	Log      *slog.Logger   // nil: discard
	Level    *slog.LevelVar // set by a reload; nil: the level stays
	Registry health.Metrics // nil: an own one
	Version  string         // for metrics; "": unknown

	// Warnings are added to those that /-/ready shows; nil: none.
	Warnings func() problem.List

	// DiskHangs returns an error while a disk hangs that the node needs, so that the API gives up on it. It may be nil.
	DiskHangs func() error

	// Outdated is called when a weir serve has to stop because the service's machines have changed: it has left, or its
	// parts have to be made anew. It may be nil.
	Outdated func()

	// BackdateSchedules gives new scheduled channels a past, so that the demo can show catch-up.
	BackdateSchedules bool
	// Generated gives an edge a made-up history, and has its reports say so; nil: it has only the real one.
	Generated *Generated

	// Store has what the node before has left, and takes what this one leaves to the next; nil: nothing outlives the node.
	Store *fdstore.Store
	// Sockets are those of Store, for a caller that has to close them while the node hangs; nil: the node takes them itself.
	Sockets *listen.Sockets

	state string // the directory of a weir serve

	toPeer  func(web.Handler) web.Handler // for tests: wraps the client of the other origin of a pair
	observe core.Observer                 // for tests: wraps the admin listener

	diskPatience time.Duration // for tests: how long the cache waits for its disk; 0: the default
	ledgerDisk   disk.FS       // for tests: takes the ledger of purges; nil: the real one
}

// Addrs are the addresses that a node listens on.
type Addrs = core.Addrs

// A Generated is a made-up past, which the demo gives to its edges.
type Generated = edgenode.Generated

// A Node is an origin, an edge, both of them, or an encoder on this machine.
type Node struct {
	core    *core.Node
	origin  *originnode.Part    // nil: it has none
	edge    *edgenode.Part      // likewise
	drain   func() config.Drain // in force
	metrics *metrics

	reload      func() (Applied, error)
	applyLayers func() (Applied, error)
	reloads     reloadOutcome

	restart          restartPart
	inheritedStreams struct{ kept, ended int }
}

// newNode fills in the defaults of o and returns a node without parts.
func newNode[C config.Origin | config.Edge | config.Serve](o *Options[C]) (*Node, error) {
	if o.Config == nil {
		return nil, errors.New("node: Options.Config must be given")
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Registry == nil {
		o.Registry = prometheus.NewRegistry()
	}
	n := new(Node)
	warnings := func() (all problem.List) {
		if o.Warnings != nil {
			all = o.Warnings()
		}
		return slices.Concat(all, n.reloads.warnings())
	}
	n.core = core.New(core.Options{Config: o.Config, Log: o.Log, Level: o.Level, Registry: o.Registry, Version: o.Version,
		StateDir: o.state, Warnings: warnings, DiskHangs: o.DiskHangs, Outdated: o.Outdated, Observe: o.observe})
	n.inherit(o.Store, o.Sockets)
	n.metrics = newMetrics(n.core.Registry, o.Version, &n.core.State)
	n.inheritStreams(newStreamCounts(n.core.Registry))
	if err := n.core.OpenTransport(); err != nil {
		return nil, err
	}
	return n, nil
}

// Addrs returns where the node listens: the real ports, where the config says
// port 0. The listeners are open from New on and served by Run; the address of
// gossip is known once the node is Up.
func (n *Node) Addrs() Addrs { return n.core.CurrentAddrs() }

// Name returns the node's name.
func (n *Node) Name() string { return n.core.Name }

// Up is closed once all listeners of the node are served, and its edge admits subscribers or has warned that it cannot
// get them.
func (n *Node) Up() <-chan struct{} { return n.core.State.Up() }

// Ready reports whether the node should get traffic.
func (n *Node) Ready() bool { return n.core.State.Ready() }

// Reload reads the config again and applies what can change while the node
// runs. If anything is wrong with it, nothing changes. The same holds, apart
// from it, for the config that an origin has inherited from the first machine.
func (n *Node) Reload() (Applied, error) {
	n.reloads.mu.Lock()
	defer n.reloads.mu.Unlock()
	done, err := n.reload()
	err = cmp.Or(err, n.core.ReloadInherited())
	n.reloads.last.Store(&err)
	return done, err
}

// Run serves until ctx is done or a part of the node fails, then drains and
// stops. The error is nil if ctx ended it. It may be called once.
func (n *Node) Run(ctx context.Context) error {
	if err := n.core.Life.Start(); err != nil {
		return err
	}
	failure := n.serve(ctx)
	began := time.Now()
	bound, cancel := context.WithTimeout(context.Background(), n.stopWithin())
	defer cancel()
	if n.Restarting() && !n.core.Sockets.Forsaken() {
		n.keepStreams()
	}
	n.core.State.Endless.End()
	n.core.Life.Stop(bound)
	n.core.Log.Info("stopped", "node", n.core.Name, "took", time.Since(began).Round(time.Millisecond))
	return failure
}

// stopWithin returns how long requests in flight may delay the stop. It is short if new connections wait for the next node.
func (n *Node) stopWithin() time.Duration {
	if n.Restarting() {
		return restartWithin
	}
	return n.drain().Timeout
}

// serve returns when the node is to stop: nil because ctx is done, else because a part failed.
func (n *Node) serve(ctx context.Context) (failure error) {
	if c := n.core.Seat.Cluster(); c != nil {
		n.core.ReadyAfter = append(n.core.ReadyAfter, c.Up())
	}
	for _, event := range n.core.ReadyAfter {
		if failure == nil {
			failure = n.await(ctx, event)
		}
	}
	if failure == nil && ctx.Err() == nil {
		n.core.State.SetReady()
		n.noteStart()
		n.core.State.SetUp()
		n.core.Log.Info("ready", append([]any{"node", n.core.Name}, n.Addrs().LogFields()...)...)
		defer n.closeLeftovers()()
		failure = n.await(ctx, nil)
	}
	if failure != nil {
		n.core.Log.Error("a part of the node failed: stopping", "error", failure)
		n.core.State.SetStopping()
		n.core.State.SetRestarting(false)
		return failure
	}
	if n.Restarting() {
		n.handOver()
		return nil
	}
	n.drainFor(n.drain().Delay)
	if n.edge != nil {
		n.edge.AwaitEmpty()
	}
	return nil
}

// await returns nil when event is closed or ctx is done, or before that the error of a part that has failed.
func (n *Node) await(ctx context.Context, event <-chan struct{}) error {
	select {
	case <-event:
	case <-ctx.Done():
	case failure := <-n.core.Life.Failure():
		return failure
	}
	return nil
}

// drainFor reports the node as not ready, and serves on while load balancers notice.
func (n *Node) drainFor(delay time.Duration) {
	n.core.State.SetStopping()
	n.core.Log.Info("stopping: not ready any more", "node", n.core.Name, "drain_delay", delay)
	n.leaveFleet()
	if delay == 0 {
		return
	}
	if c := n.core.Seat.Cluster(); c != nil {
		c.Wane(delay)
	}
	t := time.NewTimer(delay)
	defer t.Stop()
	select {
	case <-t.C:
	case <-n.core.Life.Failure():
	}
}

// leaveFleet hands the node's channels over to the others of its fleet, if it is in one.
func (n *Node) leaveFleet() {
	if f := n.core.Membership.Fleet; f != nil {
		fleetnode.Leave(context.Background(), f)
	}
}

// Close frees a node that was never run. After Run it does nothing.
func (n *Node) Close() error {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	n.core.Life.Stop(ctx)
	return nil
}

// LoginLink returns a URL that opens the operator's page logged in, once, and when it expires.
func (n *Node) LoginLink() (link string, expires time.Time, err error) {
	code, err := n.LoginCode()
	return code.URL, code.Expires, err
}

// LoginCode returns a new code, always with a URL.
func (n *Node) LoginCode() (api.LoginCode, error) { return n.core.LoginCode() }
