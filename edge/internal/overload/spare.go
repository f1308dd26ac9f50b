package overload

import (
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/protocol/threshold"
)

// A Lane is a kind of response that gets only the bandwidth which viewers and the lanes before it leave.
type Lane uint8

const (
	listStart Lane = iota // the first bytes of each list, so that a short one does not wait for long ones
	List                  // what a viewer needs to find a channel
	Extra                 // EPGs and images
	ReadAhead             // what the player of a video takes beyond its bit rate
	lanes
)

// laneFloors are the shares of the limit that the lanes get even if nothing is spare.
var laneFloors = [lanes]float64{listStart: 0.05, List: 0.05, Extra: 0.02}

const (
	// An idle lane saves up its rate for laneBurst.
	laneBurst = 250 * time.Millisecond
	// Extras are refused while those under way need longer than maxQueue.
	maxQueue = 30 * time.Second
	// The bytes that a response gets in one turn.
	minTurn, maxTurn = 4 << 10, 256 << 10
)

// A spare shares out the bandwidth that viewers leave.
type spare struct {
	limit      atomic.Int64 // bytes a second; 0: nothing is slowed
	configured atomic.Bool  // the limit also holds for loopback
	quiet      atomic.Bool  // less than threshold.QuietLink is in use
	sent       atomic.Int64 // bytes of all lanes since the start
	lanes      [lanes]lane
	at         time.Time // of the last step
}

// step sets the rates of the lanes. Firm and all are the bytes a second without and with them.
func (s *spare) step(now time.Time, u Usage, firm, all float64) {
	limit := float64(u.limit())
	left := threshold.FillLink*limit - firm
	elapsed := max(now.Sub(s.at), measureInterval)
	for i := range s.lanes {
		used := s.lanes[i].setRate(max(left, laneFloors[i]*limit))
		left -= float64(used) / elapsed.Seconds()
	}
	s.at = now
	s.limit.Store(u.limit())
	s.configured.Store(u.MaxRate > 0)
	s.quiet.Store(all < threshold.QuietLink*limit)
}

// A lane is a token bucket, at which responses take turns. It keeps its debt as a time. A rate.Limiter keeps it as bytes,
// so that a queue of seconds would block the lane for minutes once viewers take the bandwidth and the rate falls.
type lane struct {
	mu     sync.Mutex // guards what follows
	rate   float64    // bytes a second
	paid   time.Time  // when the rate has covered all bytes so far
	used   int64      // bytes since the rate was set
	wanted int64      // bytes that responses still have to send which wait for a turn
}

// setRate returns the bytes since the last call.
func (l *lane) setRate(rate float64) (used int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	used = l.used
	l.rate, l.used = rate, 0
	return used
}

// take reports whether n bytes may be sent at once, and counts them if so.
func (l *lane) take(now time.Time, n int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rate < 1 || l.due(now, n).After(now) {
		return false
	}
	l.paid = l.due(now, n)
	l.used += n
	return true
}

// reserve returns a turn for at most n bytes.
func (l *lane) reserve(now time.Time, n int64) turn {
	l.mu.Lock()
	defer l.mu.Unlock()
	n = min(n, max(minTurn, int64(l.rate/50)))
	if l.rate == 0 { // the limit has just been dropped
		return turn{bytes: n}
	}
	l.paid = l.due(now, n)
	l.used += n
	return turn{bytes: n, at: l.paid, yields: true}
}

// due returns when the rate covers n more bytes. The caller holds l.mu.
func (l *lane) due(now time.Time, n int64) time.Time {
	return later(l.paid, now.Add(-laneBurst)).Add(timeFor(n, l.rate))
}

func (l *lane) want(n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wanted += n
}

func (l *lane) isCrowded() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rate > 0 && float64(l.wanted) > l.rate*maxQueue.Seconds()
}

func timeFor(bytes int64, rate float64) time.Duration {
	return time.Duration(float64(bytes) / rate * float64(time.Second))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
