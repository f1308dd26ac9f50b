// Package census counts the viewers of all edges of a cluster: now, in the last hour and by day. It also keeps their history.
//
// It promises that no byte or second of an edge is added to the totals twice, whichever edges stop or lose each
// other; that every edge has a copy of the totals; that requests between edges grow with the cluster and not with
// its square; that no hash of a viewer travels in the clear, but to and from an edge of release 1.2; and that only a request
// for the history waits for the disk.
//
// The keeper's round costs two requests for each edge, and more with over a thousand channels or for an
// edge that lacks earlier days. In a large cluster most of them are made by relays.
// These requests neither mark an edge as failing nor clear that mark.
// Above 16,384 viewers of a channel an edge sends 8,000 to 16,384 hashes, and
// all edges pick the same viewers. For a survey all edges share one limit on hashes. The last hour's counts are on every edge too, but only in memory.
//
// The same round carries the edges' tallies to the keeper, whose chronicle makes a page of each minute. Each edge's copier
// pulls those, at one more request for each version.
//
// A file of totals holds up to 128 channels. It is written under another name, and renamed when it is durable.
package census

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/history"
	"weir/internal/base/backoff"
	"weir/internal/storage/disk"
)

const (
	spreadTimeout = step / 2
	lastTimeout   = 1500 * time.Millisecond // for the others to take the last count
)

// Options configures a [Census].
type Options struct {
	Edge  string // its name
	Own   Audience
	Peers func() []cluster.Peer // the other edges
	Dir   string                // for the totals of each day and the history; "": they are kept in memory
	FS    disk.FS               // nil: the system's
	Log   *slog.Logger

	HistoryMax int64 // bytes; 0: the shelf's usual size
	// Autoscaled reports whether an edge may vanish, and so gets no copy of the history. nil: none may.
	Autoscaled func(edge string) bool

	// Secrets and KeysDir are those of [history.Options].
	Secrets func() []string
	KeysDir string
	// ClusterSecrets returns those that all edges accept, the one in use first. nil: the cluster has none.
	ClusterSecrets func() []string

	Registerer prometheus.Registerer // nil: metrics are not registered
}

// An Audience counts the viewers of one edge.
type Audience interface {
	Snapshot() *audience.Snapshot // the latest count
	Count() *audience.Snapshot    // a new one
	TakeHistory(stopping bool) map[int64]history.Tally
}

// A Census is one edge's part in counting the viewers of all.
type Census struct {
	o      Options
	client client
	survey survey
	meter  *meter
	keeper *keeper
	hour   lastHour
	book   *book
	store  *store
	cdns   cdnRows
	led    atomic.Pointer[time.Time] // when an edge with a lower name has last collected

	chronicle *chronicle
	copier    copier
	pieces    pieces
	source    atomic.Pointer[source]
}

// New returns a Census without any counts.
func New(o Options) *Census {
	if o.Autoscaled == nil {
		o.Autoscaled = func(string) bool { return false }
	}
	c := &Census{o: o, client: o.client(), book: newBook(), hour: lastHour{series: make(map[string]*series)},
		meter:  &meter{own: o.Own, last: new(audience.Snapshot), offers: make(map[uint64]offer), tallied: time.Now()},
		copier: copier{noticed: make(chan struct{}, 1), notices: make(map[string]*notice), had: make(map[uint64]time.Time)}}
	c.keeper = newKeeper(o.Edge, c.client, c.meter, c.book)
	c.store = &store{fs: cmp.Or(o.FS, disk.OS()), dir: o.Dir, book: c.book, log: o.Log, faults: newDiskFaults(o.Registerer), files: make(map[ref]bool),
		shelf: newShelf(&o), shelved: make(chan struct{}, 1), readers: make(disk.Turn, maxReaders)}
	c.chronicle = &chronicle{store: c.store, hour: &c.hour, meter: c.meter, drafts: make(map[int64]*draft), written: make(map[uint64]history.Ref)}
	measureShelf(o.Registerer, c.store.shelf)
	c.led.Store(new(time.Now()))
	return c
}

// RunDisk reads and saves the totals and the history until ctx is done. That should be after [Census.Run] has returned, so that the
// last count is saved. It does not return while the disk hangs.
func (c *Census) RunDisk(ctx context.Context) error {
	c.store.run(ctx)
	return nil
}

