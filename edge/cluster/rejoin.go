package cluster

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"weir/internal/base/backoff"
)

const (
	firstJoin  = 250 * time.Millisecond // pause after the first attempt that reached no other node
	maxTargets = 16                     // addresses tried concurrently in one round
	maxLost    = 256                    // lost members that are remembered
	searchLost = 24 * time.Hour         // how long each is tried
	logEvery   = time.Minute            // how often it is logged that no member can be reached
)

// A lostPeer is a member that became unreachable without leaving.
type lostPeer struct {
	autoscaled bool
	gossip     string
	since      time.Time
}

// markLost remembers the address of m. The caller holds c.mu.
func (c *Cluster) markLost(m *member) {
	if len(c.lost) >= maxLost {
		for name := range c.lost { // any will do: with so many it is no single failure
			delete(c.lost, name)
			break
		}
	}
	c.lost[m.name] = lostPeer{autoscaled: m.autoscaled, gossip: m.gossip, since: time.Now()}
}

// lostPeers returns the lost members by name.
func (c *Cluster) lostPeers() map[string]lostPeer {
	c.mu.Lock()
	defer c.mu.Unlock()
	lost := make(map[string]lostPeer, len(c.lost))
	for name, l := range c.lost {
		if time.Since(l.since) > searchLost {
			delete(c.lost, name)
			continue
		}
		lost[name] = l
	}
	return lost
}

// rejoin keeps trying to reach seeds and lost members that are not alive. Memberlist itself gives a
// dead member up after 30 s: a cluster that was split for longer would stay two clusters. Until a
// first member is found the attempts are more frequent. If it turns out that others reach this node
// at another address, it is announced. Rejoin returns an error if gossip cannot continue. Seeds and
// failed are the result of resolving Join for the first round.
func (c *Cluster) rejoin(ctx context.Context, kept *peerFile, seeds []netip.AddrPort, failed error) error {
	start := time.Now() // a round in which names and nodes time out takes as long as the pause
	pause := min(firstJoin, c.opts.RejoinEvery)
	var said time.Time
	for {
		alone := c.size() == 1
		tried, reached, err := c.joinOnce(ctx, c.targets(seeds))
		if alone && reached > 0 {
			c.dropHearsay()
		}
		err = cmp.Or(err, failed)
		c.diagnose(seeds, tried > reached || failed != nil, err)
		if (tried > 0 || failed != nil) && reached == 0 && c.Alive() == 1 && time.Since(said) >= logEvery && ctx.Err() == nil {
			said = time.Now()
			c.log.Warn("no other cluster member reachable, trying to connect", "join", *c.join.Load(), "error", err)
		}
		c.savePeers(kept)
		c.closeRetiredPeers()
		if c.Alive() > 1 {
			pause = c.opts.RejoinEvery
		}
		met := c.joined
		if !c.advertised.Load().guess {
			met = nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-met: // the first other member tells at which address it reaches this node
		case <-time.After(backoff.Jitter(pause) - time.Since(start)):
		}
		pause = backoff.Next(pause, firstJoin, c.opts.RejoinEvery)
		start = time.Now()
		seeds, failed = c.seeds(ctx)
		if err := c.readvertise(ctx, seeds); err != nil {
			return err
		}
	}
}

// joinOnce tries all targets once. The error is one of those that occurred, for the log.
func (c *Cluster) joinOnce(ctx context.Context, targets []string) (tried, reached int, err error) {
	ml := c.ml // only rejoin changes it, which runs on this goroutine
	var wg sync.WaitGroup
	var mu sync.Mutex // guards reached and err
	for _, addr := range targets {
		if ctx.Err() != nil {
			break
		}
		wg.Go(func() { // a target that does not answer takes streamTimeout
			n, joinErr := ml.Join([]string{addr})
			mu.Lock()
			defer mu.Unlock()
			if n > 0 {
				reached++
				c.metrics.joined.Inc()
				return
			}
			if one := errors.Unwrap(joinErr); one != nil {
				joinErr = one // the first of a list that memberlist formats in several lines
			}
			err = joinErr
			c.metrics.notJoined.Inc()
		})
	}
	wg.Wait()
	return len(targets), reached, err
}

// targets returns the addresses of seeds and lost members from which no living member gossips, at
// most maxTargets, at random. Seeds come first, so that many dead members cannot displace those
// that the operator has named.
func (c *Cluster) targets(found []netip.AddrPort) []string {
	if c.leaving.Load() {
		return nil // one that is only drained may have restarted, and nobody looks for it
	}
	skip := map[string]bool{}
	for _, m := range c.view.Load().members { // this node is one of them
		skip[m.gossip] = true
	}
	var seeds, lost []string
	for _, a := range found {
		if addr := a.String(); !skip[addr] && !c.isSelf(a) {
			skip[addr] = true
			seeds = append(seeds, addr)
		}
	}
	for _, l := range c.lostPeers() {
		if !skip[l.gossip] {
			skip[l.gossip] = true
			lost = append(lost, l.gossip)
		}
	}
	shuffle(seeds)
	shuffle(lost)
	targets := append(seeds[:min(len(seeds), maxTargets-min(len(lost), maxTargets/4))], lost...)
	if n := c.Alive(); n > largeCluster { // each attempt costs two whole states, so all members share maxTargets
		shuffle(targets)
		return targets[:min(len(targets), btoi(rand.IntN(n) < maxTargets))]
	}
	return targets[:min(len(targets), maxTargets)]
}

func shuffle(s []string) { rand.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] }) }
