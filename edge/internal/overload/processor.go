package overload

import (
	"sync/atomic"
	"time"

	"weir/internal/protocol/threshold"
)

// The processor's load is the mean over rateWindow, but at most burstMargin above the mean over burstWindow. So it
// follows a growing audience closely and falls quickly, while a burst of six seconds on an idle edge refuses nobody.
const (
	burstWindow = 10 * time.Second
	burstMargin = 0.1
)

// A processorMeter turns samples of the processor's use into a load.
type processorMeter struct {
	shares  [burstWindow / measureInterval]float64 // the newest first
	at      time.Time                              // of the newest
	backlog time.Duration                          // how much of Usage.Backlog has been counted
}

// step returns the load after one more sample.
func (m *processorMeter) step(now time.Time, u Usage) float64 {
	// The backlogs of several listeners add up to more than the time that has passed. The next sample takes over one
	// interval of the excess, because the listeners report at their own pace.
	elapsed := now.Sub(m.at)
	behind := min(u.Backlog-m.backlog, elapsed)
	used := 0.0
	if u.MaxProcessor > 0 && elapsed > 0 {
		used = max(u.Processor/u.MaxProcessor, behind.Seconds()/elapsed.Seconds())
	}
	m.at = now
	m.backlog = max(m.backlog+behind, u.Backlog-measureInterval)
	copy(m.shares[1:], m.shares[:])
	m.shares[0] = used
	return min(1, mean(m.shares[:rateWindow/measureInterval]), mean(m.shares[:])+burstMargin)
}

func mean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

const (
	slowStartGrowth = 1.03 // at each measurement, which doubles the rate in six seconds
	slowStartEnd    = 1000 // new sessions between two measurements
)

// A slowStart paces new sessions after the processor was full. Refused players keep retrying, and would otherwise all be
// admitted before the load shows it.
type slowStart struct {
	on   atomic.Bool
	left atomic.Int64 // new sessions until the next measurement
	rate float64      // new sessions between two measurements
}

// step takes the processor's load, and whether new sessions are refused because of it.
func (s *slowStart) step(load float64, refusing bool) {
	switch {
	case load < threshold.PaceNewViewers || s.rate > slowStartEnd:
		s.rate = 0
	case refusing:
		s.rate = 1
	default:
		s.rate *= slowStartGrowth
	}
	s.left.Store(int64(s.rate))
	s.on.Store(s.rate > 0)
}

func (s *slowStart) isUsedUp() bool { return s.on.Load() && s.left.Load() <= 0 }

// take reports whether one more session may start now.
func (s *slowStart) take() bool { return !s.on.Load() || s.left.Add(-1) >= 0 }
