package pair

import (
	"sync"
	"time"
)

// maxWait is how long a change waits for the follower before viewers see it all the same. With the delay of a
// timer that stays within 50 ms.
const maxWait = 45 * time.Millisecond

// A Gate keeps the changes of a channel from viewers until the follower has them, so that the follower can
// continue behind all that viewers have seen. The channel's lock guards it. A nil Gate holds nothing back.
type Gate struct {
	lock     sync.Locker
	m        *Metrics
	gatherer *gatherer
	wake     chan struct{} // has a value when there are changes to send

	holds  bool   // the follower is in sync, and changes wait for it
	serial uint64 // of the newest change
	acked  uint64
	queue  []change
	timer  *time.Timer
	acks   chan struct{} // closed at the next acknowledgement; nil: nothing waits for one

	unsent, unacked time.Time // when the oldest change of each kind was made; zero: there is none
}

type change struct {
	serial uint64
	at     time.Time
	show   func()
}

// Touch notes a change that the follower is to get.
func (g *Gate) Touch() {
	if g == nil {
		return
	}
	g.serial++
	if g.unsent.IsZero() {
		g.unsent = time.Now()
	}
	g.gatherer.wake(g.wake)
}

// Show notes a change, and calls show under the lock when viewers may see it. Changes are shown in order.
func (g *Gate) Show(show func()) {
	g.Touch()
	if g == nil || !g.holds {
		show()
		return
	}
	now := time.Now()
	g.gatherer.count(now)
	g.queue = append(g.queue, change{g.serial, now, show})
	if len(g.queue) > 1 {
		return
	}
	if g.timer == nil {
		g.timer = time.AfterFunc(maxWait, g.expire)
	} else {
		g.timer.Reset(maxWait)
	}
}

func (g *Gate) expire() {
	g.lock.Lock()
	defer g.lock.Unlock()
	now := time.Now()
	g.m.expired.Add(float64(g.release(func(c *change) bool { return now.Sub(c.at) >= maxWait })))
}

// release shows the changes at the front of the queue that are due, and returns how many.
func (g *Gate) release(due func(*change) bool) (n int) {
	for ; n < len(g.queue) && due(&g.queue[n]); n++ {
		g.queue[n].show()
		g.m.wait.Observe(time.Since(g.queue[n].at).Seconds())
	}
	clear(g.queue[:n])
	g.queue = g.queue[n:]
	if len(g.queue) > 0 {
		g.timer.Reset(maxWait - time.Since(g.queue[0].at))
	} else if n > 0 {
		g.timer.Stop()
	}
	return n
}

// Changes has a value when there may be something to send.
func (g *Gate) Changes() <-chan struct{} { return g.wake }

// Send notes that all changes so far are on their way, and returns the serial number of the last.
func (g *Gate) Send() uint64 {
	if g.unacked.IsZero() {
		g.unacked = g.unsent
	}
	g.unsent = time.Time{}
	return g.serial
}

// Ack shows the changes up to a serial number, which the follower has. Later ones wait for it.
func (g *Gate) Ack(serial uint64) {
	g.holds, g.acked, g.unacked = true, serial, time.Time{}
	g.release(func(c *change) bool { return c.serial <= serial })
	g.signal()
}

// Open shows all that waits, and lets further changes pass: the follower is away, or behind.
func (g *Gate) Open() {
	g.holds = false
	g.release(func(*change) bool { return true })
	g.signal()
}

// Drop is Open for an origin that stops leading: what viewers have not seen yet, they never will.
func (g *Gate) Drop() {
	g.queue, g.unsent, g.unacked = nil, time.Time{}, time.Time{}
	g.Open()
}

func (g *Gate) signal() {
	if g.acks != nil {
		close(g.acks)
		g.acks = nil
	}
}

// Lag returns the age of the oldest change that the follower lacks.
func (g *Gate) Lag(now time.Time) time.Duration {
	for _, at := range []time.Time{g.unacked, g.unsent} {
		if !at.IsZero() {
			return now.Sub(at)
		}
	}
	return 0
}

// Flush waits until a follower that is in sync has all changes so far, for a second at most. The caller does not
// hold the lock.
func (g *Gate) Flush() {
	if g == nil {
		return
	}
	timeout := time.NewTimer(time.Second)
	defer timeout.Stop()
	g.lock.Lock()
	for serial := g.serial; g.holds && g.acked < serial; {
		if g.acks == nil {
			g.acks = make(chan struct{})
		}
		acks := g.acks
		g.lock.Unlock()
		select {
		case <-acks:
		case <-timeout.C:
			return
		}
		g.lock.Lock()
	}
	g.lock.Unlock()
}
