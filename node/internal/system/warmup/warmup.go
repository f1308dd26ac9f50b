// Package warmup opens the congestion windows of a far edge's spare connections to its origins.
//
// It promises that an origin sends the padding for that only once on each connection.
package warmup

import (
	"context"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

const (
	// spareConnections are as many as the first viewer of a channel needs at once, for its video and its audio.
	spareConnections = 8
	// SpareEvery is well below the time for which idle connections are kept.
	SpareEvery = 20 * time.Second

	// An origin responds at path with warmUpBytes, once on each connection. That saves its first segment four round trips.
	path        = "/-/warm-up"
	warmUpBytes = 256 << 10
	// maxWarm is how many connections an origin remembers, for WarmFor at most. A client's port may come again.
	maxWarm = 1 << 14
	WarmFor = 10 * time.Minute
)

// OpenConnections sends each origin requests at the same time, so that each takes a connection of its own. It
// returns false if responses began and did not end in time, since such a path has no room to spare.
func OpenConnections(ctx context.Context, origins []edge.Origin) bool {
	ctx, cancel := context.WithTimeout(upstream.Polling(ctx), SpareEvery/4)
	defer cancel()
	var requests sync.WaitGroup
	var slow atomic.Bool
	for _, o := range origins {
		for range spareConnections {
			requests.Go(func() {
				_, status, err := web.Fetch(ctx, o.Handler, &web.Request{Method: http.MethodGet, Path: path}, warmUpBytes)
				if status == http.StatusOK && err != nil && ctx.Err() != nil { // probes report other failures
					slow.Store(true)
				}
			})
		}
	}
	requests.Wait()
	return !slow.Load()
}

// A Handler opens the congestion windows of far edges' spare connections, and passes all other requests on.
type Handler struct {
	Next web.Handler

	mu    sync.Mutex // guards what follows
	warm  map[netip.AddrPort]bool
	since time.Time // of warm
}

// Serve implements [web.Handler].
func (w *Handler) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Path != path {
		return w.Next.Serve(ctx, req)
	}
	var padding []byte
	if w.isCold(req.Remote) {
		padding = make([]byte, warmUpBytes)
	}
	return web.NewResponse(http.StatusOK, web.Bytes(padding), "Cache-Control", "no-store"), nil
}

// isCold reports whether this is the first such request of a connection.
func (w *Handler) isCold(remote netip.AddrPort) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.warm) >= maxWarm || time.Since(w.since) > WarmFor {
		w.warm, w.since = map[netip.AddrPort]bool{}, time.Now()
	}
	wasWarm := w.warm[remote]
	w.warm[remote] = true
	return !wasWarm
}
