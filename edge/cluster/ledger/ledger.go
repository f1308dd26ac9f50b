// Package ledger replicates records, such as purges, to all edges of a cluster: each edge applies
// each record once, those of one node in the order in which it issued them.
//
// No edge may miss one. Records are numbered, delivered directly, gossiped, and repaired when edges
// exchange their state.
package ledger

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/transport/web"
)

// A Record is a message that all members apply. Records of one node are applied in the order in
// which it issued them.
type Record struct {
	Node    string // that issued it
	Run     uint64 // start of the node's sequence, in nanoseconds of its own clock
	Seq     uint64 // number within the run, from 1
	Kind    byte   // for its users: the ledger does not look at it
	Payload []byte // at most MaxPayload bytes; it must not be changed
}

// MaxPayload is the largest payload, in bytes: a record fits into one packet of gossip.
const MaxPayload = 1 << 10

// Limits of what a node remembers.
const (
	MaxKept      = 1024        // records, for members that missed them
	maxKeptBytes = 512 << 10   // of their payloads and headers
	maxRuns      = 256         // runs of nodes that have issued records; the oldest is dropped first
	maxEarly     = 1024        // records that arrived before one that is missing
	maxKnownSums = 256         // sums of other nodes
	maxSaveEvery = time.Second // how often Options.Save is called
)

var (
	ErrPayload = fmt.Errorf("a record carries from 1 to %d bytes", MaxPayload)
	ErrClosed  = errors.New("the cluster is closed")
	ErrClock   = fmt.Errorf("records of %d runs are from the future: check this node's clock", maxRuns)
)

// runID identifies a run of a node.
type runID struct {
	node string
	run  uint64
}

// A run is what is known of the records of one run of a node.
type run struct {
	received uint64 // all records up to this one were received
	applied  uint64 // all records up to this one were applied
	first    uint64 // the oldest record that is stored; received+1: none is
	early    map[uint64]Record
}

// A Ledger stores the records of all nodes, applies them here, and sends them to members that lack
// them.
type Ledger struct {
	opts    Options
	log     *slog.Logger
	metrics *metrics
	ctx     context.Context // ends with Close
	stop    context.CancelFunc
	work    sync.WaitGroup
	queue   memberlist.TransmitLimitedQueue

	receivedSum, appliedSum atomic.Uint64 // sums of all runs

	saving sync.Mutex // held while the state is saved; taken before mu

	mu        sync.Mutex // guards the rest
	own       runID
	runs      map[runID]*run
	stored    []Record // records of each run are in order
	bytes     int      // of stored
	early     int      // number of early records of all runs
	todo      []task   // waits to be applied
	applying  bool
	changed   chan struct{} // closed and replaced when a record is applied or acknowledged
	acks      map[string]map[runID]uint64
	knownSums []uint64 // sums of other nodes whose records are all applied here
	syncing   map[string]bool
	syncs     int // of syncAll: one that runs, and one that waits for it
	catchUps  map[string]*catchUp
	saved     time.Time
	faults    faultlog.Log
	closed    bool
}

// Options configures a [Ledger].
type Options struct {
	Name    string // of this node
	Members Members

	// Apply is called with each record, one at a time, and with the records of one node in
	// order. It may take its time. Lost is called if there were records that no member has
	// any more. Nil: they are ignored.
	Apply func(Record)
	Lost  func()

	// State is what an earlier run gave to Save last. Save is called at most once a second,
	// and by Close. Nil: the state is not saved.
	State []byte
	Save  func(state []byte)

	Log        *slog.Logger // nil: discard
	Registerer prometheus.Registerer
}

// Members is what a Ledger has to know of the cluster.
type Members interface {
	Alive() int            // number of members, with this node
	Others() []string      // names of members that requests can be sent to
	Peer(name string) Peer // nil: there is no such member
}

// A Peer is another node that requests can be sent to.
type Peer = interface {
	web.Handler
	Name() string
}

// New returns a Ledger with what opts.State says.
func New(opts Options) *Ledger {
	opts.Log = cmp.Or(opts.Log, slog.New(slog.DiscardHandler))
	l := &Ledger{opts: opts, log: opts.Log, metrics: newMetrics(opts.Registerer), runs: map[runID]*run{}, changed: make(chan struct{}),
		acks: map[string]map[runID]uint64{}, syncing: map[string]bool{}, catchUps: map[string]*catchUp{}}
	l.ctx, l.stop = context.WithCancel(context.Background())
	l.queue.NumNodes, l.queue.RetransmitMult = opts.Members.Alive, 4
	l.restore(opts.State)
	return l
}

// A task is a record to apply or, if lost is set, the message that all records up to it are lost.
type task struct {
	Record
	lost bool
}

// Close ends all requests and saves the state.
func (l *Ledger) Close() {
	l.mu.Lock()
	was := l.closed
	l.closed = true
	l.mu.Unlock()
	if was {
		return
	}
	l.stop()
	l.work.Wait()
	l.save()
}

