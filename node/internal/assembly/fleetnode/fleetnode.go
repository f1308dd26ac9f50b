// Package fleetnode makes an origin or an encoder a node of a fleet: it opens the database, joins and leaves, and encodes
// videos for the others.
package fleetnode

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/storage/records/postgres"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/listeners"
	"weir/node/system/listen"
	"weir/node/titles/channels"
	"weir/origin/fleet"
	"weir/origin/link"
)

// Join makes an origin or a weir encode a node of the fleet that shares db, and has l keep to its channels. The node
// serves the others from the step that serve adds to its life.
func Join(n *core.Node, all *config.Origin, db *postgres.Store, l *channels.Lineup, changed func([]string)) (serve func() error, err error) {
	cfg := &all.Fleet
	ln, err := listeners.OpenPort(n.Life, listen.Options{Key: "fleet.listen", Address: cfg.Listen, Sockets: n.Sockets, Log: n.Log}, listeners.TunnelOf(n.Transport, membership.Nodes))
	if err != nil {
		return nil, err
	}
	n.Addrs.Fleet = ln.Addr()
	mesh, err := link.NewMesh(string(db.Secret()), n.Transport.Router(membership.Nodes), n.Log)
	if err != nil {
		return nil, err
	}
	n.Life.OnStop("fleet links", func(context.Context) error { mesh.Close(); return nil })
	secret := addSecret(n, db, mesh)
	host, _ := os.Hostname()
	_, port, _ := net.SplitHostPort(ln.Addr())
	own := advertised(ln.Addr(), all.DatabaseURL())
	options := fleet.Options{Name: cmp.Or(cfg.Name, core.DefaultName(cmp.Or(host, n.Name), port)), Address: own, Machine: host + " (" + own + ")",
		Records: db, Leases: db, Lease: cfg.Lease, Added: l.AddedWants(), Changed: changed, Dial: mesh.Client, Log: n.Log, Registerer: n.Registry,
		Requires: l.Requires,
		Self: func() fleet.Node {
			self := l.Offer(n.Version)
			self.Address = l.Config().Fleet.Advertise
			return self
		},
		ID: func() string { // the secret changes with it, when an operator adopts another database
			if err := secret.apply(); err != nil {
				n.Log.Error("the fleet's secret cannot be used", "error", err)
			}
			return db.ID()
		}}
	options.ReturnAfter = cfg.ReturnAfter
	options.Database = db.URL
	if l.Origin != nil {
		options.Origin = l.Movable()
		options.OnAir = l.OnAir
	}
	l.Claims = channels.FleetClaims(db, options.Name, n.Log)
	l.Fleet = fleet.New(options)
	n.EnterFleet(l.Fleet, options.Name)
	return func() error {
		handler := l.Fleet.Handler()
		n.Life.Serve("fleet listener", ln)
		n.Life.Background("fleet", l.Fleet.Run)
		return ln.Replace(func(bool) (listen.Server, error) { return mesh.NewServer(handler, n.Registry) })
	}, nil
}

// leaveTimeout is how long the database may delay a stop.
const leaveTimeout = 1500 * time.Millisecond

// lastSegmentsFor is how long an origin serves on once the next origins list its last segments, so that edges fetch them.
const lastSegmentsFor = 5 * time.Second

// Leave hands the channels of a node that stops over to others.
func Leave(ctx context.Context, f *fleet.Fleet) {
	f.PrepareToLeave(ctx)
	had := f.Published()
	onAir := f.OnAir()
	leaving, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	f.Leave(leaving)
	if f.Published() < had {
		f.AwaitSuccessors(ctx, onAir)
		backoff.Sleep(ctx, lastSegmentsFor)
	}
}

// advertised returns the address at which other nodes probably reach a listener: with the address from which this machine
// reaches the database, or else one of its own that is not for loopback.
func advertised(bound, database string) string {
	listener, err := netip.ParseAddrPort(bound)
	if err != nil || !listener.Addr().IsUnspecified() {
		return bound
	}
	var own []net.Addr
	var address string
	if u, err := url.Parse(database); err == nil {
		address = net.JoinHostPort(u.Hostname(), "5432")
	}
	if c, err := net.DialTimeout("udp", address, time.Second); err == nil { // that sends nothing
		own = append(own, &net.IPNet{IP: c.LocalAddr().(*net.UDPAddr).IP})
		_ = c.Close()
	}
	all, _ := net.InterfaceAddrs() // without them, weir fleet status shows the mistake
	for _, a := range append(own, all...) {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.IsGlobalUnicast() {
			return net.JoinHostPort(ip.IP.String(), fmt.Sprint(listener.Port()))
		}
	}
	return fmt.Sprint("127.0.0.1:", listener.Port())
}
