// Package uplink finds out how much a machine can send to its viewers, and how much it sends.
//
// It reads the speed of the viewers' interface and of its shaper, and learns a lower limit further on from the kernel's
// statistics of their TCP connections. It promises that requests cost no more for it, that connections within the
// machine do not count, and that viewers who read slowly, and the slow line of one household, teach it nothing.
package uplink

import (
	"context"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
)

const (
	interval = 250 * time.Millisecond
	// The sockets are read one interval less often for each socketsPerInterval of them, which bounds the cost.
	socketsPerInterval = 1500
	// Interfaces are read anew after refreshBusy, or after refreshIdle while the edge sends nothing.
	refreshBusy = 2 * time.Second
	refreshIdle = 30 * time.Second
	// idleAfter is for how long the kernel may still be sending what the edge has written.
	idleAfter = 15 * time.Second
	// leastWritten is more than an idle edge writes in an interval, for health checks and the others of its cluster.
	leastWritten = 16 << 10
	// lateRounds is how far the counter of a card may lag.
	lateRounds = 8
	// A learned limit replaces the interface's speed if it is below this share of it.
	clearlyLower = 0.92
)

// A Reading is the state of the uplink at one time.
type Reading struct {
	At       time.Time
	Sent     int64   // bytes of all programs since the start
	Speed    int64   // bytes a second; 0: not known
	Learned  bool    // Speed is inferred from viewers' connections
	Behind   float64 // the share of those that fall behind together; 0: the uplink is not full
	Starting float64 // the share of the last seconds' bytes that only filled the buffers of new viewers
}

// Options configures a [Meter]. All fields are required.
type Options struct {
	Ports   func() []uint16 // on which viewers connect
	Written func() int64    // bytes that the edge has written to any client
	Log     *slog.Logger
}

// A Meter measures the uplink.
type Meter struct {
	o      Options
	latest atomic.Pointer[Reading]

	// The rest belongs to Run.
	links       links
	connections connections
	learner     learner
	round       round // the latest
	sent        int64
	carried     int64   // by the interface since the latest round
	deducted    int64   // from sent, of bytes that may still arrive
	owed        int64   // of those, what has yet to be taken from sent
	uncounted   float64 // bytes for viewers that the interface has yet to count
	written     int64
	wroteAt     time.Time
	carriedAt   time.Time // when the interface was last busy enough to learn from
	skip        int       // intervals until the next round
	logged      int64     // the speed in the log
	warned      bool
}

// New returns a meter that knows nothing yet.
func New(o Options) *Meter {
	m := &Meter{o: o, links: links{sys: os.DirFS("/sys/class/net"), virtual: isVirtual()}}
	m.latest.Store(&Reading{})
	return m
}

// Read returns the latest reading. Any goroutine may call it.
func (m *Meter) Read() Reading { return *m.latest.Load() }

// Run measures until ctx is done.
func (m *Meter) Run(ctx context.Context) error {
	for range loop.OnBeat(ctx, interval) {
		m.measure(time.Now())
	}
	return nil
}

func (m *Meter) measure(now time.Time) {
	written := m.o.Written()
	if written-m.written >= leastWritten {
		m.wroteAt = now
	}
	m.written = written
	busy := now.Sub(m.wroteAt) < idleAfter || m.round.waiting > 0
	if age := now.Sub(m.links.refreshed); age >= refreshIdle || busy && age >= refreshBusy {
		m.warn(m.links.refresh(now))
		now = time.Now() // that can take a good part of a round
	}
	var counters map[string]int64
	if busy {
		counters = readCounters()
	}
	carried := m.links.count(now, counters, m.round.local)
	m.sent += carried
	m.carried += carried
	if float64(carried) >= minLimit*interval.Seconds()/2 {
		m.carriedAt = now
	}
	m.skip--
	if m.skip < 0 {
		m.takeRound(now)
	}
	part := m.owed / int64(m.skip+1) // all of a long round at once would show as a dip
	m.sent -= part
	m.owed -= part
	m.publish(now)
}

// takeRound reads the viewers' connections, unless the interface is nearly idle.
func (m *Meter) takeRound(now time.Time) {
	var viewers []socket
	all := 0
	if now.Sub(m.carriedAt) < idleAfter {
		var err error
		all, err = eachSocket(m.o.Ports(), func(s socket) {
			if !m.links.isOwn(s.remote) {
				viewers = append(viewers, s)
			}
		})
		m.warn(err)
	}
	m.round = m.connections.update(time.Now(), viewers)
	m.countArrived()
	m.carried = 0
	m.skip = all / socketsPerInterval
	m.learner.add(m.round)
}

// countArrived counts viewers' bytes when they arrive, since a switch further on drops packets that the interface has
// counted. It never adds to sent more than it has deducted, since some viewers may use another interface.
func (m *Meter) countArrived() {
	r := &m.round
	others := float64(m.carried) - r.sent - m.uncounted
	m.uncounted = min(max(0, -others), lateRounds*r.sent)
	r.carried = r.delivered + max(0, others)
	deducted := max(0, m.deducted+m.carried-int64(r.carried))
	m.owed += deducted - m.deducted
	m.deducted = min(deducted, lateRounds*m.carried)
}

func (m *Meter) publish(now time.Time) {
	r := &Reading{At: now, Sent: m.sent, Speed: m.links.speed(), Behind: m.learner.behind, Starting: m.round.starting}
	reason := "interface"
	if limit := m.learner.limit; limit > 0 && (r.Speed == 0 || limit < clearlyLower*float64(r.Speed)) {
		r.Speed, r.Learned = int64(limit), true
		reason = "learned"
	}
	m.latest.Store(r)
	if max(r.Speed-m.logged, m.logged-r.Speed) <= m.logged/5 {
		return
	}
	m.logged = r.Speed
	if r.Speed == 0 {
		m.o.Log.Info("the uplink's speed is no longer known")
		return
	}
	m.o.Log.Info("found the uplink's speed, in bytes a second", "limit", r.Speed, "reason", reason)
}

// warn logs the first error, since a kernel that lacks something does so for good.
func (m *Meter) warn(err error) {
	if err != nil && !m.warned {
		m.warned = true
		m.o.Log.Warn("the edge may not notice a full uplink: set overload.bandwidth", "error", err)
	}
}
