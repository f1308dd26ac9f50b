// Package cluster knows which edges are alive, and which of them owns a key.
//
// Owners are computed from an immutable snapshot of the members (rendezvous hashing), without
// asking anybody. Gossip (memberlist) brings members in and out within seconds; requests that fail
// take a peer out at once (circuit breaker). A cluster that was split joins again by itself,
// because each node keeps trying seeds and lost members. Nodes may disagree for a while about who
// owns a key: that costs requests to the origin, never a wrong response.
//
// memberlist says only which edges are alive. It cannot change its advertised address, so a new instance
// takes over its sockets when the route to the seeds changes. Each edge announces its own changing share of
// the keys, so that all agree (docs/internals/decisions/caching.md).
//
// If its address keeps changing, an edge follows ever less often, finally every ten minutes.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/edge/cluster/auth"
	"weir/edge/cluster/internal/gossiplog"
	"weir/edge/cluster/ledger"
	"weir/internal/transport/web"
)

const (
	maxEvents      = 256         // changes that wait to be logged
	retirePeersAge = time.Minute // how long after its end a peer may still have readers

	// How long the start waits for DNS. Later answers are used when they come.
	firstLookup = 500 * time.Millisecond

	// How often a node that waits for its message to be spread checks whether there is still
	// another member.
	checkOthers = 20 * time.Millisecond

	// After two or three rounds of gossip, with four copies each, all members have a message as far
	// as can be known. Memberlist itself would wait until it has sent the message for the last
	// time, which takes seconds with the settings of config.
	broadcastTime = 500 * time.Millisecond
)

// A Cluster is this node's membership. Before Run it consists of this node alone. Its methods may
// be called concurrently at any time.
type Cluster struct {
	opts    Options
	log     *slog.Logger
	metrics *metrics
	signer  *auth.Signer
	ring    *memberlist.Keyring // keys that encrypt gossip; nil: no secret. SetSecrets changes it
	ledger  *ledger.Ledger
	notes   notes
	pacer   pacer
	lines   *gossiplog.Writer // memberlist's log
	bound   netip.AddrPort    // address that gossip listens on; zero: a Transport is used. Set before gossip starts

	sockets *guard                   // that Listen has opened
	join    atomic.Pointer[[]string] // Options.Join, as SetSeeds has changed it
	given   atomic.Pointer[givenAddresses]

	started int64 // milliseconds since 1970

	duplicate   atomic.Pointer[duplicate]     // nil: no other node has this name
	advertised  atomic.Pointer[advertisement] // nil: gossip has not started
	diagnosis   atomic.Pointer[diagnosis]     // nil: nothing was diagnosed yet
	view        atomic.Pointer[view]
	draining    atomic.Bool
	leaving     atomic.Bool  // Leave was called
	lacks       atomic.Int32 // percent of the weight that does not count yet, as set by ramp
	ramp        ramp
	announceDue chan struct{}           // signals that lacks, used or address may have changed
	used        atomic.Int32            // percent of the node's capacity in use, as set by SetUsed
	address     atomic.Pointer[Address] // as set by SetAddress; nil: it was never called
	autoscaled  atomic.Bool             // as set by SetAutoscaled
	joined      chan struct{}           // signals that another member has joined
	moves       moveBackoff             // used by rejoin's goroutine only
	up          chan struct{}           // closed once gossip listens
	done        chan struct{}           // closed once Run has ended
	events      chan Event
	dropped     atomic.Int64 // events lost because the channel was full

	mu          sync.Mutex // guards the maps and lists below, cancel and closed
	members     map[string]*member
	lost        map[string]lostPeer
	oneLeft     bool                 // another member has left since the peers were saved
	formerAddrs []string             // former gossip addresses of this node, the latest last
	skews       map[string]skew      // by name of member
	distances   map[string]distance  // likewise
	logged      map[string]time.Time // conflicts, and when each was logged
	peers       map[string]*peer
	retired     []*peer // peers that have another address now, not closed yet
	cancel      context.CancelFunc
	closed      bool

	life slowLock               // guards ml, run and left; held while leaving, so that ml is not shut down meanwhile
	ml   *memberlist.Memberlist // nil: gossip does not run
	run  *gossipRun             // of ml
	left bool
}

