package edgenode

import (
	"weir/internal/base/problem"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/reload"
)

// usualPort is the listener of [config.Edge.AlsoListen]. Another program may have its port, which stops nothing.
type usualPort struct {
	*listeners.Viewers       // nil: there is none
	fault              error // why not
}

// serveUsualPort is called when all other listeners are open, so that it takes the port of none.
func (e *Part) serveUsualPort(cfg *config.Edge, o wire.FastOptions) error {
	if cfg.AlsoListen == "" {
		return nil
	}
	v, err := listeners.OpenViewers(e.Life, e.listenOptions(cfg), cfg.AlsoListen, new(config.TLS))
	if err != nil {
		e.usual.fault = err
		e.Log.Warn("apps that have stored port 8090 are not served", "error", err)
		return nil
	}
	v.Name += "-8090"
	e.usual.Viewers = v
	return v.Serve(e.Life, o, listeners.EdgeLimits(cfg), listeners.Identity{})
}

func (p *usualPort) prepare(c *reload.Changes, old, new listeners.Limits) error {
	if p.Viewers == nil {
		return nil
	}
	return p.Viewers.Prepare(c, old, new, listeners.Identity{})
}

func (p *usualPort) warnings() problem.List {
	if p.fault == nil {
		return nil
	}
	return problem.List{problem.Newf(problem.UsualPortTaken, "",
		"apps that have stored port 8090 are not served (%v): free it and restart weir, or set ports.http to 80 to do without it", p.fault)}
}
