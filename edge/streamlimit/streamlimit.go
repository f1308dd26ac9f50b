// Package streamlimit enforces how many concurrent streams a customer may have in a cluster of edges.
//
// It promises that no viewer is refused because an edge did not count.
//
// Its exported names are for cmd/weir, and may change in any release.
package streamlimit

import (
	"context"
	"hash/maphash"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cluster"
	"weir/edge/cluster/ledger"
	"weir/edge/streams"
	"weir/internal/loop"
	"weir/internal/web"
)

// PlacesPath is where an edge reports to others, on their peer listeners, at which places their
// customers watch.
const PlacesPath = "/-/streams"

const (
	reportInterval = time.Second
	reportTimeout  = 2 * time.Second // for one peer to answer
	reportsAtOnce  = 100             // about how many edges get a report in each interval
	maxPlaces      = 1 << 20         // at this edge, and as many that it counts
)

// A Limiter enforces how many concurrent streams a customer may have. Each edge reports its
// customers' streams to the one edge of the cluster that counts them, which answers with those that
// end.
type Limiter struct {
	Places *streams.Places // at this edge
	Plays  *streams.Plays  // likewise, of those whose streams are counted by device and channel

	counter *streams.Counter
	judge   *streams.Judge
	ended   prometheus.Counter
	keeper  func(key string) (peer cluster.Peer, self bool) // which edge counts
	newest  func() bool                                     // the newest place is refused, not the oldest
	log     *slog.Logger

	edges func() int // how many the cluster has
	order maphash.Seed
	// Only Run uses these.
	ticks  uint64
	passed map[string]time.Time // until when an edge is not asked to count plays
}

// Options configures a Limiter. All but Registerer must be given.
type Options struct {
	Keeper       func(key string) (peer cluster.Peer, self bool) // which edge counts
	Edges        func() int                                      // how many the cluster has
	RefuseNewest func() bool                                     // the newest stream is refused, instead of ending the oldest
	Log          *slog.Logger
	Registerer   prometheus.Registerer
}

// New returns a Limiter without streams.
func New(o Options) *Limiter {
	l := &Limiter{Places: streams.NewPlaces(maxPlaces), counter: streams.NewCounter(maxPlaces), keeper: o.Keeper, newest: o.RefuseNewest, log: o.Log,
		Plays: streams.NewPlays(maxPlaces, streams.ID(rand.Uint64())), judge: streams.NewJudge(maxPlaces), passed: map[string]time.Time{},
		edges: o.Edges, order: maphash.MakeSeed()}
	l.ended = newMetrics(o.Registerer, l)
	return l
}

// Run reports streams until ctx is done.
func (l *Limiter) Run(ctx context.Context) error {
	for range loop.Every(ctx, reportInterval) {
		l.Report(ctx)
	}
	return nil
}

// Report makes one round of Run.
func (l *Limiter) Report(ctx context.Context) {
	l.report(ctx)
	l.reportPlays(ctx)
}

func (l *Limiter) report(ctx context.Context) {
	now := time.Now()
	l.ticks++
	due := l.Places.DueOf(now, l.inTurn)
	if len(due) == 0 {
		return
	}
	own := due[:0:0]
	others := map[cluster.Peer][]streams.Report{}
	for _, r := range due {
		peer, self := l.keeperOf(r.Customer)
		if self || peer == nil {
			own = append(own, r)
			continue
		}
		others[peer] = append(others[peer], r)
	}
	l.end(own, l.count(own, now))
	var reporting sync.WaitGroup
	for peer, reports := range others {
		reporting.Go(func() {
			for len(reports) > 0 && ctx.Err() == nil {
				some := reports[:min(len(reports), streams.MaxReports)]
				reports = reports[len(some):]
				ended, err := sendReports(ctx, peer, some)
				if err != nil { // no viewer is refused because an edge did not count
					l.log.Debug("an edge did not count streams", "peer", peer.Name(), "error", err)
					return
				}
				l.end(some, ended)
			}
		})
	}
	reporting.Wait()
}

func (l *Limiter) keeperOf(customer streams.ID) (peer cluster.Peer, self bool) {
	return l.keeper(PlacesPath + "/" + strconv.FormatUint(uint64(customer), 16))
}

// inTurn reports whether the edge that counts a customer's streams gets a report now. In a large cluster the
// edges take turns, in another order on each edge.
func (l *Limiter) inTurn(customer streams.ID) bool {
	if l.turns() <= 1 {
		return true
	}
	peer, self := l.keeperOf(customer)
	return self || l.hasTurn(peer)
}

func (l *Limiter) turns() uint64 { return max(uint64(l.edges()+reportsAtOnce-1)/reportsAtOnce, 1) }

func (l *Limiter) hasTurn(peer cluster.Peer) bool {
	turns := l.turns()
	return peer == nil || maphash.String(l.order, peer.Name())%turns == l.ticks%turns
}

// end notes which of the reported streams end.
func (l *Limiter) end(reports []streams.Report, ended []streams.ID) {
	l.ended.Add(float64(l.Places.Judged(reports, ended)))
}

// count returns which of the reported streams end.
func (l *Limiter) count(reports []streams.Report, now time.Time) (ended []streams.ID) {
	return l.counter.Count(reports, l.newest(), now)
}

func sendReports(ctx context.Context, peer web.Handler, reports []streams.Report) ([]streams.ID, error) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	text, _, err := web.Fetch(ctx, peer, ledger.Letter(PlacesPath, streams.AppendReports(nil, reports)), streams.MaxMessage)
	if err != nil {
		return nil, err
	}
	return streams.ParseIDs(text)
}

// Serve answers the reports of another edge with the streams that end.
func (l *Limiter) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	body, err := ledger.ReadLetter(req, streams.MaxMessage)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	if req.Path == PlaysPath {
		return l.servePlays(body, now)
	}
	reports, err := streams.ParseReports(body, now)
	if err != nil {
		return nil, &web.Error{Status: http.StatusBadRequest, Reason: "form", Err: err}
	}
	return web.NewResponse(http.StatusOK, web.Bytes(streams.AppendIDs(nil, l.count(reports, now))), "Cache-Control", "no-store"), nil
}
