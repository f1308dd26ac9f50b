package core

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

// Health is what a node needs to report its limits and its machine.
type Health struct {
	monitor    *health.Monitor
	diskHangs  func() error                  // nil: nothing probes the disks
	fleetName  string                        // "": the node is in no fleet
	OtherNodes func() map[string]web.Handler // of its fleet or pair; nil: it is alone
}

// IgnoresMachine reports whether the node is to behave alike on an idle and a busy machine, as tests need it to.
func IgnoresMachine() bool { return os.Getenv("WEIR_IGNORE_MACHINE") == "1" }

// openHealth makes the node's monitor, and returns the registry that its parts must use to be watched.
func (n *Node) openHealth(cfg any, all health.Metrics) health.Metrics {
	o := health.Options{Registry: health.NewRegistry(all), IgnoreMachine: IgnoresMachine()}
	var dir string
	switch c := cfg.(type) {
	case *config.Origin:
		dir = c.Store.Dir
	case *config.Edge:
		dir = c.Cache.Disk.Dir
	case *config.Serve:
		dir, o.Prefixed = c.Origin.Store.Dir, true
	}
	n.Machine = machine.NewSampler("/", cmp.Or(dir, "/"))
	n.Health.monitor = health.New(o)
	health.ExportMachine(o.Registry, n.Machine.Use)
	n.Life.Background("machine", n.Machine.Run) // it stops last, since it may hang on a disk
	return o.Registry
}

// reportHealth adds the monitor's warnings and the machines to the admin listener, once all parts are made.
func (n *Node) reportHealth(o *admin.Options) {
	monitor, status := n.Health.monitor, o.Status
	monitor.Warnings() // the first scrape finds its metrics
	n.Life.Background("health", monitor.Run)
	o.Status = func() admin.Status {
		s := status()
		s.Problems = monitor.Warnings(s.Problems...)
		return s
	}
	o.DiskHangs = n.Health.diskHangs
	o.Ending = func() (ends, restarts bool) { return n.Life.Stopping.Load(), n.State.Restarting() }
	id := rand.Text()
	o.OtherNodes = n.Health.OtherNodes
	o.Machine = func() api.Machine {
		u := n.Machine.Use()
		return api.Machine{ID: id, Name: n.MachineName(), Causes: monitor.Causes(), Use: &api.MachineUse{
			Cores: u.Cores, Processor: u.Processor, Own: u.Own,
			Memory: u.Memory, MemoryLimit: u.MemoryLimit, Resident: u.Resident,
			DiskSize: u.DiskSize, DiskFree: u.DiskFree,
			Received: u.Received, Sent: u.Sent, Link: u.Link,
		}}
	}
}

// MachineName returns the name by which weir fleet status or weir machines knows the node's machine. The first machine's
// edge has another one, which it had before its first invitation.
func (n *Node) MachineName() string {
	var joinedAs string
	if n.Member != nil {
		joinedAs = n.Member.Service.MachineName()
	}
	return cmp.Or(n.Health.fleetName, joinedAs, n.Name)
}

// PeerMachine returns what reports this node to others. It must not be served before Run.
func (n *Node) PeerMachine() web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return n.Reports.exchange.Serve(ctx, req)
	})
}

// EnterFleet has the node's services reach the other nodes of a fleet, in which it has that name.
func (n *Node) EnterFleet(f *fleet.Fleet, name string) {
	n.shareHealth(f, name)
	n.shareSecrets(f)
	n.Membership.Fleet = f
}

// shareHealth has the node exchange reports with the others of its fleet, in which it has that name.
func (n *Node) shareHealth(f *fleet.Fleet, name string) {
	f.Offer(fleet.Machine, n.PeerMachine())
	n.Health.fleetName = name
	n.Health.OtherNodes = func() map[string]web.Handler { return f.Others(fleet.Machine) }
}
