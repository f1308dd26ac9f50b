package node

import (
	"weir/internal/base/problem"
	"weir/internal/transport/wire"
	"weir/node/config"
)

// usualPort is the listener of [config.Edge.AlsoListen]. Another program may have its port, which stops nothing.
type usualPort struct {
	*viewerListeners       // nil: there is none
	fault            error // why not
}

// serveUsualPort is called when all other listeners are open, so that it takes the port of none.
func (e *edgeNode) serveUsualPort(cfg *config.Edge, o wire.FastOptions) error {
	if cfg.AlsoListen == "" {
		return nil
	}
	v, err := openViewers(e.life, e.listenOptions(cfg), cfg.AlsoListen, new(config.TLS))
	if err != nil {
		e.usual.fault = err
		e.log.Warn("apps that have stored port 8090 are not served", "error", err)
		return nil
	}
	v.name += "-8090"
	e.usual.viewerListeners = v
	return v.serve(e.life, o, edgeLimits(cfg), identity{})
}

func (p *usualPort) prepare(c *changes, old, new serverLimits) error {
	if p.viewerListeners == nil {
		return nil
	}
	return p.viewerListeners.prepare(c, old, new, identity{})
}

func (p *usualPort) warnings() problem.List {
	if p.fault == nil {
		return nil
	}
	return problem.List{problem.Newf(problem.UsualPortTaken, "",
		"apps that have stored port 8090 are not served (%v): free it and restart weir, or set ports.http to 80 to do without it", p.fault)}
}
