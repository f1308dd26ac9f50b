package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/internal/base/backoff"
)

// A gossipRun is the time in which one memberlist runs. A memberlist cannot change the address that
// it announces: for another address a new one takes over the sockets.
type gossipRun struct {
	*guard
	over atomic.Bool
}

// Shutdown implements [Transport]. The sockets stay open for the next run.
func (t *gossipRun) Shutdown() error {
	if t.over.Load() {
		return nil
	}
	return t.guard.Shutdown()
}

// memberEvents has the events of one run. After its end they are ignored: memberlist's timers go
// on.
type memberEvents struct {
	delegate
	*gossipRun
}

func (n memberEvents) NotifyJoin(m *memberlist.Node) {
	if !n.over.Load() {
		n.c.memberUpdated(m, Joined)
	}
}

func (n memberEvents) NotifyUpdate(m *memberlist.Node) {
	if !n.over.Load() {
		n.c.memberUpdated(m, Changed)
	}
}

func (n memberEvents) NotifyLeave(m *memberlist.Node) {
	if !n.over.Load() {
		n.c.memberGone(m)
	}
}

// startGossip starts memberlist on the sockets, and announces p. The caller holds c.life.
func (c *Cluster) startGossip(sockets *guard, p advertisement) error {
	t := &gossipRun{guard: sockets}
	cfg := c.config()
	cfg.Transport, cfg.Events = t, memberEvents{delegate{c}, t}
	if p.at.IsValid() {
		cfg.AdvertiseAddr, cfg.AdvertisePort = p.at.Addr().Unmap().WithZone("").String(), int(p.at.Port())
	}
	ml, err := memberlist.Create(cfg)
	if err != nil {
		_ = sockets.Shutdown()
		return fmt.Errorf("cluster: gossip on %s: %w", c.opts.Bind, err)
	}
	c.ml, c.run = ml, t
	c.startPacing(ml, cfg)
	c.advertised.Store(&p)
	return nil
}

// A moveBackoff limits how often the announced address changes, with longer and longer pauses if a
// name resolves to another address each time.
type moveBackoff struct {
	since time.Time
	pause time.Duration
}

const (
	maxMovePause   = 10 * time.Minute
	calmAfter      = time.Hour // after which the backoff begins anew
	maxFormerAddrs = 16        // former addresses that are remembered
)

// expired reports whether the address may change now, and if so begins the next pause: first, or
// longer.
func (r *moveBackoff) expired(first time.Duration) bool {
	stayed := time.Since(r.since)
	switch {
	case stayed < r.pause:
		return false
	case stayed > calmAfter:
		r.pause = first
	default:
		r.pause = backoff.Next(r.pause, first, maxMovePause)
	}
	r.since = time.Now()
	return true
}

// readvertise announces another address if the current one has turned out wrong or is not this
// machine's any more: DNS did not know the seeds at first, no other node had joined, or the machine
// has moved. To the others this node leaves for a moment; its sockets, viewers and peers are not
// affected.
func (c *Cluster) readvertise(ctx context.Context, seeds []netip.AddrPort) error {
	now, next := c.advertised.Load(), c.findAddress(ctx, seeds)
	if next.at == now.at {
		c.advertised.Store(&next)
		return nil
	}
	if c.Alive() > 1 && !now.guess && next.why != byAdvertise && c.isLocal(now.at.Addr()) {
		return nil // the others reach it there
	}
	if !c.life.TryLock() { // another announcement is being sent: try again in the next round
		return nil
	}
	defer c.life.Unlock()
	if c.left || !now.guess && !c.moves.expired(c.opts.RejoinEvery) {
		return nil
	}
	level := slog.LevelWarn
	if now.guess {
		level = slog.LevelInfo
	}
	c.log.Log(ctx, level, "gossip address changed", "address", next.at, "reason", next.why, "former_address", now.at)
	if c.othersStay() && c.Twin() == "" {
		// A node that has not left is refused at another address until it has been dead for a
		// while.
		_ = broadcast(broadcastTime, c.ml.Leave)
	}
	c.run.over.Store(true)
	if err := c.ml.Shutdown(); err != nil {
		c.log.Warn("cannot shut down gossip", "error", err)
	}
	c.duplicate.Store(nil)
	c.markAllLost(now.at)
	return c.startGossip(c.run.guard, next)
}

// markAllLost makes all other members lost ones, which a new memberlist does not know. Some may
// still have this node's former address.
func (c *Cluster) markAllLost(former netip.AddrPort) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.formerAddrs = append(c.formerAddrs[max(0, len(c.formerAddrs)-maxFormerAddrs+1):], former.String())
	for name, m := range c.members {
		if m.self {
			continue
		}
		delete(c.members, name)
		if m.peer != nil {
			m.peer.gone = time.Now()
		}
		if !m.draining {
			c.markLost(m)
		}
	}
	c.publish()
}
