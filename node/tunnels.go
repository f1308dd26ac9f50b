package node

import (
	"weir/internal/transport/outside"
	"weir/internal/transport/tunnel"
	"weir/node/control/membership"
	"weir/node/system/listen"
)

// openTransport makes the tunnels of a weir serve. They start before all other parts, and stop after them.
func (n *coreNode) openTransport() (err error) {
	if n.membership.state == "" {
		return nil
	}
	n.transport, err = membership.NewTransport(n.membership.state, n.sockets, n.log, n.registry)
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

// openPort opens a port for other nodes, which is closed at the latest when the node has stopped. t may be nil. A trial
// copy opens only that for encoders.
func openPort(life *lifecycle, o listen.Options, t listen.Tunnel) (*listen.Port, error) {
	o.Closed = outside.IsClosed() && o.Key != "ingest.listen"
	p, err := listen.OpenPort(o, t)
	if err == nil {
		life.onStop(o.Key+" socket", p.Shutdown)
	}
	return p, err
}
