package reach

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"
)

const (
	loadLags    = 2 * time.Second // until a new viewer shows in the measured load
	fewStarts   = 10              // within that time; so many need no estimate
	assumedRate = 4e6             // bits a second of a title that no origin has described yet
	assumedLink = 10e9 / 8        // bytes a second of an uplink whose speed is not known
)

// A Rush estimates the load of viewers who have just started. Without it, an edge that gets a whole surge would be
// overfull before it has measured any load. Its zero value is ready to use.
type Rush struct {
	// FixedRate takes the place of all viewers' bit rates, in a model whose media are smaller than real ones. 0: it does not.
	FixedRate int64

	starts atomic.Int64
	rate   atomic.Int64 // the bits a second of those together
	link   atomic.Int64
}

// Add counts a viewer who starts at this edge, with the bits a second that they will take; 0: not known.
func (r *Rush) Add(bitrate int64) {
	r.rate.Add(cmp.Or(r.FixedRate, min(bitrate, math.MaxInt32), assumedRate))
	r.starts.Add(1)
}

// Advance forgets the share of viewers that has come to show in the load within d. Link is the uplink in bytes a second, or 0.
func (r *Rush) Advance(d time.Duration, link int64) {
	starts := r.starts.Load()
	if shown := starts * int64(min(d, loadLags)) / int64(loadLags); shown > 0 {
		r.rate.Add(-r.rate.Load() / starts * shown)
		r.starts.Add(-shown)
	}
	r.link.Store(link)
}

func (r *Rush) percent() int {
	starts := r.starts.Load()
	if starts <= fewStarts {
		return 0
	}
	bytes := r.rate.Load() / starts * (starts - fewStarts) / 8
	return int(100 * bytes / cmp.Or(r.link.Load(), assumedLink))
}
