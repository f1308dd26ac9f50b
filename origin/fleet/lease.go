package fleet

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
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
	takenBy string // the machine of another node with this one's name
	// steady says that this node has reached the database for a whole lease without a pause. Until then an expired lease
	// may mean that the database was away, or that the fleet is starting.
	steady     bool
	recovering bool      // it has lost the database, and has not been steady since
	at, since  time.Time // of the last success, and of the first in a row
	database   string    // as in Options

	heard map[string]Placement // from another node, while this one did not reach the database
	asked int                  // how often it has asked for them
}

// differs reports whether p leads to another view than old.
func (p *pulse) differs(old *pulse) bool {
	return p.takenBy != old.takenBy || p.steady != old.steady || p.holds() != old.holds() || !maps.Equal(p.states, old.states) || !reflect.DeepEqual(p.heard, old.heard)
}

// holds reports whether the node has its lease.
func (p *pulse) holds() bool { return p.err == nil && p.takenBy == "" && p.states != nil }

// noteDatabase takes a change of the database for an outage, since the other nodes have yet to bring their leases there.
func (p *pulse) noteDatabase(now string) {
	if p.database != "" && p.database != now {
		p.at, p.recovering = time.Time{}, true
	}
	p.database = now
}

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
func (f *Fleet) beat(life context.Context) {
	f.beating.Lock()
	defer f.beating.Unlock()
	defer loop.Wake(f.wake)
	ctx, cancel := context.WithTimeout(life, f.o.Lease/2)
	defer cancel()
	p := *f.pulse.Load()
	defer f.pulse.Store(&p)
	own := records.Lease{Kind: kindNode, Key: f.o.Name, Holder: f.o.Machine, Note: []byte(Alive), For: f.o.Lease}
	if f.stopping.Load() {
		own.Note = []byte(Draining)
	}
	var holder string
	var all []records.Lease
	holder, p.err = f.o.Leases.Hold(ctx, own)
	if p.err == nil {
		all, p.err = f.o.Leases.Leases(ctx, kindNode)
	}
	if p.err != nil { // the store reports that
		p.steady, p.at = false, time.Time{}
		p.recovering = true
		f.hear(life, &p)
		return
	}
	if f.o.Database != nil {
		p.noteDatabase(f.o.Database())
	}
	p.takenBy = holder
	if holder == own.Holder {
		p.takenBy = ""
	}
	now := time.Now()
	if now.Sub(p.at) > f.o.Lease/2 {
		p.since = now
	}
	p.at, p.steady = now, now.Sub(p.since) >= f.o.Lease
	if p.steady {
		p.heard, p.recovering = nil, false
	}
	states := statesOf(all)
	if p.recovering {
		keepAlive(states, p.states)
	}
	p.states = states
}

// keepAlive gives the nodes whose leases have expired the states that they had before an outage of the database, since
// they may only reconnect later than this one. before is nil in a node that has started during the outage.
func keepAlive(states, before map[string]State) {
	for name, s := range before {
		if _, listed := states[name]; !listed { // the database has lost its lease
			states[name] = s
		}
	}
	for name, s := range states {
		switch {
		case s != Dead:
		case before == nil:
			states[name] = Alive
		case before[name] != "":
			states[name] = before[name]
		}
	}
}

// maxPlacements bounds the bytes of all placements.
const maxPlacements = 64 << 20

// hear asks the next of the other nodes where the channels are. If only this node has lost the database, its channels
// move, and it has to pass on what their publishers still push to it.
func (f *Fleet) hear(ctx context.Context, p *pulse) {
	v := f.view.Load()
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(v.nodes)), func(name string) bool { return name == f.o.Name || v.state(name) == Dead })
	if len(others) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, f.o.Lease/4)
	defer cancel()
	p.asked++
	other := f.o.Dial(v.nodes[others[p.asked%len(others)]].value.Address)
	text, _, err := web.Fetch(ctx, other, &web.Request{Method: http.MethodGet, Path: "/" + string(placements)}, maxPlacements)
	var heard map[string]Placement
	if err == nil && json.Unmarshal(text, &heard) == nil { // else that node has no database either, or is away
		p.heard = heard
	}
}

// tell responds to [Fleet.hear].
func (f *Fleet) tell(context.Context, *web.Request) (*web.Response, error) {
	v, all := f.view.Load(), map[string]Placement{}
	if !v.pulse.holds() {
		return web.NewResponse(http.StatusServiceUnavailable, nil), nil
	}
	for name, s := range v.placed.All() {
		all[name] = s.value
	}
	return web.NewResponse(http.StatusOK, web.Bytes(encode(all))), nil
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

// together is how far apart nodes may be stopped, and still hand no channels to each other.
const together = 200 * time.Millisecond

// Leave moves the node's channels to others that have room, because it is about to stop. What has no other node group stays,
// and continues when the node is back.
func (f *Fleet) Leave(ctx context.Context) {
	f.stopping.Store(true)
	f.beat(ctx)
	backoff.Sleep(ctx, together)
	f.beat(ctx)
	if !f.pulse.Load().holds() {
		return
	}
	if err := f.evacuate(ctx, f.o.Name); err != nil {
		f.o.Log.Warn("stopping: channels cannot be handed over, and move when this node's lease expires (fleet.lease)", "error", err)
	}
}

// release ends the lease of a node that has left, so that its name is free for a new container at once.
func (f *Fleet) release(ctx context.Context) {
	if !f.stopping.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), together)
	defer cancel()
	_, _ = f.o.Leases.Hold(ctx, records.Lease{Kind: kindNode, Key: f.o.Name, Holder: f.o.Machine}) // or else it expires
}
