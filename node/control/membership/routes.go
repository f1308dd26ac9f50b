package membership

import (
	"crypto/tls"
	"reflect"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
)

// routes are what a [Transport] makes of one state. They never change.
type routes struct {
	of       *state // nil: the machine is alone
	self     string // its key
	listen   string // "": no machine connects to it
	own      *tls.Config
	service  *tls.Config // nil: it is no origin
	replaced chan struct{}

	byKey     map[string]machine
	byEdge    map[string]machine
	byAddress map[serviceAt]machine
	// tunnelPorts has the port for tunnels of some machine that has a port for a service.
	tunnelPorts map[servicePort]int
	closed      []tunnel.Service // that need no port of their own
	forgotten   bool             // as in state
}

// serviceAt is a service with the host and port that configs have for it.
type serviceAt struct {
	service tunnel.Service
	address string
}

type servicePort struct {
	service tunnel.Service
	port    int
}

// newRoutes takes the certificates over from the former routes.
func newRoutes(s *state, former *routes) (r *routes, err error) {
	r = &routes{of: s, self: s.OwnKey.Fingerprint(), listen: s.listenAddress(), own: former.own, service: former.service,
		replaced: make(chan struct{}), byKey: map[string]machine{}, byEdge: map[string]machine{}, byAddress: map[serviceAt]machine{},
		tunnelPorts: map[servicePort]int{}, closed: s.closedPorts(), forgotten: s.Forgotten}
	if r.own == nil {
		r.own, err = s.OwnKey.Config()
	}
	if err == nil && s.ServiceKey != nil && (r.service == nil || former.of.Service != s.Service) {
		r.service, err = s.serviceConfig()
	}
	for _, state := range []string{api.MachineLeft, api.MachineJoining, api.MachineJoined} { // the last one at a location has it
		for _, m := range s.Roster.Machines {
			if m.State == state && m.Key != r.self {
				r.add(m)
			}
		}
	}
	return r, err
}

func (r *routes) add(m machine) {
	r.byKey[m.Key] = m
	if m.Role != api.PartEncoder {
		r.byEdge[m.edge()] = m
	}
	for _, s := range []tunnel.Service{Media, Ingest, Pair, Nodes} {
		port := m.portFor(s)
		if port != 0 {
			r.byAddress[serviceAt{s, m.at(port)}] = m
		}
		if port != 0 && m.isAdmitted() {
			r.tunnelPorts[servicePort{s, port}] = m.Ports.Join
		}
	}
}

// isOf reports whether a state gives the same routes.
func (r *routes) isOf(s *state) bool {
	return r.of != nil && reflect.DeepEqual(r.of.Roster.Machines, s.Roster.Machines) && r.listen == s.listenAddress() &&
		slices.Equal(r.closed, s.closedPorts()) && r.forgotten == s.Forgotten && r.of.Service == s.Service
}

func (r *routes) needsPlain(s tunnel.Service) bool { return !slices.Contains(r.closed, s) }

// listenAddress returns where the machine accepts the others; "": none connects to it.
func (s *state) listenAddress() string {
	if s.Self.Ports.Join == 0 || !s.Self.isCalled(s.View.Database.URL != "") {
		return ""
	}
	return s.Self.bind(s.Self.Ports.Join)
}

// isCalled reports whether other machines connect to one.
func (m machine) isCalled(inFleet bool) bool { return m.Role != api.PartEncoder || inFleet }
