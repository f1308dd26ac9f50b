package edgenode

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"weir/edge/acme"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/reload"
)

// domainPart opens and closes the listeners of the setting domain while the edge runs. A port that is taken stops nothing.
type domainPart struct {
	open  atomic.Pointer[domainListeners] // nil: there are none
	fault atomic.Pointer[error]           // why not
}

type domainListeners struct {
	*listeners.Viewers
	life *lifecycle.Lifecycle
	cfg  *config.Edge // that they go by
}

// domainDrain is how long requests may go on when the domain is unset.
const domainDrain = 2 * time.Second

// serveDomain has the listeners of the domain follow the config in force.
func (e *Part) serveDomain(o wire.FastOptions) {
	e.Life.OnStop("listeners of the domain", func(ctx context.Context) error { e.domain.close(ctx); return nil })
	e.Life.Background("domain", func(ctx context.Context) error {
		e.reportDomain(e.followDomain(ctx, o))
		for range loop.OnBeat(ctx, time.Second) {
			e.reportDomain(e.followDomain(ctx, o))
		}
		return nil
	})
}

func (e *Part) reportDomain(err error) {
	if err == nil {
		e.domain.fault.Store(nil)
		return
	}
	before := e.domain.fault.Swap(&err)
	if before == nil {
		e.Log.Error("the setting domain is not served, retrying", "error", err)
	}
}

func (e *Part) followDomain(ctx context.Context, o wire.FastOptions) error {
	cfg, l := e.live.Get(), e.domain.open.Load()
	switch {
	case l == nil && cfg.Domain.Name != "":
		return e.openDomain(ctx, cfg, o)
	case l == nil:
	case cfg.Domain.Name == "" || len(l.life.Failure()) > 0:
		ctx, cancel := context.WithTimeout(ctx, domainDrain)
		defer cancel()
		e.domain.close(ctx)
	case cfg != l.cfg:
		var c reload.Changes
		if err := l.Prepare(&c, listeners.EdgeLimits(l.cfg), listeners.EdgeLimits(cfg), e.domainIdentity(cfg)); err != nil {
			c.Discard()
			return err
		}
		c.Commit()
		l.cfg = cfg
	}
	return nil
}

func (e *Part) domainIdentity(cfg *config.Edge) listeners.Identity {
	id := e.identity(cfg)
	id.TLS = cfg.Domain.TLS(cfg.TLS)
	return id
}

func (e *Part) openDomain(ctx context.Context, cfg *config.Edge, o wire.FastOptions) error {
	life, id := lifecycle.New(e.Log), e.domainIdentity(cfg)
	metrics := tentativeMetrics(o.Registerer)
	o.Registerer = metrics
	life.OnStop("metrics of the domain", func(context.Context) error { metrics.Undo(); return nil })
	v, err := listeners.OpenViewers(life, e.listenOptions(cfg), cfg.Domain.HTTP, id.TLS)
	if err == nil {
		v.Name += "-domain"
		err = v.Serve(life, o, listeners.EdgeLimits(cfg), id)
	}
	if err != nil {
		life.Stop(ctx)
		return err
	}
	e.domain.open.Store(&domainListeners{v, life, cfg})
	return life.Start()
}

func (p *domainPart) close(ctx context.Context) {
	if l := p.open.Load(); l != nil {
		l.life.Stop(ctx)
		p.open.Store(nil) // only now are the ports free
	}
}

func (p *domainPart) warnings() problem.List {
	if fault := p.fault.Load(); fault != nil {
		return problem.List{problem.Newf(problem.DomainNotServed, "", "the setting domain needs ports 80 and 443, and is not served: %v", *fault)}
	}
	if l := p.open.Load(); l != nil {
		return l.ACME.Warnings()
	}
	return nil
}

// acmeManager returns what orders the edge's certificates; nil: nothing does.
func (e *Part) acmeManager() *acme.Manager {
	if l := e.domain.open.Load(); l != nil {
		return l.ACME
	}
	return e.viewers.ACME
}

// checkPorts refuses a first domain whose ports this process cannot open. It may still have them for a domain that was
// unset a moment ago.
func (p *domainPart) checkPorts(now, next config.Domain) error {
	if now.Name != "" || next.Name == "" || p.open.Load() != nil {
		return nil
	}
	for _, address := range []string{next.HTTP, next.HTTPS} {
		if address == config.NoListener {
			continue
		}
		ln, err := net.Listen("tcp", address)
		if err == nil {
			err = ln.Close()
		}
		if err != nil {
			return api.Invalid(config.DomainKey, "needs ports 80 and 443 (%v): free them and let weir open them, or behind a proxy set public_url instead", err)
		}
	}
	return nil
}
