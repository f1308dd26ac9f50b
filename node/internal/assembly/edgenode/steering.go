package edgenode

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"weir/edge"
	"weir/edge/cluster"
	"weir/edge/members"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/dns"
	"weir/node/config"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/listeners"
)

const (
	probeDialTimeout = 3 * time.Second
	addressesEvery   = 30 * time.Second // how often the machine's interfaces are listed
)

// openSteering returns the table of the edges that players are sent to, and how the edge steers those who play; nil: it
// only redirects those who start.
func (e *Part) openSteering(life *lifecycle.Lifecycle, cfg *config.Edge, member *cluster.Cluster) (*members.SteeringTable, *edge.Steering) {
	quality := &members.QualitySteering{Name: e.Name, Cluster: member, Audience: e.audience, Log: e.Log,
		On: func() bool { return e.live.Get().Steering.ByQuality }}
	site := &publicSite{name: e.MachineName, listeners: e.allViewers, gossip: member.Addr, country: e.countries.Lookup,
		names: reach.NewNames(dns.Lookup)}
	secrets := func() reach.Secrets {
		c := &e.live.Get().Cluster
		return append(reach.Secrets{c.Secret}, c.Accept...)
	}
	kept := probeTransport()
	kept.DisableKeepAlives, kept.IdleConnTimeout = false, time.Minute
	life.OnStop("connections to autoscaled edges", func(context.Context) error { kept.CloseIdleConnections(); return nil })
	prober := &reach.Prober{Transport: probeTransport(), Kept: kept, Secrets: secrets, Own: site.certificates}
	own := func() members.Own {
		o, load := site.update(e.live.Get()), e.edge.Overload()
		o.Load, o.Link, o.Refuses = load.Ahead, load.Usage.MaxRate, slices.Contains(load.Refused, "joining")
		o.Ready, o.Verdicts, o.Secrets, o.Autoscaled = e.State.Ready(), quality.Verdicts(), secrets(), e.isAutoscaled()
		return o
	}
	table := members.NewSteeringTable(members.SteeringOptions{Name: e.Name, Zone: cfg.Cluster.Zone, Cluster: member, Own: own,
		Probe: prober.Probe, Ping: prober.Ping, Log: e.Log, Registerer: e.Registry})
	life.Background("steering", table.Run)
	if cfg.Steering.Public == "" {
		return table, nil
	}
	quality.Edges = table.Edges
	life.Background("steering by quality", quality.Run)
	scheme, _, _ := members.SplitPublic(cfg.Steering.Public)
	return table, &edge.Steering{TTL: cfg.Steering.TTL, Scheme: scheme, Edges: table.Edges, Verdicts: quality.Verdicts}
}

// isAutoscaled reports whether this edge may vanish.
func (e *Part) isAutoscaled() bool {
	return e.live.Get().Cluster.Autoscaled || e.Transport.IsAutoscaled()
}

// isExpendable reports whether the service does without another edge.
func (e *Part) isExpendable(name string) bool {
	c := e.Seat.Cluster()
	return e.Transport.IsExpendable(name) || c != nil && c.IsAutoscaled(name)
}

func probeTransport() *http.Transport {
	return &http.Transport{DialContext: dns.Dial(probeDialTimeout), DisableKeepAlives: true, MaxResponseHeaderBytes: 16 << 10,
		TLSHandshakeTimeout: probeDialTimeout, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} // the prober verifies it
}

// redirects returns the edges that viewers can be handed to; nil: the edge is alone.
func (p *clusterPart) redirects() *reach.Table {
	if table := p.table.Load(); table != nil {
		return table.Redirects()
	}
	return nil
}

// intake says whether viewers are handed to an edge; nil: this one is alone.
func (p *clusterPart) intake(edge string) *api.Intake {
	if table := p.table.Load(); table != nil {
		return table.Intake(edge)
	}
	return nil
}

// unreachableEdges returns the warnings about edges that should take viewers, and are not reached.
func (p *clusterPart) unreachableEdges() problem.List {
	if table := p.table.Load(); table != nil {
		return table.Warnings()
	}
	return nil
}

