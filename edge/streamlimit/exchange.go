package streamlimit

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cluster"
	"weir/edge/cluster/ledger"
	"weir/internal/protocol/streams"
	"weir/internal/transport/web"
)

const (
	reportTimeout = 2 * time.Second  // for one edge to respond
	skipFor       = 30 * time.Second // how long an edge that did not count gets no reports
	maxCounters   = 16               // edges that are tried for a customer, before this one counts what it sees
)

// An exchange carries the reports of one protocol between edges.
type exchange[R, V any] struct {
	protocol[R, V]
	o Options

	// Until when an edge gets no reports, because it has failed. Only report uses it.
	skipped map[string]time.Time
}

func newExchange[R, V any](o Options, p protocol[R, V]) *exchange[R, V] {
	return &exchange[R, V]{protocol: p, o: o, skipped: map[string]time.Time{}}
}

// report sends the reports that are due to the edges whose turn it is, and applies their verdicts.
func (x *exchange[R, V]) report(ctx context.Context, turns *turns, ended prometheus.Counter) {
	now := time.Now()
	maps.DeleteFunc(x.skipped, func(_ string, until time.Time) bool { return now.After(until) })
	inTurn := func(customer streams.ID) bool { return turns.period == 1 || turns.includes(x.counterOf(customer)) }
	byCounter := map[cluster.Peer][]R{}
	for _, r := range x.due(now, inTurn) {
		peer := x.counterOf(x.customer(r))
		byCounter[peer] = append(byCounter[peer], r)
	}

	failed := make(chan string, len(byCounter))
	var reporting sync.WaitGroup
	for peer, reports := range byCounter {
		reporting.Go(func() {
			for batch := range slices.Chunk(reports, x.batchSize) {
				verdict, err := x.verdictOf(ctx, peer, batch)
				if err != nil { // no viewer is refused because an edge did not count
					x.o.Log.Debug("an edge did not count streams", "peer", peer.Name(), "error", err)
					failed <- peer.Name()
					return
				}
				ended.Add(float64(x.apply(batch, verdict, time.Now())))
			}
		})
	}
	reporting.Wait()
	close(failed)
	for name := range failed {
		x.skipped[name] = now.Add(skipFor)
	}
}

// counterOf returns the edge that counts a customer's streams; nil: this one. All edges try the same ones in the same order.
func (x *exchange[R, V]) counterOf(customer streams.ID) cluster.Peer {
	for try := range streams.ID(maxCounters) {
		peer, self := x.o.Keeper(x.path + "/" + strconv.FormatUint(uint64(customer+try), 16))
		if self || peer == nil {
			break
		}
		if _, skipped := x.skipped[peer.Name()]; !skipped {
			return peer
		}
	}
	return nil
}

// verdictOf has an edge count a batch of reports. If peer is nil, this edge counts them, which cannot fail.
func (x *exchange[R, V]) verdictOf(ctx context.Context, peer cluster.Peer, batch []R) (none V, _ error) {
	if peer == nil {
		return x.count(batch, x.o.RefuseNewest(), time.Now()), nil
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	letter := ledger.Letter(x.path, x.appendReports(nil, batch, time.Now()))
	body, _, err := web.Fetch(ctx, peer, letter, streams.MaxMessage)
	if err != nil {
		return none, err
	}
	return x.parseVerdict(body, len(batch))
}

// serve counts the reports of another edge.
func (x *exchange[R, V]) serve(req *web.Request) (*web.Response, error) {
	body, err := ledger.ReadLetter(req, streams.MaxMessage)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	reports, err := x.parseReports(body, now)
	if err != nil {
		return nil, &web.Error{Status: http.StatusBadRequest, Reason: "form", Err: err}
	}
	verdict := x.count(reports, x.o.RefuseNewest(), now)
	return web.NewResponse(http.StatusOK, web.Bytes(x.appendVerdict(nil, verdict)), "Cache-Control", "no-store"), nil
}
