package membership

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/protocol/api"
)

var errLeaving = api.Errorf(http.StatusServiceUnavailable, reasonUnknown, "this origin is leaving the service")

// An informer responds to the inquiries of other machines, and records what they say of themselves.
type informer struct {
	store      *store
	recorder   *recorder
	admissions *admissions
	registry   *registry // nil: the machine is no origin
	attendance *attendance
	ledger     Ledger
	log        *slog.Logger

	refusals faultlog.Log
}

// inform responds to a member's inquiry.
func (in *informer) inform(ctx context.Context, sender string, q inquiry) (news, error) {
	if in.store.state.Load().hasLeft() {
		return in.lastNews(sender, q)
	}
	from, err := in.registry.member(sender)
	if err != nil {
		return news{}, err
	}
	in.attendance.hear(sender, time.Now())
	if from.State == api.MachineJoining {
		err = in.admissions.complete(ctx, sender)
	} else if from.Role == api.PartOrigin {
		in.noteMove(ctx, from, q)
	} else {
		in.note(ctx, from, q)
	}
	if err != nil {
		return news{}, err
	}
	in.recorder.refreshRoster(ctx)
	return in.store.newsFor(from.Role, q, in.ledger)
}

// lastNews responds for an origin that is leaving, which decides and records nothing. It still names the other origins,
// since it may be the only one that an edge or an encoder knows.
func (in *informer) lastNews(sender string, q inquiry) (news, error) {
	from, known := in.registry.machine(sender)
	if !known || from.State != api.MachineJoined || from.Role == api.PartOrigin {
		return news{}, errLeaving
	}
	return in.store.newsFor(from.Role, q, in.ledger)
}

// note records what a machine says of itself. The machine gets its response also while the records take no change.
func (in *informer) note(ctx context.Context, was machine, q inquiry) {
	from := was
	if q.location.check() == nil {
		from.Address, from.Ports = q.Address, q.Ports
		in.migrateRecord(ctx, &from)
	}
	if q.Edge != "" && from.Role == api.PartEdge && q.Edge != from.edge() && len(q.Edge) <= maxEdgeName {
		from.Edge = q.Edge
	}
	if q.Drain != nil {
		from.Drain = *q.Drain
	}
	if q.Channels != nil {
		from.Channels = *q.Channels
	}
	if !from.Seen.IsZero() && time.Since(from.Seen) > seenEvery {
		from.Seen = timestamp()
	}
	if from == was {
		return
	}
	if err := in.registry.write(ctx, from.change()); err != nil {
		in.refusals.Logger(in.log, "note", "", time.Minute).Warn("the record of a machine cannot be updated, retrying", "node", from.Name, "error", err)
	}
}

// formerWithin is how long an origin tries the former address of another.
const formerWithin = 2 * time.Second

// noteMove records another origin's new address. That origin records it too, but a pair copies the record only by the new
// address. One that still responds at its former address has not moved, or can be copied from there.
func (in *informer) noteMove(ctx context.Context, was machine, q inquiry) {
	if q.Address == was.Address || q.location.check() != nil {
		return
	}
	trying, cancel := context.WithTimeout(ctx, formerWithin)
	defer cancel()
	if reaches(trying, "tcp", was.at(was.Ports.Join)) || ctx.Err() != nil {
		return
	}
	if now, _ := in.registry.machine(was.Key); now == was {
		in.note(ctx, was, q)
	}
}

// newsFor returns what a machine of a role lacks. The ledger may be nil.
func (st *store) newsFor(role string, q inquiry, ledger Ledger) (news, error) {
	s := st.state.Load()
	n := news{View: s.View.seenBy(role), Service: s.successorOf(q.Service)}
	if q.Roster != s.Roster.Digest && q.RosterVersion <= s.Roster.Version {
		n.Roster = &s.Roster
	}
	if ledger != nil && needsLedger(role) && !s.hasLeft() {
		n.Ledger = ledger.Digest()
	}
	if s.Shared.Version <= q.Shared {
		return n, nil
	}
	n.Shared = new(s.Shared.seenBy(role))
	var err error
	n.Contents, err = readFiles(keyPath(st.dir, sharedDir), n.Shared.Files)
	return n, err
}
