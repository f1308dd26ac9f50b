package cluster

import (
	"fmt"
	"log"
	"maps"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/internal/base/loop"
	"weir/internal/transport/outside"
)

const (
	deadReclaim   = 30 * time.Second // how long a dead node's name is reserved for its old address
	streamTimeout = 3 * time.Second  // for one exchange of state over TCP

	gossipNodes    = 4  // nodes that get a message in each round, of which there are five a second
	retransmit     = 30 // times the logarithm of the number of members: how often each node forwards a message
	indirectProbes = 4  // nodes that probe one that did not answer
	suspicion      = 4  // times that logarithm: the probe intervals in which a suspect has to refute
	probeEvery     = 900 * time.Millisecond
)

// config returns memberlist's configuration. A dead node is noticed within about 7 s, a change is
// known to all within a second.
func (c *Cluster) config() *memberlist.Config {
	cfg := memberlist.DefaultLANConfig()
	cfg.Name = c.opts.Name
	cfg.Label = c.opts.Label
	cfg.Keyring = c.ring
	cfg.TCPTimeout = streamTimeout
	cfg.PushPullInterval = 0 // see exchangeStates
	// Measured with 30 % packet loss and 200 ms delay: with the defaults (4 and 3) a healthy node
	// was declared dead once a minute in a cluster of five and fourteen times a minute in one of
	// fifty, because its refutation is forwarded only four times. So it is forwarded thirty times,
	// to four nodes a round, and one more node probes.
	cfg.RetransmitMult = retransmit
	cfg.GossipNodes = gossipNodes
	cfg.SuspicionMult = suspicion
	cfg.IndirectChecks = indirectProbes
	// Probes are a little faster, so that all of fifty members notice a crash within 10 s instead
	// of 11. Three probe intervals for a refutation instead of four would be faster still, but then
	// one wrong suspicion is enough: a healthy node was declared dead every twenty minutes.
	cfg.ProbeInterval, cfg.ProbeTimeout = probeEvery, probeEvery/2
	// With the default, 0, a node that comes back under its name at another address, as containers
	// do, would be refused for ever.
	cfg.DeadNodeReclaimTime = deadReclaim
	cfg.Delegate = delegate{c}
	cfg.Conflict = delegate{c}
	cfg.Alive = pacingDelegate{delegate{c}, cfg}
	cfg.Ping = delegate{c}
	cfg.Logger = log.New(c.lines, "", 0)
	if t, ok := c.opts.Transport.(interface{ Tune(*memberlist.Config) }); ok { // a simulated network
		t.Tune(cfg)
	}
	if c.opts.tune != nil {
		c.opts.tune(cfg)
	}
	return cfg
}

// open opens the sockets of gossip.
func (c *Cluster) open() (*guard, error) {
	if c.opts.Transport != nil {
		return newGuard(c.opts.Transport, c.lines.Refuse), nil
	}
	if outside.IsClosed() { // a network that has no other member
		return newGuard(new(memberlist.MockNetwork).NewTransport(c.opts.Name), c.lines.Refuse), nil
	}
	ip, port, err := c.opts.bindAddr()
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	attempts := 1
	if port == 0 {
		attempts = 10 // a port that is free for TCP may be in use for UDP
	}
	for {
		attempts--
		t, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{ip.String()}, BindPort: port, Logger: log.New(c.lines, "", 0)})
		if err == nil {
			c.bound = netip.AddrPortFrom(ip, uint16(t.GetAutoBindPort()))
			return newGuard(t, c.lines.Refuse), nil
		}
		if attempts == 0 {
			return nil, fmt.Errorf("cluster: gossip on %s (cluster.bind): %w", c.opts.Bind, err)
		}
	}
}

// delegate has the callbacks of memberlist. They are called under memberlist's locks: they do not
// wait and do not call memberlist.
type delegate struct{ c *Cluster }

func (d delegate) NodeMeta(limit int) []byte {
	b := d.c.meta().append(nil)
	if len(b) > limit {
		panic("BUG: cluster: node meta too long") // New has checked the lengths of name, zone and address
	}
	return b
}

