package adapter

import (
	"sync/atomic"
	"time"
)

// A Meter measures what listeners do at this moment. Several may share one, and
// a listener that takes another's place goes on with its Meter.
type Meter struct {
	busy    atomic.Int64
	sent    atomic.Int64
	backlog atomic.Int64
}

// InFlight returns how many exchanges are under way.
func (m *Meter) InFlight() int64 { return m.busy.Load() }

// Sent returns how many bytes of bodies were ever handed to the network. Unlike
// the metric it grows while a body is sent, not at its end.
func (m *Meter) Sent() int64 { return m.sent.Load() }

// Backlog returns for how long in all the event loops had more work than they could finish, as a mean over the loops of
// each listener.
func (m *Meter) Backlog() time.Duration { return time.Duration(m.backlog.Load()) }

// AddBacklog adds to [Meter.Backlog].
func (a *Account) AddBacklog(d time.Duration) { a.meter.backlog.Add(int64(d)) }