// allViewers returns the listeners for viewers. Those of the domain come first, since they have the usual ports.
func (e *Part) allViewers() []*listeners.Viewers {
	if l := e.domain.open.Load(); l != nil {
		return []*listeners.Viewers{l.Viewers, e.viewers}
	}
	if l := e.usual.Viewers; l != nil { // only without the setting domain
		return []*listeners.Viewers{e.viewers, l}
	}
	return []*listeners.Viewers{e.viewers}
}

// A publicSite works out where viewers reach this edge, and has a certificate ordered for that host.
type publicSite struct {
	name      func() string
	listeners func() []*listeners.Viewers
	gossip    func() string
	country   func(netip.Addr) string
	names     *reach.Names

	// Of update alone.
	cfg       *config.Edge // of which zones was made
	zones     *steering.Zones
	addresses []netip.Addr
	listed    time.Time
}

// update returns the state of the edge as far as it follows from the config and the listeners.
func (s *publicSite) update(cfg *config.Edge) members.Own {
	if cfg != s.cfg {
		s.cfg, s.zones = cfg, steering.NewZones(cfg.Steering.Areas(), s.country)
	}
	s.listAddresses()
	own := members.Own{Off: cfg.RedirectsOff(), Zones: s.zones}
	var plain, secure netip.AddrPort
	var withTLS *listeners.Viewers
	for _, v := range s.listeners() {
		plainAt, tlsAt := v.Addrs()
		plain, secure = cmp.Or(plain, socketOf(plainAt)), cmp.Or(secure, socketOf(tlsAt))
		own.Entrance.Ports = append(own.Entrance.Ports, portOf(plainAt), portOf(tlsAt))
		if v.Certificates != nil {
			withTLS = v
		}
	}
	guess := reach.Guess(cmp.Or(secure, plain).Addr(), socketOf(s.gossip()).Addr(), s.addresses)
	own.Entrance.Public, own.Entrance.Guess = cfg.Steering.Public, guess
	own.Entrance.Addresses, own.Entrance.Names = s.addresses, s.names
	_, public, _ := members.SplitPublic(cfg.Steering.Public)
	named := cmp.Or(strings.Trim(public, "[]"), cfg.Steering.Host, reach.Expand(cfg.Steering.HostPattern, s.name(), guess))
	own.Entrance.Host = named
	if own.Off == "" && cfg.Steering.Public == "" && guess.IsValid() {
		own.Address = cluster.Address{Host: cmp.Or(named, guess.String()), Named: named != "", HTTP: plain.Port(), HTTPS: secure.Port()}
	}
	if withTLS != nil {
		orderOwnCertificate(withTLS, cfg, &own)
	}
	return own
}

// orderOwnCertificate has a certificate ordered for the edge's own host if no file has one, and notes if steering.public lacks one.
func orderOwnCertificate(v *listeners.Viewers, cfg *config.Edge, own *members.Own) {
	scheme, public, _ := members.SplitPublic(cfg.Steering.Public)
	own.Uncertified = scheme == "https" && !v.Certificates.Covers(public)
	if v.ACME == nil {
		return
	}
	host := own.Address.Host
	address, _ := netip.ParseAddr(host) // a name has none
	isHopeless := address.IsValid() && !reach.IsPublic(address) && cfg.TLS.ACME.IsPublic()
	isHidden := !own.Address.Named && (address.IsLoopback() || len(cfg.Clients.TrustedProxies) > 0) // CAs publish their certificates
	if isHopeless || isHidden || v.Certificates.FileCovers(host) {
		host = ""
	}
	v.ACME.SetOwn(host)
}

func (s *publicSite) listAddresses() {
	if time.Since(s.listed) < addressesEvery {
		return
	}
	s.listed = time.Now()
	all, err := net.InterfaceAddrs()
	if err != nil {
		return // the edge goes by the former ones, or by its address in the cluster
	}
	s.addresses = nil
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			s.addresses = append(s.addresses, p.Addr().Unmap())
		}
	}
}

// certificates returns those that viewers get from this edge, with their signers.
func (s *publicSite) certificates() *x509.CertPool {
	pool := x509.NewCertPool()
	for _, v := range s.listeners() {
		if v.Certificates != nil {
			v.Certificates.AddTo(pool)
		}
	}
	return pool
}

// socketOf returns the zero value for a listener that is not configured.
func socketOf(address string) netip.AddrPort {
	at, _ := netip.ParseAddrPort(address)
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}

func portOf(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
