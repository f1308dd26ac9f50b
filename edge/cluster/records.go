package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weir/edge/cluster/ledger"
	"weir/internal/transport/web"
)

// A Record is a message that all members apply, such as a purge. See [Cluster.Issue].
type Record = ledger.Record

// MaxPayload is the largest payload of a record, in bytes.
const MaxPayload = ledger.MaxPayload

// others gives the ledger access to the members.
type others struct{ *Cluster }

// Others implements [ledger.Members].
func (o others) Others() (names []string) {
	for _, m := range o.view.Load().members {
		if !m.self && m.peer != nil {
			names = append(names, m.name)
		}
	}
	return names
}

// Issue sends a record to all members. It is applied here when Issue returns; [Cluster.Await]
// waits for the others. Payload must not be changed any more.
func (c *Cluster) Issue(ctx context.Context, kind byte, payload []byte) (Record, error) {
	r, err := c.ledger.Issue(ctx, kind, payload)
	if err != nil {
		return r, fmt.Errorf("cluster: %w", err)
	}
	return r, nil
}

// Revise is [ledger.Ledger.Revise].
func (c *Cluster) Revise(revise func(Record) []byte) { c.ledger.Revise(revise) }

// An Ack says whether a member has applied a record, as far as this node knows.
type Ack struct {
	Member string
	Done   bool
}

// Acks returns the acknowledgements of all members that are alive now, by name.
func (c *Cluster) Acks(r Record) (acks []Ack) {
	for _, m := range c.view.Load().members {
		acks = append(acks, Ack{m.name, c.ledger.Acknowledged(m.name, r)})
	}
	return acks
}

// checkMembers is how often Await looks whether a member that it waits for has gone.
const checkMembers = 250 * time.Millisecond

// Await waits until all members have applied r, or ctx is done, and returns who has.
func (c *Cluster) Await(ctx context.Context, r Record) []Ack {
	for {
		changed := c.ledger.Changed()
		acks := c.Acks(r)
		if !slices.ContainsFunc(acks, func(a Ack) bool { return !a.Done }) {
			return acks
		}
		look := time.NewTimer(checkMembers)
		select {
		case <-changed:
		case <-look.C:
		case <-ctx.Done():
			look.Stop()
			return acks
		}
		look.Stop()
	}
}

// Heard returns a sum that identifies all records that this node has received; 0: none.
func (c *Cluster) Heard() uint64 { return c.ledger.Received() }

// Applied reports whether all records that another node has received, by what its Heard
// returned, are applied here. False may mean that it is not known.
func (c *Cluster) Applied(heard uint64) bool { return c.ledger.Applied(heard) }

// Exchange answers a request for records from another member, once those that it brings are
// applied here.
func (c *Cluster) Exchange(ctx context.Context, req *web.Request) (*web.Response, error) {
	return c.ledger.Exchange(ctx, req)
}

// Catch sends the named member all records that it lacks, and waits until it has applied them.
func (c *Cluster) Catch(ctx context.Context, name string) error { return c.ledger.Catch(ctx, name) }

// NotifyMsg implements [memberlist.Delegate].
func (d delegate) NotifyMsg(p []byte) {
	switch {
	case len(p) > 0 && p[0] == messageNote:
		d.c.receiveNote(p)
	case len(p) > 0 && p[0] == messageRelay:
		d.c.relayNote(p)
	default:
		d.c.ledger.Receive(p)
	}
}

// GetBroadcasts implements [memberlist.Delegate].
func (d delegate) GetBroadcasts(overhead, limit int) [][]byte {
	d.c.shedBacklog()
	messages := d.c.ledger.Broadcasts(overhead, limit)
	if r := d.c.pacer.run.Load(); r != nil {
		r.rounds.schedule(len(messages) == 0 && r.queue.NumQueued() == 0)
	}
	return messages
}

// LocalState implements [memberlist.Delegate].
func (d delegate) LocalState(bool) []byte { return d.c.ledger.State() }

// MergeRemoteState implements [memberlist.Delegate].
func (d delegate) MergeRemoteState(p []byte, _ bool) { d.c.ledger.Merge(p) }