func (c *Cluster) meta() meta {
	m := meta{
		draining: c.draining.Load(),
		protocol: peerProtocol,
		weight:   c.opts.Weight,
		zone:     c.opts.Zone,
		peer:     c.given.Load().peer,
		started:  c.started,
		lacks:    uint8(c.lacks.Load()),
		public:   c.opts.Public,
	}
	m.autoscaled = c.autoscaled.Load()
	if m.public != "" {
		m.used = uint8(c.used.Load())
	}
	if a := c.address.Load(); a != nil {
		m.used, m.address = uint8(c.used.Load()), *a
	}
	if k := c.signer.Keys(); k != nil {
		m.keys = k.Marks
	}
	return m
}

// memberUpdated adds a node that joined, or updates one whose state changed.
func (c *Cluster) memberUpdated(n *memberlist.Node, kind Kind) {
	m := &member{name: n.Name, gossip: n.Address(), self: n.Name == c.opts.Name, point: pointOf(n.Name)}
	said, err := parseMeta(n.Meta)
	if err == nil && said.protocol != peerProtocol {
		err = fmt.Errorf("speaks version %d to its peers: this weir speaks version %d", said.protocol, peerProtocol)
		m.meta = said // shown to operators
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		m.why = err.Error()
	} else {
		m.meta = said
		if m.self {
			m.meta.peer = said.peerAddr(n.Addr) // as the others see it
		} else {
			m.peer = c.peerFor(n.Name, said.peerAddr(n.Addr))
			if kind == Joined {
				m.peer.health.reset() // gossip has just reached it
				loop.Wake(c.joined)
			}
		}
	}
	if former := c.members[m.name]; m.draining && former != nil && former.draining {
		m.gone = former.gone
	} else if m.draining {
		m.gone = time.Now()
	}
	news := kind == Joined || !sameButUsed(c.members[m.name], m)
	c.members[m.name] = m
	maps.DeleteFunc(c.lost, func(name string, l lostPeer) bool {
		return name == m.name || l.gossip == m.gossip // it is back, or another node has its address now
	})
	c.publishChange()
	if news {
		c.emit(Event{Kind: kind, Member: m.describe(c.opts.Zone)})
	}
}

// memberGone removes a node that left or died. Memberlist does not say which of the two (Node.State
// is never set), but nodes that leave drain first.
func (c *Cluster) memberGone(n *memberlist.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.members[n.Name]
	if m == nil {
		return
	}
	delete(c.members, n.Name)
	delete(c.skews, n.Name)
	delete(c.distances, n.Name)
	if m.peer != nil {
		m.peer.gone = time.Now()
	}
	kind := Left
	if !m.self && !m.draining {
		kind = Died
		c.markLost(m)
	} else if !m.self {
		c.oneLeft = true
	}
	c.publishChange()
	c.emit(Event{Kind: kind, Member: m.describe(c.opts.Zone)})
}

// publish replaces the view by one of the current members. The caller holds c.mu.
func (c *Cluster) publish() {
	v := newView(c.opts.Zone, c.opts.shield(), c.members)
	v.rememberOwners(c.view.Load(), max(pastFor, c.opts.Ramp))
	c.view.Store(v)
}

// peerFor returns the peer with this name and address, a new one if the address has changed. The
// caller holds c.mu.
func (c *Cluster) peerFor(name, addr string) *peer {
	p := c.peers[name]
	if p != nil && p.addr == addr {
		p.gone = time.Time{}
		return p
	}
	if p != nil {
		p.gone = time.Now()
		c.retired = append(c.retired, p)
	}
	p = &peer{name: name, addr: addr, cluster: c}
	c.peers[name] = p
	return p
}

// closeRetiredPeers closes peers that have been gone long enough for their last request to have
// ended.
func (c *Cluster) closeRetiredPeers() {
	var gone []*peer
	c.mu.Lock()
	old := func(p *peer) bool { return !p.gone.IsZero() && time.Since(p.gone) > retirePeersAge }
	for name, p := range c.peers {
		if old(p) {
			gone = append(gone, p)
			delete(c.peers, name)
		}
	}
	kept := c.retired[:0]
	for _, p := range c.retired {
		if old(p) {
			gone = append(gone, p)
		} else {
			kept = append(kept, p)
		}
	}
	clear(c.retired[len(kept):])
	c.retired = kept
	c.mu.Unlock()
	if err := closeAll(gone); err != nil {
		c.log.Warn("cannot close connections to former peers", "error", err)
	}
}