// Issue sends a record to all members. It is applied here when Issue returns. Payload must
// not be changed any more.
func (l *Ledger) Issue(ctx context.Context, kind byte, payload []byte) (Record, error) {
	if len(payload) == 0 || len(payload) > MaxPayload {
		return Record{}, fmt.Errorf("%w, not %d", ErrPayload, len(payload))
	}
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return Record{}, ErrClosed
	}
	if l.runs[l.own] == nil {
		l.own = runID{l.opts.Name, uint64(time.Now().UnixNano())}
		if l.runOf(l.own) == nil {
			l.mu.Unlock()
			return Record{}, ErrClock
		}
	}
	r := Record{l.opts.Name, l.own.run, l.runs[l.own].received + 1, kind, payload}
	l.accept(l.own, l.runs[l.own], r)
	l.apply()
	l.mu.Unlock()
	l.metrics.records[fromSelf].Inc()
	l.syncAll()
	for {
		changed, done := l.hasApplied(r)
		if done {
			return r, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return r, context.Cause(ctx)
		}
	}
}

func (l *Ledger) hasApplied(r Record) (changed chan struct{}, done bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	run := l.runs[runID{r.Node, r.Run}]
	return l.changed, run == nil || run.applied >= r.Seq
}

// Acknowledged reports whether a member, by its name, has applied r, as far as this node
// knows.
func (l *Ledger) Acknowledged(member string, r Record) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	id := runID{r.Node, r.Run}
	if member == l.opts.Name {
		return l.runs[id] == nil || l.runs[id].applied >= r.Seq
	}
	return l.acks[member][id] >= r.Seq
}

// Changed returns a channel that is closed when another record is applied or acknowledged.
func (l *Ledger) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

// Received returns a sum that identifies all records that this node has received; 0: none.
func (l *Ledger) Received() uint64 { return l.receivedSum.Load() }

// Applied reports whether all records that another node has received, by its sum, are
// applied here. False may mean that it is not known.
func (l *Ledger) Applied(received uint64) bool {
	if received == l.appliedSum.Load() {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.knownSums, received)
}

// sumOf returns the part of a sum that belongs to this run. The parts are combined by exclusive or.
func (id runID) sumOf(seq uint64) uint64 {
	if seq == 0 {
		return 0
	}
	var b [24]byte
	for i := range 8 {
		b[i], b[8+i] = byte(id.run>>(8*i)), byte(seq>>(8*i))
	}
	d := xxhash.NewWithSeed(id.run)
	_, _ = d.WriteString(id.node)
	_, _ = d.Write(b[:])
	return d.Sum64()
}

// runOf returns a run, a new one if it was not known, or nil if there are too many newer ones. The
// caller holds l.mu.
func (l *Ledger) runOf(id runID) *run {
	if r := l.runs[id]; r != nil {
		return r
	}
	if len(l.runs) >= maxRuns {
		oldest := id
		for other := range l.runs {
			if cmp.Or(cmp.Compare(other.run, oldest.run), cmp.Compare(other.node, oldest.node)) < 0 {
				oldest = other
			}
		}
		if oldest == id {
			return nil
		}
		l.dropRun(oldest)
	}
	r := &run{first: 1}
	l.runs[id] = r
	return r
}

// dropRun forgets a run. All nodes drop the oldest if there are too many. The caller holds l.mu.
func (l *Ledger) dropRun(id runID) {
	r := l.runs[id]
	l.receivedSum.Store(l.receivedSum.Load() ^ id.sumOf(r.received))
	l.appliedSum.Store(l.appliedSum.Load() ^ id.sumOf(r.applied))
	l.early -= len(r.early)
	delete(l.runs, id)
	l.stored = slices.DeleteFunc(l.stored, func(k Record) bool {
		mine := k.Node == id.node && k.Run == id.run
		if mine {
			l.bytes -= k.size()
		}
		return mine
	})
}

// accept takes the next record of a run, and early ones that follow it. The caller holds l.mu.
func (l *Ledger) accept(id runID, r *run, next Record) {
	for {
		l.setReceived(id, r, next.Seq)
		l.store(next)
		l.todo = append(l.todo, task{Record: next})
		l.queue.QueueBroadcast(broadcast(Message(next)))
		var ok bool
		if next, ok = r.early[r.received+1]; !ok {
			break
		}
		delete(r.early, next.Seq)
		l.early--
	}
	l.queue.Prune(MaxKept)
}

func (l *Ledger) setReceived(id runID, r *run, seq uint64) {
	l.receivedSum.Store(l.receivedSum.Load() ^ id.sumOf(r.received) ^ id.sumOf(seq))
	r.received = seq
}

