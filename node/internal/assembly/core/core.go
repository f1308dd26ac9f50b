// Package core is what every node has, whatever its role: its readiness, the admin listener, and the services by which
// nodes share settings, secrets, reports and membership.
//
// A role adds to a [Node] while its parts are made. [Node.ServeAdmin] then makes those services of what was added.
package core

import (
	"log/slog"

	"weir/edge/members"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/spool"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/operations/health"
	"weir/node/operations/admin"
	"weir/node/system/listen"
	"weir/node/system/machine"
	"weir/node/system/resources"
)

// Addrs are the addresses that a node listens on, host:port each, "" where it does not.
type Addrs struct {
	Viewers, ViewersTLS, Ingest, RTMP, RTMPS, SRT, Peers, Fleet, Gossip, Admin string

	// Origin, OriginTLS and OriginPeer are the origin's Viewers, ViewersTLS and Peers in a node that also has an edge.
	Origin, OriginTLS, OriginPeer string
}

// LogFields returns the addresses that there are.
func (a Addrs) LogFields() (fields []any) {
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

// A Node is what every node has, whatever its role. An origin, an edge or an encoder is made with it, and adds to its
// fields until [Node.ServeAdmin] is called.
type Node struct {
	// What the parts are made with.
	Log       *slog.Logger
	Registry  health.Metrics
	Version   string
	Life      *lifecycle.Lifecycle
	Machine   *machine.Sampler
	Sockets   *listen.Sockets       // that outlive a restart; nil: none does
	TSStreams *wire.Streams         // of the viewers' listeners without TLS
	Transport *membership.Transport // nil: the node is no weir serve
	State     State

	// What the parts add to.
	Name         string
	Addrs        Addrs
	DynamicAddrs []func(*Addrs)    // add the listeners that a reload may open or close
	ReadyAfter   []<-chan struct{} // what has to be closed before the node is ready, beside the cluster's
	Seat         members.Seat      // in a cluster of edges
	FormerAlerts func() []string   // where the alerts of a lost state went; nil: the node is no origin
	Admin        Admin
	Health       Health
	Secrets      Secrets
	Reports      Reports
	Settings     Settings
	Membership   Membership

	Member *membership.Member // made by ServeAdmin; nil: the node is no weir serve

	level    *slog.LevelVar
	warnings func() problem.List
	control  Controls
}

// Options configure a [Node].
type Options struct {
	Config    any            // a *config.Origin, *config.Edge or *config.Serve
	Log       *slog.Logger   // must be given
	Level     *slog.LevelVar // set by a reload; nil: the level stays
	Registry  health.Metrics // must be given
	Version   string
	StateDir  string              // of a weir serve; "": the node is none
	Warnings  func() problem.List // are added to those that /-/ready shows; must be given
	DiskHangs func() error        // nil: nothing probes the disks
	Outdated  func()              // is called when the service's machines have changed so that the node has to stop; may be nil
	Observe   Observer            // for tests: wraps the admin listener
}

// A Role is what an origin, an edge or an encoder gives its node once its parts are made.
type Role struct {
	Admin    admin.Options
	Exposure func() Exposure     // in force
	Viewers  *listeners.Viewers  // whose certificates admin.tls.as_viewers takes
	Drain    func() config.Drain // in force
}

// Controls are how the services of a node change its config.
type Controls struct {
	Reload         func() (api.Reload, error) // reads the config file again
	ApplyLayers    func() (api.Reload, error) // follows a change of the service's machines
	RefreshSecrets func() error               // puts in force the secrets that count now
}

// New returns a node without parts.
func New(o Options) *Node {
	n := &Node{Log: o.Log, level: o.Level, Version: o.Version, Life: lifecycle.New(o.Log), warnings: o.Warnings}
	n.State.up = make(chan struct{})
	n.Registry = n.openHealth(o.Config, o.Registry)
	n.Health.diskHangs = o.DiskHangs
	n.Admin.observe = o.Observe
	n.Membership = Membership{StateDir: o.StateDir, onChange: o.Outdated}
	return n
}

// CurrentAddrs returns where the node listens now.
func (n *Node) CurrentAddrs() Addrs {
	a := n.Addrs
	for _, add := range n.DynamicAddrs {
		add(&a)
	}
	return a
}

// Status completes what /-/ready shows.
func (n *Node) Status(s admin.Status) admin.Status {
	s.Problems = append(trialWarnings(), s.Problems...) // it explains many of the others
	s.Problems = append(s.Problems, n.warnings()...)
	s.Problems = append(s.Problems, n.Settings.Warnings()...)
	if own := n.Admin.certificates.Load(); own != nil && n.Admin.exposure().admin.TLS.CertFile != "" {
		s.Problems = append(s.Problems, own.Warnings()...)
	}
	return n.State.status(s)
}

// LimitHeap keeps Go's heap below what the bodies of slab leave of the memory limit, while the node runs.
func (n *Node) LimitHeap(slab *spool.Slab) {
	if run := resources.HeapLimiter(slab, n.Log); run != nil {
		n.Life.Background("memory", run)
	}
}

// SetLogLevel puts the level of a reload in force.
func (n *Node) SetLogLevel(l config.Log) {
	var level slog.Level
	if n.level != nil && level.UnmarshalText([]byte(l.Level)) == nil {
		n.level.Set(level)
	}
}
