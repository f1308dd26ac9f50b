package node

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/transport/tunnel"
	"weir/node/listen"
	"weir/node/membership"
)

// openTransport makes the tunnels of a weir serve. They start before all other parts, and stop after them.
func (n *Node) openTransport(reg prometheus.Registerer) (err error) {
	if n.membership.state == "" {
		return nil
	}
	n.transport, err = membership.NewTransport(n.membership.state, n.log, reg)
	if err == nil {
		n.life.background("tunnels", n.transport.Run)
	}
	return err
}

// tunnelOf returns how joined machines reach a service of the node; nil: they do not.
func tunnelOf(t *membership.Transport, s tunnel.Service) listen.Tunnel {
	if t == nil {
		return nil
	}
	return t.Tunnel(s)
}

// openPort opens a port for other nodes, which is closed at the latest when the node has stopped. t may be nil.
func openPort(life *lifecycle, o listen.Options, t listen.Tunnel) (*listen.Port, error) {
	p, err := listen.OpenPort(o, t)
	if err == nil {
		life.onStop(o.Key+" socket", p.Shutdown)
	}
	return p, err
}

// keepingOnlyTunnels has a joined encoder close each connection without a tunnel after its request. The worker polls, and
// would go on using one that it has opened while its origin was being upgraded.
func (n *Node) keepingOnlyTunnels(next http.RoundTripper) http.RoundTripper {
	if !n.transport.IsJoined() {
		return next
	}
	return tunnelKeeper{n.transport.Router(membership.Ingest), next}
}

type tunnelKeeper struct {
	router tunnel.Router
	next   http.RoundTripper
}

// RoundTrip implements [http.RoundTripper].
func (k tunnelKeeper) RoundTrip(req *http.Request) (*http.Response, error) {
	if route, _ := k.router(req.Context(), req.URL.Host); route.IsDirect() { // dialling returns the same error
		req = req.Clone(req.Context())
		req.Close = true
	}
	return k.next.RoundTrip(req)
}
