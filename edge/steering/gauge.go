package steering

import (
	"math"
	"time"
)

// A Gauge decides when an edge announces its load to the others: in tenths, and only once the load
// has changed for good, since each announcement is gossiped to all. Its zero value has announced no
// load.
type Gauge struct {
	said int // percent
	at   time.Time
}

const (
	tenth  = 10
	beyond = 7                // how many percent the load must differ from the announced one
	pause  = 10 * time.Second // between two announcements
	hurry  = time.Second      // likewise, while the load rises beyond half: a surge fills an edge within a pause
)

// Tell returns the load to announce, in percent, for the current load, a share from 0 on. Mostly it
// is the announced one.
func (g *Gauge) Tell(now time.Time, load float64) int {
	used := 100 * min(max(load, 0), 2)
	wait := pause
	if used > float64(max(g.said, roomy)) {
		wait = hurry
	}
	if math.Abs(used-float64(g.said)) < beyond || now.Sub(g.at) < wait {
		return g.said
	}
	g.said, g.at = tenth*int(math.Round(used/tenth)), now
	return g.said
}
