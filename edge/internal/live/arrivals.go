package live

import (
	"context"
	"net/http"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/transport/web"
)

const (
	// arrivalsFor is the length of the periods in which arrivals are counted. The last two of them count.
	arrivalsFor = 20 * time.Second
	// leastLate is how many segments must have been late, so that one pause of an origin is no slow path.
	leastLate = 3
)

// arrivals counts how many bytes of live segments have taken longer to arrive than a segment plays.
type arrivals struct {
	mu           sync.Mutex // guards what follows
	began        time.Time  // of now
	now, before  arrivalCount
	took, target time.Duration // of the last late segment
}

type arrivalCount struct{ bytes, lateBytes, late int64 }

// advance begins a new period when it is time. The caller holds a.mu.
func (a *arrivals) advance(now time.Time) {
	switch since := now.Sub(a.began); {
	case since >= 2*arrivalsFor:
		a.began, a.before, a.now = now, arrivalCount{}, arrivalCount{}
	case since >= arrivalsFor:
		a.began, a.before, a.now = a.began.Add(arrivalsFor), a.now, arrivalCount{}
	}
}

func (a *arrivals) add(size int64, took, target time.Duration, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(now)
	a.now.bytes += size
	if took > target {
		a.now.lateBytes += size
		a.now.late++
		a.took, a.target = took, target
	}
}

// SlowSegments returns how long the last late segment has taken, and its target duration, if most bytes are late; 0: they
// are not.
func (p *Playlists) SlowSegments(now time.Time) (took, target time.Duration) {
	a := &p.arrivals
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(now)
	if a.now.late+a.before.late < leastLate || 2*(a.now.lateBytes+a.before.lateBytes) < a.now.bytes+a.before.bytes {
		return 0, 0
	}
	return a.took, a.target
}

// timeArrival measures the transfer of a live segment that upstream has whole. The cache ends ctx with its fill.
func (a *Stage) timeArrival(ctx context.Context, r *request.Target, resp *web.Response) {
	if a.Playlists == nil || r.Class != cache.Segment || resp.Status != http.StatusOK || resp.Body == nil {
		return
	}
	size, began := resp.Body.Len(), time.Now()
	lim, known := a.schedule.Limit("", r.Key, began)
	if size <= 0 || !known || lim.Kind != schedule.Live {
		return
	}
	context.AfterFunc(ctx, func() {
		now := time.Now()
		took := now.Sub(began)
		if took > lim.Target {
			a.metrics.late.Inc()
		}
		a.arrivals.add(size, took, lim.Target, now)
	})
}
