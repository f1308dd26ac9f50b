// Package node assembles an origin or an edge from its config, and runs it.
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
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/members"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/protocol/progressive"
	"weir/internal/storage/disk"
	"weir/internal/transport/fdstore"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/internal/operations/health"
	"weir/node/operations/admin"
	"weir/node/system/listen"
	"weir/node/system/machine"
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
	observe observer                      // for tests: wraps the admin listener

	diskPatience time.Duration // for tests: how long the cache waits for its disk; 0: the default
	ledgerDisk   disk.FS       // for tests: takes the ledger of purges; nil: the real one
}

// Addrs are the addresses that a node listens on, host:port each, "" where it does not.
type Addrs struct {
	Viewers, ViewersTLS, Ingest, RTMP, RTMPS, SRT, Peers, Fleet, Gossip, Admin string

	// Origin, OriginTLS and OriginPeer are the origin's Viewers, ViewersTLS and Peers in a node that also has an edge.
	Origin, OriginTLS, OriginPeer string
}

// logFields returns the addresses that there are.
func (a Addrs) logFields() (fields []any) {
	for _, l := range []struct{ name, addr string }{
		{"viewers", a.Viewers}, {"viewers_tls", a.ViewersTLS}, {"ingest", a.Ingest}, {"rtmp", a.RTMP}, {"rtmps", a.RTMPS}, {"srt", a.SRT},
		{"peers", a.Peers}, {"fleet", a.Fleet}, {"gossip", a.Gossip}, {"admin", a.Admin},
		{"origin_listen", a.Origin}, {"origin_tls", a.OriginTLS}, {"origin_peer", a.OriginPeer},
	} {
		if l.addr != "" {
			fields = append(fields, l.name, l.addr)
		}
	}
	return fields
}

// A Node is an origin, an edge, both of them, or an encoder on this machine.
type Node struct {
	core    *coreNode
	origin  *originNode         // nil: it has none
	edge    *edgeNode           // likewise
	drain   func() config.Drain // in force
	metrics *metrics

	reload      func() (Applied, error)
	applyLayers func() (Applied, error)
	reloads     reloadOutcome

	restart          restartPart
	inheritedStreams struct{ kept, ended int }
}

// A coreNode is what every node has, whatever its role. An origin, an edge or an encoder is made with it, and adds to its
// fields until [coreNode.serveAdmin] is called. After that no field is assigned.
type coreNode struct {
	// What the parts are made with.
	log       *slog.Logger
	registry  health.Metrics
	version   string
	life      *lifecycle
	machine   *machine.Sampler
	sockets   *listen.Sockets       // that outlive a restart; nil: none does
	carried   *wire.Streams         // of the viewers' listeners without TLS
	transport *membership.Transport // nil: the node is no weir serve
	state     state

	// What the parts add to.
	name         string
	addrs        Addrs
	liveAddrs    []func(*Addrs)    // add the listeners that a reload may open or close
	awaited      []<-chan struct{} // what has to be closed before the node is ready, beside the cluster's
	seat         members.Seat      // in a cluster of edges
	formerAlerts func() []string   // where the alerts of a lost state went; nil: the node is no origin
	admin        adminPart
	health       healthPart
	secrets      secretsPart
	reports      reportsPart
	settings     settingsPart
	membership   membershipPart

	member *membership.Member // made by serveAdmin; nil: the node is no weir serve

	level    *slog.LevelVar
	warnings func() problem.List
	control  controls
}

// coreOptions configure a [coreNode].
type coreOptions struct {
	Config    any            // a *config.Origin, *config.Edge or *config.Serve
	Log       *slog.Logger   // must be given
	Level     *slog.LevelVar // set by a reload; nil: the level stays
	Registry  health.Metrics // must be given
	Version   string
	StateDir  string              // of a weir serve; "": the node is none
	Warnings  func() problem.List // are added to those that /-/ready shows; must be given
	DiskHangs func() error        // nil: nothing probes the disks
	Outdated  func()              // is called when the service's machines have changed so that the node has to stop; may be nil
	Observe   observer            // for tests: wraps the admin listener
}

// A role is what an origin, an edge or an encoder gives its node once its parts are made.
type role struct {
	admin    admin.Options
	exposure func() exposure     // in force
	viewers  *viewerListeners    // whose certificates admin.tls.as_viewers takes
	drain    func() config.Drain // in force
}

// controls are how the services of a node change its config.
type controls struct {
	reload         func() (api.Reload, error) // reads the config file again
	applyLayers    func() (api.Reload, error) // follows a change of the service's machines
	refreshSecrets func() error               // puts in force the secrets that count now
}

