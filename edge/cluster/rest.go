package cluster

import (
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/internal/base/loop"
	"weir/internal/base/unexported"
)

// restingRound is the time between rounds of gossip while there is nothing to say.
const restingRound = 250 * time.Millisecond

// A roundTimer moves the rounds of gossip onto the process's beat while there is nothing to say. Memberlist's own
// ticker would wake an idle node five times a second.
type roundTimer struct {
	ticker   *time.Ticker  // memberlist's
	interval time.Duration // while there is something to say

	mu      sync.Mutex
	resting bool
}

// newRoundTimer finds the ticker of ml's gossip, which follows that of its probes.
func newRoundTimer(ml *memberlist.Memberlist, interval time.Duration) (*roundTimer, error) {
	tickers, err := unexported.Field[[]*time.Ticker](ml, "tickers")
	if err != nil {
		return nil, err
	}
	if len(*tickers) != 2 {
		return nil, fmt.Errorf("memberlist has %d tickers instead of 2", len(*tickers))
	}
	return &roundTimer{ticker: (*tickers)[1], interval: interval}, nil
}

// schedule sets the time of the next round. It is called in each round, and for each packet that could carry gossip.
func (t *roundTimer) schedule(silent bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if silent {
		t.ticker.Reset(loop.ToBeat(restingRound))
	} else if t.resting {
		t.ticker.Reset(t.interval)
	}
	t.resting = silent
}
