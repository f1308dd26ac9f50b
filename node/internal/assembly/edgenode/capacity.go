package edgenode

import (
	"net/netip"

	"weir/cache"
	"weir/edge"
	"weir/internal/transport/limit"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/internal/system/uplink"
	"weir/node/system/machine"
)

// clientRules returns what a config allows each client.
func clientRules(c *config.Clients) limit.Rules {
	return limit.Rules{
		Connections: c.Connections,
		Address:     limit.Rate{PerSecond: float64(c.Rate), Burst: c.Burst},
		Token:       limit.Rate{PerSecond: float64(c.TokenRate), Burst: c.TokenBurst},
		Exempt:      c.Exempt,
		Proxies:     c.TrustedProxies,
		Forwarded:   c.Forwarded,
	}
}

// A capacity compares what an edge has in use with what its config allows, for load shedding.
type capacity struct {
	config  func() *config.Edge // in force
	meter   *wire.Meter         // of all viewer and peer listeners, and of those that a reload replaced
	cache   *cache.Cache
	machine *machine.Sampler
	uplink  *uplink.Meter // nil: it is not measured
	members func() int    // of the cluster that are alive, this edge included

	ignoreMachine bool // a full processor is no overload
}

// openUplink returns the meter of the link to the edge's viewers.
func (e *Part) openUplink() *uplink.Meter {
	m := uplink.New(uplink.Options{Ports: e.viewerPorts, Written: e.meter.Sent, Log: e.Log})
	e.Life.Background("uplink", m.Run)
	return m
}

// viewerPorts returns the TCP ports on which the edge serves viewers.
func (e *Part) viewerPorts() (ports []uint16) {
	var addresses []string
	for _, v := range e.allViewers() {
		plain, secure := v.Addrs()
		addresses = append(addresses, plain, secure)
	}
	for _, address := range addresses {
		if a, err := netip.ParseAddrPort(address); err == nil {
			ports = append(ports, a.Port())
		}
	}
	return ports
}

// Requests returns how many requests are in flight, without those that an origin blocks until there
// is a new segment or part: a viewer of a low-latency stream always has two or three of these, which
// only wait, and whose connection is limited already.
func (c *capacity) Requests() int64 { return max(0, c.meter.InFlight()-c.cache.Load().Blocked) }

// Usage returns what is in use now, and the limits.
func (c *capacity) Usage() edge.Usage {
	cfg, load := c.config(), c.cache.Load()
	u := edge.Usage{
		Requests: c.Requests(), MaxRequests: int64(cfg.Overload.Requests),
		Sent: c.meter.Sent(), MaxRate: int64(cfg.Overload.Bandwidth),
		Fills: load.InAir, MaxFills: int64(cfg.Overload.Fills),
		Waiters: load.Waiters, MaxWaiters: load.MaxWaiters,
		Held: load.Held, MaxHeld: load.Limit,
		Processor: c.machine.Own(), MaxProcessor: float64(cfg.Overload.ProcessorPercent) / 100,
		Backlog: c.meter.Backlog(),
	}
	if c.uplink != nil {
		u.Uplink = edge.Uplink(c.uplink.Read())
	}
	if c.ignoreMachine {
		u.MaxProcessor = 0
	}
	if u.MaxRequests == 0 {
		u.MaxRequests = int64(cfg.Limits.Connections)
	}
	if u.MaxFills == 0 {
		upstreams := cfg.Upstreams() + c.members() - 1
		u.MaxFills = int64(cfg.Fetch.Connections) * int64(max(upstreams, 1))
	}
	return u
}

// minRate returns how many bytes a second a viewer must take of what is at a path: a part of the
// rendition's bitrate. bitrate returns that in bytes a second, 0 where it is not known.
func minRate(bitrate func(path string) int64, cfg func() *config.Edge) func(path string) int64 {
	return func(path string) int64 { return bitrate(path) / 100 * int64(cfg().Clients.MinRatePercent) }
}