// New checks the options and returns a Cluster of this node alone. It starts nothing.
func New(opts Options) (*Cluster, error) {
	if err := opts.complete(); err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	c := &Cluster{
		opts:        opts,
		log:         opts.Log,
		life:        make(slowLock, 1),
		up:          make(chan struct{}),
		done:        make(chan struct{}),
		events:      make(chan Event, maxEvents),
		members:     map[string]*member{},
		lost:        map[string]lostPeer{},
		skews:       map[string]skew{},
		distances:   map[string]distance{},
		logged:      map[string]time.Time{},
		started:     opts.now().UnixMilli(),
		peers:       map[string]*peer{},
		announceDue: make(chan struct{}, 1),
		joined:      make(chan struct{}, 1),
	}
	c.SetSeeds(opts.Join)
	c.given.Store(&givenAddresses{opts.Advertise, opts.PeerAddr})
	if opts.Ramp > 0 {
		c.lacks.Store(allWithheld)
	}
	keys, err := auth.NewKeys(opts.secrets(), opts.Label)
	if err == nil && keys != nil {
		c.ring, err = memberlist.NewKeyring(keys.Gossip, keys.Gossip[0])
	}
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	c.signer = auth.New(auth.Options{Name: opts.Name, Keys: keys, Now: opts.now, Registerer: opts.Registerer})
	self := &member{name: opts.Name, gossip: opts.Bind, meta: c.meta(), self: true, point: pointOf(opts.Name)}
	c.members[opts.Name] = self
	c.view.Store(newView(opts.Zone, opts.shield(), c.members))
	c.metrics = newMetrics(opts.Registerer, c)
	c.lines = &gossiplog.Writer{Log: c.log, Refused: c.metrics.gossipRefusals[:]}
	c.ledger = ledger.New(ledger.Options{Name: opts.Name, Members: others{c}, Apply: opts.ApplyRecord, Lost: opts.LostRecords,
		State: opts.LedgerState, Save: opts.SaveLedger, Log: opts.Log, Registerer: opts.Registerer})
	return c, nil
}

// Listen opens the sockets of gossip ahead of Run, for a caller that has to know first whether the port is free. It must
// not be called while Run or Close runs.
func (c *Cluster) Listen() (err error) {
	if c.sockets == nil {
		c.sockets, err = c.open()
	}
	return err
}

