package fleet

import (
	"context"
	"time"

	"weir/internal/loop"
	"weir/internal/records"
)

// A State says whether a node can have channels.
type State string

// The states of a node.
const (
	Alive    State = "alive"
	Draining State = "draining" // it is stopping, or an operator drained it
	Dead     State = "dead"     // its lease has expired
	gone     State = "gone"     // it has been dead for forgetAfter
)

// A pulse is the result of a node's last attempt to renew its lease and read the others'.
type pulse struct {
	states  map[string]State // as last read
	err     error
	takenBy string // the address of another node with this one's name
	// steady says that this node has reached the database for a whole lease without a pause. Until then an expired lease
	// may mean that the database was away, or that the fleet is starting.
	steady    bool
	at, since time.Time // of the last success, and of the first in a row
}

// holds reports whether the node has its lease.
func (p *pulse) holds() bool { return p.err == nil && p.takenBy == "" && p.states != nil }

// isZero reports whether the node has not tried yet.
func (p *pulse) isZero() bool { return p.err == nil && p.states == nil }

// forgetAfter is how long a dead node stays listed.
const forgetAfter = 24 * time.Hour

const beatsInLease = 8

func (f *Fleet) keepBeating(ctx context.Context) {
	for range loop.Every(ctx, f.o.Lease/beatsInLease) {
		f.beat(ctx)
	}
}

// beat renews the node's lease and reads those of the others.
func (f *Fleet) beat(ctx context.Context) {
	f.beating.Lock()
	defer f.beating.Unlock()
	defer loop.Wake(f.wake)
	ctx, cancel := context.WithTimeout(ctx, f.o.Lease/2)
	defer cancel()
	p := *f.pulse.Load()
	defer f.pulse.Store(&p)
	own := records.Lease{Kind: kindNode, Key: f.o.Name, Holder: f.o.Address, Note: []byte(Alive), For: f.o.Lease}
	if f.stopping.Load() {
		own.Note = []byte(Draining)
	}
	var holder string
	var all []records.Lease
	if holder, p.err = f.o.Leases.Hold(ctx, own); p.err == nil {
		all, p.err = f.o.Leases.Leases(ctx, kindNode)
	}
	if p.err != nil { // the store reports that
		p.steady, p.at = false, time.Time{}
		return
	}
	if p.takenBy = holder; holder == own.Holder {
		p.takenBy = ""
	}
	now := time.Now()
	if now.Sub(p.at) > f.o.Lease/2 {
		p.since = now
	}
	p.at, p.steady = now, now.Sub(p.since) >= f.o.Lease
	p.states = statesOf(all)
}

func statesOf(leases []records.Lease) map[string]State {
	states := map[string]State{}
	for _, l := range leases {
		switch {
		case l.For < -forgetAfter:
			states[l.Key] = gone
		case l.For <= 0:
			states[l.Key] = Dead
		case string(l.Note) == string(Draining):
			states[l.Key] = Draining
		default:
			states[l.Key] = Alive
		}
	}
	return states
}

// Leave moves the node's channels to others that have room, because it is about to stop. What has no other place stays,
// and continues when the node is back.
func (f *Fleet) Leave(ctx context.Context) {
	f.stopping.Store(true)
	if f.beat(ctx); !f.pulse.Load().holds() {
		return
	}
	if err := f.evacuate(ctx, f.o.Name); err != nil {
		f.o.Log.Warn("stopping: channels cannot be handed over, and move when this node's lease expires (fleet.lease)", "error", err)
	}
}