// Run does the keeper's rounds whenever it is this edge's turn, until ctx is done. Then it counts a last time,
// and waits for other edges for lastTimeout at most.
func (c *Census) Run(ctx context.Context) error {
	c.led.Store(new(time.Now())) // a keeper could not collect before
	var copying sync.WaitGroup
	defer copying.Wait()
	copying.Go(func() { c.copy(ctx) })
	for {
		at := time.Now().Truncate(step).Add(step)
		if !backoff.Sleep(ctx, time.Until(at)) {
			c.lastCount(context.WithoutCancel(ctx))
			return nil
		}
		if peers := c.o.Peers(); c.keeps(peers) {
			c.round(ctx, peers, at)
		} else {
			c.writeRest(c.keeper.settle(ctx, peers), at)
			c.chronicle.write(c.meter.uncollected(), at, false)
		}
	}
}

// keeps reports whether this edge is the keeper: no edge with a lower name has collected lately. The more of those
// there are, the longer it waits, so that not all edges step in at once.
func (c *Census) keeps(peers []cluster.Peer) bool {
	var ahead uint
	for _, p := range peers {
		if p.Name() < c.o.Edge {
			ahead++
		}
	}
	return ahead == 0 || time.Since(*c.led.Load()) > time.Duration(min(int(ahead), 1+bits.Len(ahead)))*step+step/2
}

func (c *Census) round(ctx context.Context, peers []cluster.Peer, at time.Time) {
	h := c.keeper.collect(ctx, c.withLastingRelays(peers)) // lastCount requests again the responses that a stop cuts off
	c.meter.setSkew(h.skew())
	counted := maps.Clone(h.usage)
	c.keeper.once(h)
	counts := h.counts()
	c.hour.record(slotOf(at), counts)
	c.chronicle.noteRound(counted, h.usage, at)
	c.logUnread(h)
	c.chronicle.write(h.tallies, at, false)
	news := batch(slotOf(at), counts, c.keeper.write(h, at))
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	c.spread(ctx, h.responded, news)
}

// lastCount adds what no keeper has collected, and sends it to the others: this edge's disk may never be read again.
func (c *Census) lastCount(ctx context.Context) {
	rest := c.meter.take(true)
	c.o.Own.Count()
	pages := c.writeRest(c.keeper.collect(ctx, nil), time.Now())
	ctx, cancel := context.WithTimeout(ctx, lastTimeout)
	defer cancel()
	settling, cancel := context.WithTimeout(ctx, lastTimeout/3)
	defer cancel()
	peers := c.o.Peers()
	pages = append(pages, c.writeRest(c.keeper.settle(settling, peers), time.Now())...)
	c.chronicle.write(rest, time.Now(), true)
	var handing sync.WaitGroup
	defer handing.Wait()
	handing.Go(func() { c.handOver(ctx, peers) })
	if *c.book.digest() != (digests{}) {
		c.spread(ctx, peers, batch(0, nil, pages))
	}
}

// writeRest adds usage that is not part of a round. Of its time as much is taken to be counted by other edges as in
// the last round.
func (c *Census) writeRest(h *harvest, at time.Time) []*page {
	for channel, u := range h.usage {
		h.usage[channel] = usage{u.Bytes, time.Duration(float64(u.Watched) * c.hour.distinct(channel))}
	}
	c.logUnread(h)
	c.chronicle.write(h.tallies, at, false)
	return c.keeper.write(h, at)
}

func (c *Census) logUnread(h *harvest) {
	if h.err != nil {
		c.store.quiet.Of("tally", "").Warn(c.o.Log, "an edge's figures for the history are not understood, so it gets only their totals", "error", h.err)
	}
}

// respond returns the response to another edge's request.
func (c *Census) respond(q *request) (a *response, err error) {
	a = new(response)
	if err := c.take(q.Pages); err != nil {
		return nil, err
	}
	c.compare(q, a)
	if len(q.Counts) > 0 {
		c.hour.record(q.Slot, q.Counts)
	}
	if q.History != nil {
		a.History = c.hour.read(*q.History)
	}
	switch {
	case q.Collect != nil && q.Collect.Settle:
		a.Reading, _, err = c.meter.read(q.Collect)
	case q.Collect != nil:
		if q.Collect.Keeper < c.o.Edge {
			c.led.Store(new(time.Now()))
		}
		a.Reading, a.snapshot, err = c.meter.read(q.Collect)
	case q.Snapshot:
		a.snapshot = c.o.Own.Snapshot()
	}
	return a, err
}
