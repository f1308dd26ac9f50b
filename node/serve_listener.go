package node

import (
	"net"
	"sync/atomic"

	"weir/node/config"
	"weir/node/listen"
)

// outerListener is where other machines reach the origin of a weir serve that started without origin.listen. The edge of
// the process keeps its private port and its connections.
type outerListener struct {
	slot    *slot
	address string                          // origin.listen as it is in force; only reloads use it
	current atomic.Pointer[limitedListener] // nil: there is only the private port
}

func (s *serveNode) reserveOuterListener(cfg *config.Origin) {
	s.outer.slot, s.outer.address = s.origin.delivery.outerSlot, cfg.Listen
	s.liveAddrs = append(s.liveAddrs, func(a *Addrs) {
		if l := s.outer.current.Load(); l != nil {
			a.Origin = l.Addr()
		}
	})
}

// stageOrigin gets ready what a reload changes of the origin.
func (s *serveNode) stageOrigin(c *changes, next *config.Origin) (Applied, error) {
	old := s.origin.live.get()
	if old.Listen != config.PrivateListen {
		return s.origin.live.stage(c, next)
	}
	private := *next
	private.Listen = old.Listen
	done, err := s.origin.live.stage(c, &private) // first, so that the new access check is in force when the port opens
	if err != nil {
		return done, err
	}
	switch l := s.outer.current.Load(); {
	case next.Listen == s.outer.address:
	case l != nil && samePort(l.Addr(), next.Listen): // both sockets cannot be open at once
		done.Restart = append(done.Restart, "listen")
	default:
		done.Live = append(done.Live, "listen")
		return done, s.prepareOuterListener(c, next)
	}
	if l := s.outer.current.Load(); l != nil && originLimits(old) != originLimits(next) {
		r, err := l.prepare(originLimits(next))
		if err != nil {
			return done, err
		}
		c.add(r.Commit, r.Discard)
	}
	return done, nil
}

func samePort(a, b string) bool {
	_, one, _ := net.SplitHostPort(a)
	_, other, _ := net.SplitHostPort(b)
	return one == other
}

// prepareOuterListener opens, moves or closes the listener.
func (s *serveNode) prepareOuterListener(c *changes, cfg *config.Origin) error {
	life := s.outer.slot.prepare(c)
	var next *limitedListener
	c.add(func() {
		s.outer.address = cfg.Listen
		s.outer.current.Store(next)
	}, nil)
	if cfg.Listen == config.PrivateListen {
		return nil
	}
	ln, err := openSocket(life, listen.Options{Key: "listen", Address: cfg.Listen, Log: s.log})
	if err != nil {
		return err
	}
	next, err = listenWith(life, ln, "origin", originLimits(cfg), s.origin.delivery.listeners.plain.newServer)
	return err
}
