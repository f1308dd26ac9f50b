package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"os"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/internal/operations/health"
	"weir/node/operations/admin"
	"weir/node/system/machine"
	"weir/origin/fleet"
)

// healthPart is what a node needs to report its limits and its machine.
type healthPart struct {
	monitor    *health.Monitor
	diskHangs  func() error                  // nil: nothing probes the disks
	fleetName  string                        // "": the node is in no fleet
	otherNodes func() map[string]web.Handler // of its fleet or pair; nil: it is alone
}

// ignoresMachine reports whether the node is to behave alike on an idle and a busy machine, as tests need it to.
func ignoresMachine() bool { return os.Getenv("WEIR_IGNORE_MACHINE") == "1" }

// openHealth makes the node's monitor, and returns the registry that its parts must use to be watched.
func (n *coreNode) openHealth(cfg any, all health.Metrics) health.Metrics {
	o := health.Options{Registry: health.NewRegistry(all), IgnoreMachine: ignoresMachine()}
	var dir string
	switch c := cfg.(type) {
	case *config.Origin:
		dir = c.Store.Dir
	case *config.Edge:
		dir = c.Cache.Disk.Dir
	case *config.Serve:
		dir, o.Prefixed = c.Origin.Store.Dir, true
	}
	n.machine = machine.NewSampler("/", cmp.Or(dir, "/"))
	n.health.monitor = health.New(o)
	health.ExportMachine(o.Registry, n.machine.Use)
	n.life.background("machine", n.machine.Run) // it stops last, since it may hang on a disk
	return o.Registry
}

// reportHealth adds the monitor's warnings and the machines to the admin listener, once all parts are made.
func (n *coreNode) reportHealth(o *admin.Options) {
	monitor, status := n.health.monitor, o.Status
	monitor.Warnings() // the first scrape finds its metrics
	n.life.background("health", monitor.Run)
	o.Status = func() admin.Status {
		s := status()
		s.Problems = monitor.Warnings(s.Problems...)
		return s
	}
	o.DiskHangs = n.health.diskHangs
	o.Ending = func() (ends, restarts bool) { return n.life.stopping.Load(), n.state.Restarting() }
	id := rand.Text()
	o.OtherNodes = n.health.otherNodes
	o.Machine = func() api.Machine {
		u := n.machine.Use()
		return api.Machine{ID: id, Name: n.machineName(), Causes: monitor.Causes(), Use: &api.MachineUse{
			Cores: u.Cores, Processor: u.Processor, Own: u.Own,
			Memory: u.Memory, MemoryLimit: u.MemoryLimit, Resident: u.Resident,
			DiskSize: u.DiskSize, DiskFree: u.DiskFree,
			Received: u.Received, Sent: u.Sent, Link: u.Link,
		}}
	}
}

// machineName returns the name by which weir fleet status or weir machines knows the node's machine. The first machine's
// edge has another one, which it had before its first invitation.
func (n *coreNode) machineName() string {
	var joinedAs string
	if n.member != nil {
		joinedAs = n.member.Service.MachineName()
	}
	return cmp.Or(n.health.fleetName, joinedAs, n.name)
}

// peerMachine returns what reports this node to others. It must not be served before Run.
func (n *coreNode) peerMachine() web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return n.reports.exchange.Serve(ctx, req)
	})
}

// EnterFleet has the node's services reach the other nodes of a fleet, in which it has that name.
func (n *coreNode) enterFleet(f *fleet.Fleet, name string) {
	n.shareHealth(f, name)
	n.shareSecrets(f)
	n.membership.placer = f
}

// shareHealth has the node exchange reports with the others of its fleet, in which it has that name.
func (n *coreNode) shareHealth(f *fleet.Fleet, name string) {
	f.Offer(fleet.Machine, n.peerMachine())
	n.health.fleetName = name
	n.health.otherNodes = func() map[string]web.Handler { return f.Others(fleet.Machine) }
}

// exportOriginLimits lets the monitor compare an origin with the config that is in force.
func exportOriginLimits(env *originEnv) {
	health.ExportOriginLimits(env.registry,
		func() float64 { return float64(env.config().Ingest.MaxChannels) },
		func() float64 { return float64(env.config().Store.KeepFree) })
}
