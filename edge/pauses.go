package edge

import (
	"sync"
	"time"

	"weir/edge/internal/overload"
)

const (
	pauseRound  = 2 * time.Second // listeners ask at least once a second whether a client may go on pausing
	unknownSize = 8 << 20         // bytes that an object counts for while its length is not known
)

// pauses bounds the memory of paused viewers. The cache cannot evict an object that is being sent, so without a bound
// they would leave it no room for any other. Nothing reports the end of a pause, so they are counted anew in each round.
type pauses struct {
	shedder *overload.Shedder
	limit   int64 // bytes

	mu    sync.Mutex // guards what follows
	round time.Time  // when the current one began
	bytes int64      // of the objects that were counted in it
}

// permit returns the MayPause of a response that holds an object of size bytes. An object in slices has size 0, and a
// bound of its own.
func (p *pauses) permit(size int64) func() bool {
	if size < 0 {
		size = unknownSize
	}
	var counted time.Time // the last round that counted this response
	return func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		if now := time.Now(); now.Sub(p.round) >= pauseRound {
			p.round, p.bytes = now, 0
		}
		if counted != p.round && p.bytes+size <= p.limit {
			counted, p.bytes = p.round, p.bytes+size
		}
		return counted == p.round && p.shedder.Level.Load() == 0
	}
}