// store keeps a record for members that lack it, and drops the oldest ones. The caller holds l.mu.
func (l *Ledger) store(r Record) {
	l.stored = append(l.stored, r)
	l.bytes += r.size()
	n := 0
	for ; len(l.stored)-n > MaxKept || l.bytes > maxKeptBytes; n++ {
		old := l.stored[n]
		l.bytes -= old.size()
		l.runs[runID{old.Node, old.Run}].first = old.Seq + 1
	}
	if n > 0 {
		l.stored = slices.Clone(l.stored[n:])
	}
}

// Revise gives stored records the payload that revise returns, unless that is nil, and saves the state. Members that lack
// such a record receive it that way, so it has to have the same effect.
func (l *Ledger) Revise(revise func(Record) []byte) {
	type recordID struct {
		runID
		seq uint64
	}
	l.mu.Lock()
	all := slices.Clone(l.stored)
	l.mu.Unlock()
	payloads := map[recordID][]byte{}
	for _, r := range all {
		if payload := revise(r); len(payload) > 0 && len(payload) <= MaxPayload {
			payloads[recordID{runID{r.Node, r.Run}, r.Seq}] = payload
		}
	}
	if len(payloads) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, r := range l.stored {
		if payload := payloads[recordID{runID{r.Node, r.Run}, r.Seq}]; payload != nil {
			l.stored[i].Payload = payload
			l.bytes += len(payload) - len(r.Payload)
		}
	}
	if !l.closed {
		l.work.Go(l.save) // the disk may hang
	}
}

// skipLost skips records of a run that no member has any more. The caller holds l.mu.
func (l *Ledger) skipLost(id runID, r *run, before uint64) {
	l.setReceived(id, r, before-1)
	r.first = before
	for seq := range r.early {
		if seq < before {
			delete(r.early, seq)
			l.early--
		}
	}
	l.stored = slices.DeleteFunc(l.stored, func(k Record) bool { // those that follow would leave a gap
		mine := k.Node == id.node && k.Run == id.run
		if mine {
			l.bytes -= k.size()
		}
		return mine
	})
	l.todo = append(l.todo, task{Record{Node: id.node, Run: id.run, Seq: before - 1}, true})
	if next, ok := r.early[before]; ok {
		delete(r.early, before)
		l.early--
		l.accept(id, r, next)
	}
}

// apply starts to apply the records that wait for it. The caller holds l.mu.
func (l *Ledger) apply() {
	if l.applying || l.closed || len(l.todo) == 0 {
		return
	}
	l.applying = true
	l.work.Go(l.applyAll)
}

func (l *Ledger) applyAll() {
	for {
		l.mu.Lock()
		if len(l.todo) == 0 {
			l.applying = false
			l.mu.Unlock()
			break
		}
		t := l.todo[0]
		l.todo = l.todo[1:]
		l.mu.Unlock()
		switch {
		case t.lost:
			l.metrics.lost.Inc()
			l.log.Info("records of an edge are lost: no member has them any more", "edge", t.Node)
			if f := l.opts.Lost; f != nil {
				f()
			}
		case l.opts.Apply != nil:
			l.opts.Apply(t.Record)
		}
		l.mu.Lock()
		id := runID{t.Node, t.Run}
		if r := l.runs[id]; r != nil && t.Seq > r.applied {
			l.appliedSum.Store(l.appliedSum.Load() ^ id.sumOf(r.applied) ^ id.sumOf(t.Seq))
			r.applied = t.Seq
		}
		l.signal()
		l.mu.Unlock()
	}
	l.mu.Lock()
	due := time.Since(l.saved) >= maxSaveEvery
	if due {
		l.saved = time.Now()
	}
	l.mu.Unlock()
	if due {
		l.save()
	}
}

// signal wakes goroutines that wait for changes. The caller holds l.mu.
func (l *Ledger) signal() {
	close(l.changed)
	l.changed = make(chan struct{})
}

// save passes the state to Options.Save.
func (l *Ledger) save() {
	if l.opts.Save == nil {
		return
	}
	l.saving.Lock() // an older state must not be saved after a newer one
	defer l.saving.Unlock()
	l.mu.Lock()
	text := l.state(nil, maxState)
	l.mu.Unlock()
	l.opts.Save(text)
}

// restore reads the state of an earlier run. A damaged state is ignored.
func (l *Ledger) restore(text []byte) {
	if len(text) == 0 {
		return
	}
	s, err := parseState(text)
	if err != nil {
		l.log.Warn("cannot read the saved records of other edges", "error", err)
		return
	}
	for _, m := range s.marks {
		if m.applied == 0 || m.first > m.applied+1 {
			continue
		}
		l.runs[m.id] = &run{received: m.applied, applied: m.applied, first: m.first}
		l.receivedSum.Store(l.receivedSum.Load() ^ m.id.sumOf(m.applied))
	}
	for _, r := range s.records {
		if of := l.runs[runID{r.Node, r.Run}]; of != nil && r.Seq >= of.first && r.Seq <= of.applied {
			l.stored = append(l.stored, r)
			l.bytes += r.size()
		}
	}
	l.appliedSum.Store(l.receivedSum.Load())
}
