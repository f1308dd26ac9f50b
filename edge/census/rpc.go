package census

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/cluster/ledger"
	"weir/edge/history"
	"weir/internal/transport/web"
)

// Path is where edges exchange counts of viewers, on their peer listeners. They use POST.
const Path = "/-/viewers"

const (
	requestTimeout = 2 * time.Second // for one response
	maxRequest     = 64 << 10        // what a peer listener takes
	maxResponse    = audience.MaxForm
)

// A request comes from another edge, in JSON.
type request struct {
	Seal string `json:"seal,omitempty"` // the ID of a [sealer]: seal the response with it

	Snapshot bool        `json:"snapshot,omitempty"` // send it
	Samples  int         `json:"samples,omitempty"`  // thinned to so many samples; 0: with all
	Collect  *collection `json:"collect,omitempty"`
	History  *span       `json:"history,omitempty"`

	Slot    int64    `json:"slot,omitempty"`
	Counts  []count  `json:"counts,omitempty"`  // take them for that slot
	Pages   [][]byte `json:"pages,omitempty"`   // take them
	Digests *digests `json:"digests,omitempty"` // of the sender's book: say in what yours differs
	Want    []uint64 `json:"want,omitempty"`    // send the pages with these IDs

	// About the pages of the history.
	Notice *notice       `json:"notice,omitempty"` // the sender's: send yours
	Digest bool          `json:"digest,omitempty"` // send that of each day
	List   *int64        `json:"list,omitempty"`   // those of the day that starts then
	Fetch  []history.Ref `json:"fetch,omitempty"`  // send the first of them
	Offer  []history.Ref `json:"offer,omitempty"`  // list those that you lack
	Piece  *piece        `json:"piece,omitempty"`  // take it
	Query  *remoteQuery  `json:"query,omitempty"`

	Relay []relayed `json:"relay,omitempty"` // send the collection, or the counts and pages, on to these edges
}

// A response is one line of JSON, and after it the wire form of the snapshot if that was requested.
type response struct {
	Reading *reading `json:"reading,omitempty"`
	History []int    `json:"history,omitempty"`
	Pages   [][]byte `json:"pages,omitempty"`
	Digests *digests `json:"digests,omitempty"`
	Refs    []ref    `json:"refs,omitempty"` // of the pages whose digests differ

	Notice  *notice          `json:"notice,omitempty"`
	Days    map[int64]uint64 `json:"days,omitempty"` // their digests
	Listed  []history.Ref    `json:"listed,omitempty"`
	Fetched []*history.Page  `json:"fetched,omitempty"` // nil: it is gone
	Result  *remoteResult    `json:"result,omitempty"`

	Relayed []relayed `json:"relayed,omitempty"` // the edges that have responded; the reading and the snapshot are those of all
	Twice   []int     `json:"twice,omitempty"`   // of the channels of that snapshot

	snapshot *audience.Snapshot
	sealed   bool // it has come so
}

// Serve responds to another edge whose signature was verified.
func (c *Census) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	body, err := ledger.ReadLetter(req, maxRequest)
	if err != nil {
		return nil, err
	}
	var q request
	var a *response
	seal, err := c.client.read(body, &q)
	if err == nil {
		a, err = c.respond(&q)
	}
	if err != nil {
		return nil, &web.Error{Status: http.StatusBadRequest, Reason: "form", Err: err}
	}
	if err := c.share(ctx, &q, a); err != nil {
		return nil, fmt.Errorf("the history of viewers: %w", err)
	}
	if len(q.Relay) > 0 {
		c.relay(ctx, &q, a)
	}
	text, err := json.Marshal(a)
	if err != nil {
		return nil, err
	}
	text = append(text, '\n')
	if a.snapshot != nil && q.Samples > 0 {
		a.snapshot = a.snapshot.Thinned(q.Samples)
	}
	if a.snapshot != nil {
		text = a.snapshot.Append(text)
	}
	return web.NewResponse(http.StatusOK, web.Bytes(seal.seal(text)), "Cache-Control", "no-store"), nil
}

// A client makes requests to other edges, and has the secrets for theirs.
type client struct{ secrets func() []string }

func (o *Options) client() client {
	if o.ClusterSecrets == nil {
		return client{func() []string { return nil }}
	}
	return client{o.ClusterSecrets}
}

// read parses another edge's request, and returns the sealer of its response, which may be nil.
func (c client) read(body []byte, q *request) (*sealer, error) {
	if err := json.Unmarshal(body, q); err != nil {
		return nil, err
	}
	seal, err := c.sealerOf(q)
	if err == nil && q.Piece != nil && q.Piece.Sealed {
		q.Piece.Data, err = seal.open(q.Piece.Data)
	}
	return seal, err
}

func (c client) query(ctx context.Context, p cluster.Peer, q *request) (*response, error) {
	return c.queryWithin(ctx, requestTimeout, p, q)
}

func (c client) queryWithin(ctx context.Context, limit time.Duration, p cluster.Peer, q *request) (*response, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no response within %v", limit))
	defer cancel()
	text, sealed, err := c.exchange(ctx, p, *q)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	if err != nil {
		return nil, err
	}
	line, form, _ := bytes.Cut(text, []byte("\n"))
	a := response{sealed: sealed}
	if err = json.Unmarshal(line, &a); err == nil && q.Snapshot {
		if a.snapshot, err = audience.ParseSnapshot(form); err == nil {
			a.snapshot.Edge = p.Name()
			for i := range min(len(a.Twice), len(a.snapshot.Channels)) {
				a.snapshot.Channels[i].Twice = max(a.Twice[i], 0)
			}
		}
	}
	if err != nil {
		return nil, fmt.Errorf("its response is not understood: %w", err)
	}
	return &a, nil
}

// exchange returns the text of a peer's response, and whether that has come sealed.
func (c client) exchange(ctx context.Context, p cluster.Peer, q request) (text []byte, sealed bool, _ error) {
	seal := c.sealerInUse()
	if seal != nil {
		q.Seal = seal.id
	}
	if q.Piece != nil && q.Piece.Sealed {
		q.Piece = new(*q.Piece)
		q.Piece.Data = seal.seal(q.Piece.Data)
	}
	body, err := json.Marshal(&q)
	if err != nil {
		return nil, false, err
	}
	text, _, err = web.Fetch(ctx, cluster.Aside(p), ledger.Letter(Path, body), maxResponse+sealOverhead)
	if err != nil || !isSealed(text) {
		return text, false, err
	}
	text, err = seal.open(text)
	return text, true, err
}

// each calls f for all peers at once, and waits for them. With a limit, silent peers would use up the time of those
// that wait behind them. The cluster bounds how many peers there are.
func each(peers []cluster.Peer, f func(i int, p cluster.Peer)) {
	var wg sync.WaitGroup
	for i, p := range peers {
		wg.Go(func() { f(i, p) })
	}
	wg.Wait()
}
