// Package streamlimit enforces how many concurrent streams a customer may have in a cluster of edges. Each edge reports
// its customers' streams to the one edge that counts them, which responds with those that end.
//
// It promises that no viewer waits for a report, and that none is refused because an edge did not count.
package streamlimit

import (
	"context"
	"hash/maphash"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cluster"
	"weir/internal/base/loop"
	"weir/internal/protocol/streams"
	"weir/internal/transport/web"
)

// The paths on the peer listener that take reports. Edges of all releases use them.
const (
	ByAddressPath = "/-/streams" // for streams that are counted by address
	PlaysPath     = "/-/plays"   // for streams that are counted by device and channel
)

const (
	reportInterval = time.Second
	reportsAtOnce  = 100     // about how many edges get a report in each interval
	maxStreams     = 1 << 20 // of each kind at this edge, and as many that it counts
)

// Options configures a Limiter. All but Registerer must be given.
type Options struct {
	Keeper       func(key string) (peer cluster.Peer, self bool) // the edge that is responsible for a key
	Edges        func() int                                      // how many the cluster has
	RefuseNewest func() bool                                     // the newest stream is refused, instead of ending the oldest
	Log          *slog.Logger
	Registerer   prometheus.Registerer
}

// A Limiter reports the streams of one edge, and counts those that other edges report to it.
type Limiter struct {
	ByAddress *streams.ByAddress // the streams at this edge that are counted by address
	Plays     *streams.Plays     // those that are counted by device and channel

	o         Options
	byAddress *exchange[streams.Report, []streams.ID]
	plays     *exchange[streams.Note, []streams.Verdict]
	ended     prometheus.Counter
	turns     turns // only Report uses it
}

// New returns a Limiter without streams.
func New(o Options) *Limiter {
	l := &Limiter{
		ByAddress: streams.NewByAddress(maxStreams),
		Plays:     streams.NewPlays(maxStreams, streams.ID(rand.Uint64())),
		o:         o,
		turns:     turns{order: maphash.MakeSeed()},
	}
	counter := streams.NewCounter(maxStreams)
	judge := streams.NewJudge(maxStreams)
	l.byAddress = newExchange(o, byAddressProtocol(l.ByAddress, counter))
	l.plays = newExchange(o, playsProtocol(l.Plays, judge))
	here := func() int { return l.ByAddress.Len() + l.Plays.Len() }
	counted := func() int { return counter.Len() + judge.Len() }
	l.ended = newMetrics(o.Registerer, here, counted)
	return l
}

// Run reports streams until ctx is done.
func (l *Limiter) Run(ctx context.Context) error {
	for range loop.Every(ctx, reportInterval) {
		l.Report(ctx)
	}
	return nil
}

// Report makes one round of Run. The caller makes one call at a time.
func (l *Limiter) Report(ctx context.Context) {
	l.turns.advance(l.o.Edges())
	l.byAddress.report(ctx, &l.turns, l.ended)
	l.plays.report(ctx, &l.turns, l.ended)
}

// Serve responds to the reports of another edge with the streams that end.
func (l *Limiter) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	switch req.Path {
	case ByAddressPath:
		return l.byAddress.serve(req)
	case PlaysPath:
		return l.plays.serve(req)
	}
	return nil, web.Errorf(http.StatusNotFound, "this path takes no reports of streams")
}

// turns says which edges get a report in this round. In a large cluster they take turns, in another order on each edge.
type turns struct {
	order  maphash.Seed
	round  uint64
	period uint64 // rounds, in which each edge has one turn
}

// advance starts the next round in a cluster of that many edges.
func (t *turns) advance(edges int) {
	t.round++
	t.period = max(uint64(edges+reportsAtOnce-1)/reportsAtOnce, 1)
}

// includes reports whether it is the turn of an edge. That of this edge, which is nil, always is.
func (t *turns) includes(peer cluster.Peer) bool {
	return peer == nil || maphash.String(t.order, peer.Name())%t.period == t.round%t.period
}