// Run gossips until ctx is done or Close is called. It returns an error if gossip cannot listen,
// but not if no other member can be reached: they may come later. If Leave was not called before,
// the others take its end for a crash.
func (c *Cluster) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.mu.Lock()
	if c.closed || c.cancel != nil {
		c.mu.Unlock()
		return errors.New("cluster: Run after Close, or twice")
	}
	c.cancel = cancel
	c.mu.Unlock()
	defer close(c.done)

	if err := c.Listen(); err != nil {
		return err
	}
	kept := newPeerFile(c.opts.StateDir, c.opts.Name)
	c.loadPeers(&kept)
	look, done := context.WithTimeout(ctx, firstLookup)
	defer done()
	seeds, unresolved := c.seeds(look)
	p := c.findAddress(look, seeds)
	c.life.Lock()
	err := c.startGossip(c.sockets, p)
	c.life.Unlock()
	if err != nil {
		return err
	}
	close(c.up)
	defer c.shutdown()
	c.log.Info("gossip started", "address", c.Addr(), "reason", p.why, "edge", c.opts.Name, "zone", c.opts.Zone, "encrypted", c.ring != nil)

	var wg sync.WaitGroup
	defer wg.Wait()
	failed := make(chan error, 1)
	wg.Go(func() {
		if err := c.rejoin(ctx, &kept, seeds, unresolved); err != nil {
			failed <- err
		}
	})
	wg.Go(func() { c.runRamp(ctx) })
	wg.Go(func() { c.exchangeStates(ctx) })
	for {
		select {
		case e := <-c.events:
			c.report(e)
		case err := <-failed:
			cancel()
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

func (c *Cluster) shutdown() {
	c.life.Lock()
	defer c.life.Unlock()
	ml := c.ml
	c.ml = nil
	if err := ml.Shutdown(); err != nil {
		c.log.Warn("cannot shut down gossip", "error", err)
	}
}

// Up is closed once gossip listens and Addr is known.
func (c *Cluster) Up() <-chan struct{} { return c.up }

// Addr returns the address at which others reach this node's gossip; before Up, and after Leave,
// Options.Bind.
func (c *Cluster) Addr() string {
	for _, m := range c.view.Load().members {
		if m.self {
			return m.gossip
		}
	}
	return c.opts.Bind
}

// Drain announces that this node is about to leave: it owns no keys any more and gets no new
// requests. It waits until another member knows, at most timeout. Undrain is the opposite.
func (c *Cluster) Drain(timeout time.Duration) error {
	c.life.Lock()
	defer c.life.Unlock()
	return c.drain(timeout)
}

func (c *Cluster) drain(timeout time.Duration) error {
	wasDraining := c.draining.Swap(true)
	if wasDraining || c.ml == nil || c.left || c.Twin() != "" {
		return nil
	}
	// Memberlist's queue can lose a message before it is sent: when a node replaces its own last one,
	// the queue's IDs start again, and the next message of the same length takes its place. The others
	// would then take the leaving for a crash. So it is announced twice, a round of gossip apart.
	half := min(timeout, broadcastTime) / 2
	_ = c.announce(half) // the second result counts
	if err := c.announce(half); err != nil && timeout < broadcastTime {
		return fmt.Errorf("cluster: tell others that %s is draining: %w", c.opts.Name, err)
	}
	return nil
}

// Draining reports whether this node has drained, and not undrained since.
func (c *Cluster) Draining() bool { return c.draining.Load() }

// Undrain makes this node own keys again after Drain, gradually if there is a ramp. It waits until
// another member knows, at most timeout. After Leave it fails.
func (c *Cluster) Undrain(timeout time.Duration) error {
	c.life.Lock()
	defer c.life.Unlock()
	if c.left {
		return fmt.Errorf("cluster: %s has left", c.opts.Name)
	}
	wasDraining := c.draining.Swap(false)
	if !wasDraining || c.ml == nil || c.Twin() != "" {
		return nil
	}
	if c.opts.Ramp >= 2*rampPause {
		c.lacks.Store(allWithheld)
	}
	err := c.announce(timeout)
	c.rise()
	if err != nil {
		return fmt.Errorf("cluster: tell others that %s owns keys again: %w", c.opts.Name, err)
	}
	return nil
}

// announce gossips this node's current state. An error says that no remaining member has got it
// yet; they will within seconds. The caller holds c.life.
func (c *Cluster) announce(timeout time.Duration) error {
	told := make(chan error, 1)
	go func(ml *memberlist.Memberlist) { told <- broadcast(timeout, ml.UpdateNode) }(c.ml)
	tick := time.NewTicker(checkOthers)
	defer tick.Stop()
	for {
		select {
		case err := <-told:
			if c.othersStay() {
				return err
			}
			return nil
		case <-tick.C: // the others may have left
			if !c.othersStay() {
				return nil
			}
		}
	}
}

// broadcast has memberlist send a message, and waits until it is spread, at most timeout.
func broadcast(timeout time.Duration, tell func(time.Duration) error) error {
	err := tell(max(min(timeout, broadcastTime), time.Millisecond))
	if timeout >= broadcastTime {
		return nil // memberlist has timed out waiting for something else
	}
	return err
}

// Leave drains, then leaves the cluster for good, so that the others do not take this node's end
// for a crash. It waits until another member knows, at most timeout. Run goes on to spread the
// message until its context is done. An error says that no remaining member has got it; they will
// notice within seconds.
func (c *Cluster) Leave(timeout time.Duration) error {
	c.life.Lock()
	defer c.life.Unlock()
	c.leaving.Store(true)
	timeout = max(timeout, 2*time.Millisecond)
	err := c.drain(timeout / 2)
	if c.ml == nil || c.left {
		return err
	}
	c.left = true
	if c.Twin() != "" {
		return nil // otherwise the rightful owner of this name would be taken for gone
	}
	if !c.othersStay() {
		timeout = 2 * time.Millisecond
	}
	if err := broadcast(timeout/2, c.ml.Leave); err != nil && c.othersStay() {
		return fmt.Errorf("cluster: %s leaves: %w", c.opts.Name, err)
	}
	return nil
}

// othersStay reports whether there is another member that is not leaving.
func (c *Cluster) othersStay() bool {
	return slices.ContainsFunc(c.view.Load().members, func(m *member) bool { return !m.self && !m.draining })
}

// Close ends Run, waits for it, and closes all peers. It may be called more than once.
func (c *Cluster) Close() error {
	c.mu.Lock()
	c.closed = true
	cancel := c.cancel
	c.mu.Unlock()
	if cancel != nil {
		cancel()
		<-c.done
	} else if c.sockets != nil {
		c.sockets.discard()
	}
	c.ledger.Close()
	c.mu.Lock()
	gone := c.retired
	for _, p := range c.peers {
		gone = append(gone, p)
	}
	c.retired, c.peers = nil, map[string]*peer{}
	c.mu.Unlock()
	return closeAll(gone)
}

func closeAll(peers []*peer) error {
	var errs []error
	for _, p := range peers {
		if err := p.close(); err != nil {
			errs = append(errs, fmt.Errorf("close peer %s: %w", p.name, err))
		}
	}
	return errors.Join(errs...)
}

// Sign signs req, for whichever member it is sent to. Its method, path and query must not
// change any more. Peers that Owner returns sign by themselves. Without a secret Sign does
// nothing.
func (c *Cluster) Sign(req *web.Request) { c.signer.Sign(req, "", c.Hash()) }

// Verify returns nil if req comes from a member of the cluster, else a *web.Error of status 403
// that wraps [auth.ErrUnsigned] or one of the others. It accepts each signed request once.
// Without a secret only requests from this machine are accepted.
func (c *Cluster) Verify(req *web.Request) error {
	view, err := c.signer.Verify(req)
	if err == nil && view != 0 && view != c.Hash() {
		c.metrics.disagreements.Inc()
	}
	return err
}
