package membership

import (
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/node/config"
)

// A plain port is the one that a service has beside its tunnel, for nodes that cannot use that. The port for ingest is
// not among them, since publishers need it.

// plainKeys returns the key of the layer that opens each plain port. Without it the operator's file has set the service up.
func plainKeys() map[tunnel.Service]string {
	return map[tunnel.Service]string{Media: "origin.listen", Peers: "edge.cluster.peers", Pair: "origin.peer.listen", Nodes: "origin.fleet.listen"}
}

// closedPorts returns the services whose plain ports no node needs, in order.
func (s *state) closedPorts() (closed []tunnel.Service) {
	for service, key := range plainKeys() {
		if s.Layer[key] != nil && len(s.Roster.Machines) > 0 && !slices.Contains(s.Open, service) && !s.hasPlainCaller(service) {
			closed = append(closed, service)
		}
	}
	slices.Sort(closed)
	return closed
}

// hasPlainCaller reports whether the state has a node that reaches a service of this machine without a tunnel.
func (s *state) hasPlainCaller(service tunnel.Service) bool {
	needs := func(o outsider) bool { return o.needs(service) }
	if service == Media && s.hasClients(clientsHaveKeys, clientsShareKey) {
		return true
	}
	return s.Forgotten || slices.ContainsFunc(s.Outsiders, needs)
}

// An outsider is a node that works with the service without having joined it.
type outsider struct {
	Kind string    `json:"kind"`
	Name string    `json:"name"`
	Seen time.Time `json:"seen"`
}

// The kinds of outsiders.
const (
	outsideEdge   = "edge"   // a member of the cluster
	outsideNode   = "node"   // a node of the fleet
	outsideClient = "client" // a CDN or an edge that fetches with the machines' pull key
)

func (o outsider) needs(s tunnel.Service) bool {
	switch o.Kind {
	case outsideEdge:
		return s == Media || s == Peers
	case outsideNode:
		return s == Nodes
	}
	return s == Media
}

const (
	// closeAfter is how long a plain port stays open after the last machine has needed it. A CDN or an edge that was set up
	// by hand makes a request meanwhile, and so keeps it open.
	closeAfter = 30 * time.Second
	// An edge or a node is an outsider once it was missing in the roster for unlistedFor. A client is one once it has
	// fetched for fetchingFor, which is longer than a machine takes to turn to a new tunnel.
	unlistedFor = 2 * interval
	fetchingFor = 10 * time.Second
	// An outsider keeps its ports open for forgetAfter. Its record is written every outsiderEvery.
	outsiderEvery = time.Hour
	maxOutsiders  = 100
)

// PlainPorts decides which plain ports stay open, by the need for them that it has seen since the start.
type PlainPorts struct {
	store     *store
	rotation  *Rotation
	registry  *registry // nil: the machine is no origin
	inquiries *inquiries
	edges     func() []Edge
	nodes     func() []string

	needed   map[tunnel.Service]time.Time // when each was last; guarded by store.changing
	unlisted map[outsider]time.Time       // since when the roster has lacked each, which has no Seen; likewise

	mu                    sync.Mutex // guards what follows
	client                string     // that has fetched last
	firstFetch, lastFetch time.Time
}

// NoteFetch says that a client has fetched with the machines' pull key on the origin's plain port.
func (pp *PlainPorts) NoteFetch(client string) {
	now := time.Now()
	pp.mu.Lock()
	defer pp.mu.Unlock()
	if now.Sub(pp.lastFetch) > closeAfter {
		pp.firstFetch = now
	}
	pp.client, pp.lastFetch = client, now
}

// fetches returns the client that has fetched within closeAfter, and for how long there have been such fetches. With
// reset they count as those of a listed machine.
func (pp *PlainPorts) fetches(now time.Time, reset bool) (client string, span time.Duration) {
	pp.mu.Lock()
	defer pp.mu.Unlock()
	if reset {
		pp.firstFetch, pp.lastFetch = time.Time{}, time.Time{}
	}
	if now.Sub(pp.lastFetch) > closeAfter {
		return "", 0
	}
	return pp.client, pp.lastFetch.Sub(pp.firstFetch)
}

