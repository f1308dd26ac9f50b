package cluster

import (
	"testing"
	"testing/synctest"
	"time"
)

// An idle edge wakes on the process's beat, and one with news gossips as often as before.
func TestRoundsOfGossipRestWhileThereIsNothingToSay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = 200 * time.Millisecond
		rounds := &roundTimer{ticker: time.NewTicker(interval), interval: interval}
		defer rounds.ticker.Stop()
		for i, silent := range []bool{true, true, false, false, true} {
			rounds.schedule(silent)
			want := interval
			if silent {
				want = restingRound
			}
			began := time.Now()
			<-rounds.ticker.C
			if got := time.Since(began); got != want {
				t.Errorf("round %d came after %v, want %v", i, got, want)
			}
		}
	})
}
