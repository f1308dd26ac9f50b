package edge

import (
	"sync"
	"time"

	"weir/edge/internal/holding"
)

const pauseLease = 3 * time.Second // listeners ask at least once a second whether a client may go on pausing

// A pause reserves a segment only while its viewer is paused, so that the usual response, which is over in a moment,
// costs the budget nothing. Nothing reports the end of a pause, so the reservation expires unless it is renewed.
type pause struct {
	videos *videoBudget
	key    string
	size   int64 // 0 for a file in slices, which has a reservation of its own

	mu    sync.Mutex // guards lease
	lease *time.Timer
}

// permit is the MayPause of the response.
func (p *pause) permit() bool { return p.videos.mayPause(p.renew()) }

func (p *pause) renew() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lease != nil && p.lease.Stop() {
		p.lease.Reset(pauseLease)
		return true
	}
	reservation := p.videos.reserve(p.key, p.size, holding.Paused)
	if reservation == nil {
		return false
	}
	p.lease = time.AfterFunc(pauseLease, reservation.Release)
	return true
}
