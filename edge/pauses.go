package edge

import (
	"sync"
	"time"

	"weir/edge/internal/holding"
)

const (
	pauseLease   = 3 * time.Second // listeners ask at least once a second whether a client may go on pausing
	reasonPaused = "overload_paused"
)

// mayPause reports whether the edge can go on waiting for a paused viewer, and counts a refusal. Fits says that the
// budget has room for what they hold.
func (e *Edge) mayPause(fits bool) bool {
	if fits && !e.shedder.EndsPauses() {
		return true
	}
	e.reply.metrics.refused.WithLabelValues(reasonPaused).Inc()
	return false
}

// A pause claims a segment only while its viewer is paused, so that the usual response, which is over in a moment,
// costs the budget nothing. Nothing reports the end of a pause, so the claim expires unless it is renewed.
type pause struct {
	edge *Edge
	key  string
	size int64 // 0 for a file in slices, which has a claim of its own

	mu    sync.Mutex // guards lease
	lease *time.Timer
}

// permit is the MayPause of the response.
func (p *pause) permit() bool { return p.edge.mayPause(p.renew()) }

func (p *pause) renew() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lease != nil && p.lease.Stop() {
		p.lease.Reset(pauseLease)
		return true
	}
	claim := p.edge.videos.Claim(p.edge.item(p.key, p.size), holding.Paused)
	if claim == nil {
		return false
	}
	p.lease = time.AfterFunc(pauseLease, claim.Release)
	return true
}
