package cluster

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/edge/internal/fanout"
	"weir/internal/base/backoff"
	"weir/internal/base/unexported"
)

// This file bounds the work that would grow with the cluster: after a burst of changes, as when all
// edges start, that work made probes time out, and each timeout was another change
// (docs/internals/decisions/caching.md).

const (
	largeCluster = fanout.Direct // members beyond which the limits below apply

	publishEvery = 250 * time.Millisecond // at most, since a view takes time in proportion to its members
	shortQueue   = 16                     // messages that are forwarded as often as config says; about a packet

	strainFor         = 20 * time.Second // after the last sign of it
	strainedNodes     = 1                // in place of gossipNodes
	strainedSuspicion = 8                // in place of suspicion
	strainedStep      = 30               // percent of the weight, by which a ramp moves at least

	exchangeEvery     = 10 * time.Second       // at least, between two exchanges of the whole state
	exchangePerMember = 250 * time.Millisecond // and this for each member, so that they cost the same at any size
	burst             = 16                     // changes between two exchanges, beyond which gossip may have missed one
)

// A pacer has the state of these limits.
type pacer struct {
	run        atomic.Pointer[pacedRun] // nil: gossip has not started, or is not paced
	strainEnds atomic.Int64             // Unix nanoseconds
	changes    atomic.Int32             // of members, since exchangeStates last looked
	pending    bool                     // a view is about to be published. Guarded by Cluster.mu
	queueField string                   // for tests: another name for the field of the queue
}

// A pacedRun is a memberlist with what the limits change of it.
type pacedRun struct {
	ml     *memberlist.Memberlist
	config *memberlist.Config
	queue  *memberlist.TransmitLimitedQueue // the messages about members that wait to be gossiped
	rounds *roundTimer
}

// startPacing finds the queue of ml, which has a method to shorten it but is not exported itself, and its ticker.
// Without them, gossip runs as memberlist has it.
func (c *Cluster) startPacing(ml *memberlist.Memberlist, config *memberlist.Config) {
	queue, err := unexported.Field[*memberlist.TransmitLimitedQueue](ml, cmp.Or(c.pacer.queueField, "broadcasts"))
	var rounds *roundTimer
	if err == nil {
		rounds, err = newRoundTimer(ml, config.GossipInterval)
	}
	if err != nil {
		c.log.Warn("gossip is not paced with this build's version of memberlist, so a large cluster may lose members after many have changed at once", "error", err)
		return
	}
	c.pacer.run.Store(&pacedRun{ml: ml, config: config, queue: *queue, rounds: rounds})
}

// shedBacklog is called for each packet, and drops the message that was sent most often if many wait.
// A packet holds about twelve, so each is still sent that often on average. Memberlist alone would
// send each of them ninety times, which takes minutes after hundreds of changes.
func (c *Cluster) shedBacklog() {
	r := c.pacer.run.Load()
	if r == nil || c.Alive() <= largeCluster {
		return
	}
	n := r.queue.NumQueued()
	if n > shortQueue {
		r.queue.Prune(n - 1)
	}
	if n > shortQueue && r.ml.GetHealthScore() > 0 || n > largeCluster {
		c.pacer.strainEnds.Store(time.Now().Add(strainFor).UnixNano())
	}
}

// strained reports whether this node has lately had a long backlog, or a backlog and probes that were late.
func (c *Cluster) strained() bool { return time.Now().UnixNano() < c.pacer.strainEnds.Load() }

// A pacingDelegate is the [memberlist.AliveDelegate] of the memberlist with that config.
type pacingDelegate struct {
	delegate
	config *memberlist.Config
}

// NotifyAlive also makes a strained node send a quarter of the packets, and wait longer before it takes a member
// for dead. Memberlist reads both settings under its lock of the members, which it holds during this call.
func (d pacingDelegate) NotifyAlive(n *memberlist.Node) error {
	switch r := d.c.pacer.run.Load(); {
	case r == nil || r.config != d.config: // it is starting and reads them without the lock, or it was replaced
	case d.c.strained():
		d.config.GossipNodes, d.config.SuspicionMult = strainedNodes, strainedSuspicion
	case d.config.GossipNodes == strainedNodes:
		d.config.GossipNodes, d.config.SuspicionMult = gossipNodes, suspicion
	}
	return d.delegate.NotifyAlive(n)
}

// dropHearsay is called after a node that was alone has joined. Memberlist would gossip each member of
// which it has just learned to the others, which know them all. Only the node itself is news.
func (c *Cluster) dropHearsay() {
	if r := c.pacer.run.Load(); r != nil && c.size() > largeCluster {
		r.queue.Prune(0)
		c.tryAnnounce() // if another announcement is being sent, the seed still spreads the join
	}
}

// size returns the number of members, which a large cluster's view shows a moment later.
func (c *Cluster) size() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.members)
}

// publishChange publishes a view after a member has changed. In a large cluster changes share one. The
// caller holds c.mu.
func (c *Cluster) publishChange() {
	c.pacer.changes.Add(1)
	if len(c.members) <= largeCluster {
		c.publish()
	} else if !c.pacer.pending {
		c.pacer.pending = true
		time.AfterFunc(publishEvery, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.pacer.pending = false
			c.publish()
		})
	}
}

// exchangeStates exchanges the whole state with a random member now and then, until ctx is done. That
// repairs what gossip has missed. Memberlist's own interval grows more slowly than the state.
func (c *Cluster) exchangeStates(ctx context.Context) {
	last := time.Now()
	for soon := 0; backoff.Sleep(ctx, backoff.Jitter(exchangeEvery)); soon = max(soon-1, 0) {
		changes := c.pacer.changes.Swap(0)
		if changes > burst {
			soon = 2 // now, and once more when it is over
		}
		members := c.view.Load().members
		if len(members) <= 1 || soon == 0 && time.Since(last)+exchangeEvery/2 < time.Duration(len(members))*exchangePerMember {
			continue
		}
		i := rand.IntN(len(members) - 1)
		if members[i].self {
			i = len(members) - 1
		}
		if ml := c.running(); ml != nil {
			last = time.Now()
			go func() { // it may take streamTimeout, for which a stop does not wait
				if _, err := ml.Join([]string{members[i].gossip}); err != nil {
					c.log.Debug("cannot exchange the state with a member", "edge", members[i].name, "error", err)
				}
			}()
		}
	}
}

// running returns the memberlist, or nil if there is none, this node has left, or it is busy announcing.
func (c *Cluster) running() *memberlist.Memberlist {
	if !c.life.TryLock() {
		return nil
	}
	defer c.life.Unlock()
	if c.left {
		return nil
	}
	return c.ml
}