// keepPorts notes which plain ports are needed. The caller holds pp.store.changing.
func (pp *PlainPorts) keepPorts(now time.Time) error {
	s := pp.store.state.Load()
	if s.hasLeft() {
		return nil
	}
	client, span := pp.fetches(now, pp.rotation.awaitsNewSecret(api.SecretPull) && !s.hasClients(clientsShareKey))
	seen := pp.unlistedNodes(s, now)
	if span >= fetchingFor {
		seen = append(seen, outsider{Kind: outsideClient, Name: client})
	}
	return pp.store.change(func(s *state) {
		s.noteOutsiders(seen, now)
		var open []tunnel.Service
		for _, service := range slices.Sorted(maps.Keys(plainKeys())) {
			last, known := pp.needed[service]
			stillOpen := slices.Contains(s.Open, service) && !known // as it was before the start
			if stillOpen || s.hasPlainCaller(service) || len(s.Roster.Machines) == 0 || service == Media && client != "" {
				last = now
			}
			pp.needed[service] = last
			if now.Sub(last) < closeAfter {
				open = append(open, service)
			}
		}
		s.Open = open
	})
}

// The values of [location.Clients].
const (
	clientsHaveKeys = "own_keys"   // CDNs fetch, with pull keys of their own
	clientsShareKey = "shared_key" // one of them may use that of the machines
)

// hasClients reports whether any origin has clients of a kind. A CDN turns to another origin when its own fails.
func (s *state) hasClients(kinds ...string) bool {
	return slices.ContainsFunc(s.Roster.Machines, func(m machine) bool { return m.isAdmitted() && slices.Contains(kinds, m.Clients) })
}

// hasSeveralPullKeys counts names, since a key that is being replaced has two secrets.
func hasSeveralPullKeys(c *config.Serve) bool {
	keys := c.Origin.Access.Keys
	return slices.ContainsFunc(keys, func(k config.Secret) bool { return k.Name != keys[0].Name })
}

// unlistedNodes returns the living edges and nodes of the fleet that have not joined. Without news from an origin it
// cannot tell them from new machines. The caller holds pp.store.changing.
func (pp *PlainPorts) unlistedNodes(s *state, now time.Time) (all []outsider) {
	var living []outsider
	for _, e := range pp.edges() {
		living = append(living, outsider{Kind: outsideEdge, Name: e.Name})
	}
	if pp.nodes != nil {
		for _, name := range pp.nodes() {
			living = append(living, outsider{Kind: outsideNode, Name: name})
		}
	}
	if pp.registry == nil && !pp.inquiries.informed.Load() || len(s.Roster.Machines) == 0 {
		living = nil
	}
	listed := namesIn(append(slices.Clip(s.Roster.Machines), s.Self), now)
	since := map[outsider]time.Time{}
	for _, o := range slices.DeleteFunc(living, func(o outsider) bool { return listed[o] }) {
		first, known := pp.unlisted[o]
		if !known {
			first = now
		}
		since[o] = first
		if now.Sub(first) >= unlistedFor {
			all = append(all, o)
		}
	}
	pp.unlisted = since
	return all
}

// namesIn returns the names that machines have in the cluster and in the fleet, as outsiders would have them.
func namesIn(all []machine, now time.Time) map[outsider]bool {
	names := map[outsider]bool{}
	for _, m := range all {
		if m.State != api.MachineLeft || now.Sub(m.Left) < bannedFor {
			names[outsider{Kind: outsideEdge, Name: m.edge()}] = true
			names[outsider{Kind: outsideNode, Name: m.node()}] = true
		}
	}
	return names
}

// noteOutsiders adds those that were just seen, and forgets those that are gone or have joined.
func (s *state) noteOutsiders(seen []outsider, now time.Time) {
	if len(seen) == 0 && len(s.Outsiders) == 0 {
		return
	}
	listed := namesIn(s.Roster.Machines, now)
	all := slices.DeleteFunc(slices.Clone(s.Outsiders), func(o outsider) bool {
		return now.Sub(o.Seen) > forgetAfter || listed[outsider{Kind: o.Kind, Name: o.Name}]
	})
	for _, o := range seen {
		o.Seen = now.UTC().Truncate(time.Second)
		i := slices.IndexFunc(all, func(known outsider) bool {
			return known.Kind == o.Kind && (known.Name == o.Name || o.Kind == outsideClient)
		})
		if i < 0 && len(all) < maxOutsiders {
			all = append(all, o)
		} else if i >= 0 && now.Sub(all[i].Seen) > outsiderEvery {
			all[i] = o
		}
	}
	s.Outsiders = all
}