// newCore returns a node without parts.
func newCore(o coreOptions) *coreNode {
	n := &coreNode{log: o.Log, level: o.Level, version: o.Version, life: newLifecycle(o.Log), warnings: o.Warnings}
	n.state.up = make(chan struct{})
	n.registry = n.openHealth(o.Config, o.Registry)
	n.health.diskHangs = o.DiskHangs
	n.admin.observe = o.Observe
	n.membership = membershipPart{state: o.StateDir, onChange: o.Outdated}
	return n
}

// listening returns where the node listens now.
func (n *coreNode) listening() Addrs {
	a := n.addrs
	for _, add := range n.liveAddrs {
		add(&a)
	}
	return a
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
	n.core = newCore(coreOptions{Config: o.Config, Log: o.Log, Level: o.Level, Registry: o.Registry, Version: o.Version,
		StateDir: o.state, Warnings: warnings, DiskHangs: o.DiskHangs, Outdated: o.Outdated, Observe: o.observe})
	n.inherit(o.Store, o.Sockets)
	n.metrics = newMetrics(n.core.registry, o.Version, &n.core.state)
	n.inheritStreams(newStreamCounts(n.core.registry))
	if err := n.core.openTransport(); err != nil {
		return nil, err
	}
	return n, nil
}

// Addrs returns where the node listens: the real ports, where the config says
// port 0. The listeners are open from New on and served by Run; the address of
// gossip is known once the node is Up.
func (n *Node) Addrs() Addrs { return n.core.listening() }

// Name returns the node's name.
func (n *Node) Name() string { return n.core.name }

// Up is closed once all listeners of the node are served, and its edge admits subscribers or has warned that it cannot
// get them.
func (n *Node) Up() <-chan struct{} { return n.core.state.Up() }

// Ready reports whether the node should get traffic.
func (n *Node) Ready() bool { return n.core.state.Ready() }

// status completes what /-/ready shows.
func (n *coreNode) status(s admin.Status) admin.Status {
	s.Problems = append(trialWarnings(), s.Problems...) // it explains many of the others
	s.Problems = append(s.Problems, n.warnings()...)
	s.Problems = append(s.Problems, n.settings.Warnings()...)
	if own := n.admin.certificates.Load(); own != nil && n.admin.exposure().admin.TLS.CertFile != "" {
		s.Problems = append(s.Problems, own.Warnings()...)
	}
	return n.state.status(s)
}

// Reload reads the config again and applies what can change while the node
// runs. If anything is wrong with it, nothing changes. The same holds, apart
// from it, for the config that an origin has inherited from the first machine.
func (n *Node) Reload() (Applied, error) {
	n.reloads.mu.Lock()
	defer n.reloads.mu.Unlock()
	done, err := n.reload()
	err = cmp.Or(err, n.core.reloadInherited())
	n.reloads.last.Store(&err)
	return done, err
}

// Run serves until ctx is done or a part of the node fails, then drains and
// stops. The error is nil if ctx ended it. It may be called once.
func (n *Node) Run(ctx context.Context) error {
	if err := n.core.life.start(); err != nil {
		return err
	}
	failure := n.serve(ctx)
	began := time.Now()
	bound, cancel := context.WithTimeout(context.Background(), n.stopWithin())
	defer cancel()
	if n.Restarting() && !n.core.sockets.Forsaken() {
		n.keepStreams()
	}
	n.core.state.endless.End()
	n.core.life.stop(bound)
	n.core.log.Info("stopped", "node", n.core.name, "took", time.Since(began).Round(time.Millisecond))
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
	if c := n.core.seat.Cluster(); c != nil {
		n.core.awaited = append(n.core.awaited, c.Up())
	}
	for _, event := range n.core.awaited {
		if failure == nil {
			failure = n.await(ctx, event)
		}
	}
	if failure == nil && ctx.Err() == nil {
		n.core.state.SetReady()
		n.noteStart()
		n.core.state.SetUp()
		n.core.log.Info("ready", append([]any{"node", n.core.name}, n.Addrs().logFields()...)...)
		defer n.closeLeftovers()()
		failure = n.await(ctx, nil)
	}
	if failure != nil {
		n.core.log.Error("a part of the node failed: stopping", "error", failure)
		n.core.state.SetStopping()
		n.core.state.SetRestarting(false)
		return failure
	}
	if n.Restarting() {
		n.handOver()
		return nil
	}
	n.drainFor(n.drain().Delay)
	if n.edge != nil {
		n.edge.awaitEmpty()
	}
	return nil
}

// await returns nil when event is closed or ctx is done, or before that the error of a part that has failed.
func (n *Node) await(ctx context.Context, event <-chan struct{}) error {
	select {
	case <-event:
	case <-ctx.Done():
	case failure := <-n.core.life.failure():
		return failure
	}
	return nil
}

