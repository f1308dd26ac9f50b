package node

import (
	"context"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge"
	"weir/internal/base/loop"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

const (
	// spareConnections are as many as the first viewer of a channel needs at once, for its video and its audio.
	spareConnections = 8
	// spareEvery is well below the time for which idle connections are kept.
	spareEvery = 20 * time.Second

	// An origin responds at warmUpPath with warmUpBytes, once on each connection. That saves its first segment four round trips.
	warmUpPath  = "/-/warm-up"
	warmUpBytes = 256 << 10
	// maxWarm is how many connections an origin remembers, for warmFor at most. A client's port may come again.
	maxWarm = 1 << 14
	warmFor = 10 * time.Minute
)

// keepSpareConnections has an edge that is far from its origins keep connections to them open, until ctx is done. A new one
// costs two round trips, and its congestion window takes several more to open.
func (e *edgeNode) keepSpareConnections(ctx context.Context) error {
	var next time.Time
	for now := range loop.OnBeat(ctx, time.Second) {
		if !e.transport.TooFarForLowLatency() || now.Before(next) {
			continue
		}
		next = now.Add(spareEvery)
		if !openConnections(ctx, e.origins.List()) {
			next = now.Add(warmFor)
		}
	}
	return nil
}

// openConnections sends each origin requests at the same time, so that each takes a connection of its own. It
// returns false if responses began and did not end in time, since such a path has no room to spare.
func openConnections(ctx context.Context, origins []edge.Origin) bool {
	ctx, cancel := context.WithTimeout(upstream.Polling(ctx), spareEvery/4)
	defer cancel()
	var requests sync.WaitGroup
	var slow atomic.Bool
	for _, o := range origins {
		for range spareConnections {
			requests.Go(func() {
				_, status, err := web.Fetch(ctx, o.Handler, &web.Request{Method: http.MethodGet, Path: warmUpPath}, warmUpBytes)
				if status == http.StatusOK && err != nil && ctx.Err() != nil { // probes report other failures
					slow.Store(true)
				}
			})
		}
	}
	requests.Wait()
	return !slow.Load()
}

// A warmer opens the congestion windows of far edges' spare connections, and passes all other requests on.
type warmer struct {
	next web.Handler

	mu    sync.Mutex // guards what follows
	warm  map[netip.AddrPort]bool
	since time.Time // of warm
}

// Serve implements [web.Handler].
func (w *warmer) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Path != warmUpPath {
		return w.next.Serve(ctx, req)
	}
	var padding []byte
	if w.isCold(req.Remote) {
		padding = make([]byte, warmUpBytes)
	}
	return web.NewResponse(http.StatusOK, web.Bytes(padding), "Cache-Control", "no-store"), nil
}

// isCold reports whether this is the first such request of a connection.
func (w *warmer) isCold(remote netip.AddrPort) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.warm) >= maxWarm || time.Since(w.since) > warmFor {
		w.warm, w.since = map[netip.AddrPort]bool{}, time.Now()
	}
	wasWarm := w.warm[remote]
	w.warm[remote] = true
	return !wasWarm
}
