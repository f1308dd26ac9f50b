package reach

import (
	"cmp"
	"sync/atomic"
	"time"
)

const (
	loadLags    = 2 * time.Second // until a new viewer shows in the measured load
	fewStarts   = 10              // within that time; so many need no estimate
	viewerRate  = 4e6 / 8         // bytes a second that a viewer is assumed to take
	assumedLink = 10e9 / 8        // likewise, of an uplink whose speed is not known
)

// A Rush estimates the load of viewers who have just started. Without it, an edge that gets a whole surge would be
// overfull before it has measured any load. Its zero value is ready to use.
type Rush struct {
	starts atomic.Int64
	link   atomic.Int64
}

// Add counts a viewer who starts at this edge.
func (r *Rush) Add() { r.starts.Add(1) }

// Advance forgets the share of viewers that has come to show in the load within d. Link is the uplink in bytes a second, or 0.
func (r *Rush) Advance(d time.Duration, link int64) {
	r.starts.Add(-r.starts.Load() * int64(min(d, loadLags)) / int64(loadLags))
	r.link.Store(link)
}

func (r *Rush) percent() int {
	return int(100 * max(r.starts.Load()-fewStarts, 0) * viewerRate / cmp.Or(r.link.Load(), assumedLink))
}