// drainFor reports the node as not ready, and serves on while load balancers notice.
func (n *Node) drainFor(delay time.Duration) {
	n.core.state.SetStopping()
	n.core.log.Info("stopping: not ready any more", "node", n.core.name, "drain_delay", delay)
	n.leaveFleet()
	if delay == 0 {
		return
	}
	if c := n.core.seat.Cluster(); c != nil {
		c.Wane(delay)
	}
	t := time.NewTimer(delay)
	defer t.Stop()
	select {
	case <-t.C:
	case <-n.core.life.failure():
	}
}

// leaveFleet hands the node's channels over to the others of its fleet, if it is in one.
func (n *Node) leaveFleet() {
	if f := n.core.membership.placer; f != nil {
		leaveFleet(context.Background(), f)
	}
}

// Close frees a node that was never run. After Run it does nothing.
func (n *Node) Close() error {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	n.core.life.stop(ctx)
	return nil
}

// state is whether a node is ready, and why not.
type state struct {
	current atomic.Int32      // the phase, up to draining
	drained atomic.Bool       // by an operator
	endless progressive.Group // which would keep the node from stopping

	up         chan struct{} // closed when the node has started
	restarting atomic.Bool   // another node follows at once
	// caughtUp reports whether an origin has what the other one of its pair has; nil: the node need not catch up.
	caughtUp atomic.Pointer[func() bool]
	// lacksSubscribers reports whether an edge has to refuse all subscribers; nil: the node has none.
	lacksSubscribers func() bool
}

type phase int32

const (
	starting phase = iota
	ready
	draining // after a signal to stop
	drained  // by an operator, who may undo it
	behind   // an origin that has not caught up with its peer yet
	unaware  // an edge that has no copy of the subscribers yet
)

func (p phase) String() string {
	return [...]string{"starting", "ready", "draining", "draining", "starting", "starting"}[p]
}

func (s *state) phase() phase {
	switch p, caughtUp := phase(s.current.Load()), s.caughtUp.Load(); {
	case p == draining:
		return p
	case p == ready && s.drained.Load():
		return drained
	case s.lacksSubscribers != nil && s.lacksSubscribers():
		return unaware
	case p == starting:
		return p
	case caughtUp != nil && !(*caughtUp)():
		return behind
	}
	return ready
}

// SetReady notes that all parts serve.
func (s *state) SetReady() { s.current.Store(int32(ready)) }

// SetStopping notes that the node has begun to stop.
func (s *state) SetStopping() { s.current.Store(int32(draining)) }

// Ready reports whether the node should get traffic.
func (s *state) Ready() bool { return s.phase() == ready }

// Up is closed when the node has started.
func (s *state) Up() <-chan struct{} { return s.up }

// SetUp closes the channel of Up.
func (s *state) SetUp() { close(s.up) }

// Restarting reports whether the node stops for a restart.
func (s *state) Restarting() bool { return s.restarting.Load() }

// SetRestarting notes whether another node follows at once.
func (s *state) SetRestarting(yes bool) { s.restarting.Store(yes) }

// Stopping reports whether the node has received a signal to stop.
func (s *state) Stopping() bool { return s.phase() == draining }

// Draining reports whether the node has received a signal to stop, or was drained by an operator.
func (s *state) Draining() bool { p := s.phase(); return p == draining || p == drained }

// SetDrained notes that an operator drained the node, or undid that.
func (s *state) SetDrained(yes bool) { s.drained.Store(yes) }

// status adds to s whether the node is ready, and why not.
func (s *state) status(out admin.Status) admin.Status {
	p := s.phase()
	out.State = p.String()
	if p != ready {
		out.Reasons = append(out.Reasons, map[phase]string{starting: "starting: not all listeners serve yet",
			behind:   "starting: catching up with the other origin (peer.origins)",
			unaware:  "starting: the edge has no copy of the subscribers yet",
			draining: "draining: told to stop", drained: "draining: by an operator, until weir cluster undrain"}[p])
	}
	return out
}

// maxName is how long an edge's name may be.
const maxName = 64

// edgeName returns the configured name, or else the machine's name with the port of addr, so that two
// edges on one machine differ.
func edgeName(cfg *config.Edge, addr string) string {
	if cfg.Name != "" {
		return cfg.Name
	}
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "edge"
	}
	_, port, _ := net.SplitHostPort(addr)
	return defaultName(host, port)
}

// defaultName returns a name for an edge on a host. The owners of keys are computed from the names of
// edges, so it must not change from version to version. A host name that is too long is cut off, with
// a hash of all of it behind: replicas often differ only at the end.
func defaultName(host, port string) string {
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '-' {
			return r
		}
		return '-'
	}, host)
	if room := maxName - len("-") - len(port); len(name) > room {
		sum := sha256.Sum256([]byte(host))
		end := "-" + hex.EncodeToString(sum[:4])
		name = name[:room-len(end)] + end
	}
	return name + "-" + port
}
