package node

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"weir/cmd/weir/node/admin"
	"weir/cmd/weir/node/secrets"
	"weir/edge/acme"
	"weir/edge/census"
	"weir/edge/cluster"
	"weir/edge/keys"
	"weir/edge/members"
	"weir/edge/purge"
	"weir/edge/streamlimit"
	"weir/internal/web"
)

// peerHandler answers other edges on the peer listener.
type peerHandler struct {
	verify  func(*web.Request) error // that the request comes from a member of the cluster
	objects web.Handler              // what viewers of other edges request, and the cluster's records

	drain, revocations, sessions, streams, census, acme, history, machine, secrets web.Handler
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
	case (req.Path == streamlimit.PlacesPath || req.Path == streamlimit.PlaysPath) && req.Method == http.MethodPost:
		return h.streams
	case req.Path == census.Path && req.Method == http.MethodPost:
		return h.census
	case req.Path == acme.Path && req.Method == http.MethodPost:
		return h.acme
	case req.Path == admin.PeerDrainPath && req.Method == http.MethodPost && !req.Header.Has("CDN-Loop"):
		return h.drain
	case req.Path == secrets.PeerPath && req.Method == http.MethodPost && !req.Header.Has("CDN-Loop"):
		return h.secrets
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

// A localLedger stands in for the cluster of an edge that has none: its records are for this edge
// alone.
type localLedger struct {
	edge    string
	records *clusterRecords

	mu  sync.Mutex // guards what follows
	run uint64
	seq uint64
}

// Issue applies a record.
func (l *localLedger) Issue(_ context.Context, kind byte, payload []byte) (cluster.Record, error) {
	l.mu.Lock()
	if l.run == 0 {
		l.run = uint64(time.Now().UnixNano())
	}
	l.seq++
	r := cluster.Record{Node: l.edge, Run: l.run, Seq: l.seq, Kind: kind, Payload: payload}
	l.mu.Unlock()
	l.records.apply(r)
	return r, nil
}

// Await returns at once: Issue has applied r.
func (l *localLedger) Await(_ context.Context, r cluster.Record) []cluster.Ack { return l.Acks(r) }

// Acks says that this edge has applied r.
func (l *localLedger) Acks(cluster.Record) []cluster.Ack {
	return []cluster.Ack{{Member: l.edge, Done: true}}
}
