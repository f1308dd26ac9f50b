package listeners

import (
	"weir/internal/transport/outside"
	"weir/internal/transport/tunnel"
	"weir/internal/transport/wire"
	"weir/node/control/membership"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/reload"
	"weir/node/system/listen"
)

// A Port serves other nodes under limits that a reload can change.
type Port struct {
	*listen.Port
	options func(plain bool) wire.FastOptions
}

// ServePort serves p from the node's start on.
func ServePort(life *lifecycle.Lifecycle, p *listen.Port, limits Limits, options func(plain bool) wire.FastOptions) (*Port, error) {
	l := &Port{p, options}
	if err := p.Replace(l.servers(limits)); err != nil {
		return nil, err
	}
	life.Serve(options(true).Name+" listener", p)
	return l, nil
}

func (l *Port) servers(limits Limits) listen.NewServer {
	return func(plain bool) (listen.Server, error) { return wire.NewFast(limits.apply(l.options(plain))) }
}

// Prepare gets servers with other limits ready. l may be nil.
func (l *Port) Prepare(c *reload.Changes, old, new Limits) error {
	if l == nil || old == new {
		return nil
	}
	commit, discard, err := l.Port.Prepare(l.servers(new))
	if err == nil {
		c.Add(commit, discard)
	}
	return err
}

// TunnelOf returns how joined machines reach a service of the node; nil: they do not.
func TunnelOf(t *membership.Transport, s tunnel.Service) listen.Tunnel {
	if t == nil {
		return nil
	}
	return t.Tunnel(s)
}

// OpenPort opens a port for other nodes, which is closed at the latest when the node has stopped. t may be nil. A trial
// copy opens only that for encoders.
func OpenPort(life *lifecycle.Lifecycle, o listen.Options, t listen.Tunnel) (*listen.Port, error) {
	o.Closed = outside.IsClosed() && o.Key != "ingest.listen"
	p, err := listen.OpenPort(o, t)
	if err == nil {
		life.OnStop(o.Key+" socket", p.Shutdown)
	}
	return p, err
}
