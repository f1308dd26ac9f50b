package servenode

import (
	"cmp"
	"context"
	"net"
	"sync/atomic"

	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/control/reports"
	"weir/node/control/secrets"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/system/warmup"
	"weir/node/system/listen"
)

// outerListener is where other machines reach the origin of a weir serve. It opens, moves and closes while the edge of the
// process keeps its private port and its connections.
type outerListener struct {
	// isSeparate is false if the node has started alone and with origin.listen. Its edge then uses that port too, and only
	// joined machines come here.
	isSeparate bool

	slot    *lifecycle.Slot
	server  wire.FastOptions               // of the origin's own listener
	address string                         // origin.listen as it is in force; only reloads use it
	current atomic.Pointer[listeners.Port] // nil: there is only the private port
}

// addr returns the address of its socket; "": it has none.
func (l *outerListener) addr() string {
	if p := l.current.Load(); p != nil {
		return p.Addr()
	}
	return ""
}

func (s *Part) openOuterListener(cfg *config.Origin) error {
	s.outer.slot, s.outer.server = s.Origin.OuterServer()
	s.DynamicAddrs = append(s.DynamicAddrs, func(a *core.Addrs) { a.Origin = cmp.Or(s.outer.addr(), a.Origin) })
	return reload.ApplyNow(func(c *reload.Changes) error { return s.prepareOuterListener(c, cfg) })
}

// stageOrigin gets ready what a reload changes of the origin.
func (s *Part) stageOrigin(c *reload.Changes, next *config.Origin) (api.Reload, error) {
	old, own := s.Origin.Config().Get(), *next
	if s.outer.isSeparate {
		own.Listen = old.Listen
	}
	done, err := s.Origin.Config().Stage(c, &own) // first, so that the new access check is in force when the port opens
	if err != nil {
		return done, err
	}
	switch {
	case !s.outer.isSeparate, next.Listen == s.outer.address:
	case s.outer.addr() != "" && samePort(s.outer.addr(), next.Listen): // both sockets cannot be open at once
		done.Restart = append(done.Restart, "listen")
	default:
		done.Live = append(done.Live, "listen")
		return done, s.prepareOuterListener(c, next)
	}
	return done, s.outer.current.Load().Prepare(c, listeners.OriginLimits(old), listeners.OriginLimits(next))
}

func samePort(a, b string) bool {
	_, one, _ := net.SplitHostPort(a)
	_, other, _ := net.SplitHostPort(b)
	return one == other
}

// prepareOuterListener opens, moves or closes the listener.
func (s *Part) prepareOuterListener(c *reload.Changes, cfg *config.Origin) error {
	life := s.outer.slot.Prepare(c)
	var next *listeners.Port
	c.Add(func() {
		s.outer.address = cfg.Listen
		s.outer.current.Store(next)
	}, nil)
	if cfg.Listen == config.PrivateListen {
		return nil
	}
	o := listen.Options{Key: "listen", Sockets: s.Sockets, Log: s.Log}
	if s.outer.isSeparate {
		o.Address = cfg.Listen
	}
	port, err := listeners.OpenPort(life, o, listeners.TunnelOf(s.Transport, membership.Media))
	if err != nil {
		return err
	}
	next, err = listeners.ServePort(life, port, listeners.OriginLimits(cfg), s.outerServer)
	return err
}

func (s *Part) outerServer(plain bool) wire.FastOptions {
	o := s.outer.server
	o.Name, o.Log = "origin", s.Log.With("listener", "origin")
	if plain {
		o.Handler = s.trackPlainFetches(o.Handler)
	} else {
		o.Handler = s.trustTunnel(&warmup.Handler{Next: o.Handler})
	}
	return o
}

// trustTunnel gives the directory to each machine that the tunnel has admitted. COMPAT(1.2): such an edge sends no proof.
func (s *Part) trustTunnel(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == directory.Path {
			return reports.AsEdge(next, s.Origin.Config().Get().Subscribers.Secret).Serve(ctx, req)
		}
		return next.Serve(ctx, req)
	})
}

// trackPlainFetches shows the member which clients need the plain port and the machines' pull key.
func (s *Part) trackPlainFetches(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if s.Transport.IsJoined() && secrets.SendsPullKey(req, s.Edge.Config().Get().OriginKey) {
			s.Member.PlainPorts.NoteFetch(req.Remote.Addr().String())
		}
		return next.Serve(ctx, req)
	})
}
