package edgenode

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"

	"weir/edge/acme"
	"weir/edge/census"
	"weir/edge/cluster"
	"weir/edge/keys"
	"weir/edge/members"
	"weir/edge/purge"
	"weir/edge/streamlimit"
	"weir/internal/protocol/profile"
	"weir/internal/transport/web"
	"weir/node/control/reports"
	"weir/node/control/secrets"
	"weir/node/operations/admin"
)

// peerHandler answers other edges on the peer listener.
type peerHandler struct {
	verify  func(*web.Request) error // that the request comes from a member of the cluster
	objects web.Handler              // what viewers of other edges request, and the cluster's records

	drain, revocations, sessions, streams, census, acme, history, machine, secrets, logins web.Handler
}

// Serve implements [web.Handler].
func (h *peerHandler) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	own := h.route(req)
	if own == nil {
		return h.objects.Serve(ctx, req) // which verifies it
	}
	if err := h.verify(req); err != nil {
		return web.ErrorResponse(err), nil
	}
	resp, err := own.Serve(ctx, req)
	if err != nil {
		return web.ErrorResponse(err), nil
	}
	return resp, nil
}

// route returns what answers requests of the edges themselves; nil: it is one for an object. Viewers
// may request any path: a request on behalf of one has CDN-Loop.
func (h *peerHandler) route(req *web.Request) web.Handler {
	switch {
	case (req.Path == streamlimit.ByAddressPath || req.Path == streamlimit.PlaysPath) && req.Method == http.MethodPost:
		return h.streams
	case req.Path == census.Path && req.Method == http.MethodPost:
		return h.census
	case req.Path == acme.Path && req.Method == http.MethodPost:
		return h.acme
	case req.Path == admin.PeerDrainPath && req.Method == http.MethodPost && !req.Header.Has("CDN-Loop"):
		return h.drain
	case req.Path == secrets.PeerPath && req.Method == http.MethodPost && !req.Header.Has("CDN-Loop"):
		return h.secrets
	case req.Path == profile.Path && req.Method == http.MethodPost && !req.Header.Has("CDN-Loop"):
		return h.logins
	case req.Path == admin.PeerMachinePath && reports.AsksLogouts(req):
		return h.machine
	case req.Method != http.MethodGet || req.Header.Has("CDN-Loop"):
		return nil
	case req.Path == keys.RevocationsPath:
		return h.revocations
	case req.Path == members.SessionsPath:
		return h.sessions
	case req.Path == admin.PeerHistoryPath:
		return h.history
	case req.Path == admin.PeerMachinePath:
		return h.machine
	}
	return nil
}

// clusterRecords are the operators' commands to a cluster, as its edges apply them.
type clusterRecords struct {
	purges      *purge.Applier
	revocations *keys.Revocations
	log         *slog.Logger
}

func (r *clusterRecords) apply(one cluster.Record) {
	switch one.Kind {
	case purge.RecordKind:
		r.purges.Apply(one)
	case keys.RevocationRecord:
		r.revocations.Apply(one)
	default:
		r.log.Warn("a record of the cluster was ignored: its kind is not known to this version", "edge", one.Node)
	}
}

// lost is called when there were records that no edge remembers any more.
func (r *clusterRecords) lost() {
	r.revocations.LostRecords()
	r.purges.LostRecords()
}

// An edgeLedger issues records to the edge's cluster. While there is none, they are for this edge alone.
type edgeLedger struct {
	edge    string
	records *clusterRecords
	seat    *members.Seat

	run uint64 // marks the records for this edge alone
	seq atomic.Uint64
}

// Issue applies a record, and sends it to the other edges.
func (l *edgeLedger) Issue(ctx context.Context, kind byte, payload []byte) (cluster.Record, error) {
	if c := l.seat.Cluster(); c != nil {
		return c.Issue(ctx, kind, payload)
	}
	r := cluster.Record{Node: l.edge, Run: l.run, Seq: l.seq.Add(1), Kind: kind, Payload: payload}
	l.records.apply(r)
	return r, nil
}

// clusterOf returns the cluster that has r; nil: the edge was alone when it issued r.
func (l *edgeLedger) clusterOf(r cluster.Record) *cluster.Cluster {
	if r.Node == l.edge && r.Run == l.run && r.Seq <= l.seq.Load() {
		return nil
	}
	return l.seat.Cluster()
}

// Await waits until all edges that r is for have applied it.
func (l *edgeLedger) Await(ctx context.Context, r cluster.Record) []cluster.Ack {
	if c := l.clusterOf(r); c != nil {
		return c.Await(ctx, r)
	}
	return l.Acks(r)
}

// Acks says which edges have applied r.
func (l *edgeLedger) Acks(r cluster.Record) []cluster.Ack {
	if c := l.clusterOf(r); c != nil {
		return c.Acks(r)
	}
	return []cluster.Ack{{Member: l.edge, Done: true}}
}
