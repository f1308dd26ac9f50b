//go:build !linux || portable

package eventloop

import (
	"runtime"
	"sync"
	"time"
)

// A poller collects what the goroutines of sockets report. The build tag "portable" selects it on Linux too,
// for tests.
type poller struct {
	now   time.Time     // when it waited last
	bell  chan struct{} // ends a wait
	taken []event       // what wait returned last

	mu     sync.Mutex
	events []event // guarded by mu
}

// An event says what has changed for a connection.
type event struct {
	at, born           int32
	in, out, end, lost bool
}

func (e *event) place() int32     { return e.at }
func (e *event) age() int32       { return e.born }
func (e *event) readable() bool   { return e.in }
func (e *event) writable() bool   { return e.out }
func (e *event) halfClosed() bool { return e.end || e.lost }
func (e *event) broken() bool     { return e.lost }

func (p *poller) open() error {
	p.bell = make(chan struct{}, 1)
	return nil
}

func (p *poller) close() {}

// add has the poller tell of s, by a place and an age that are its caller's.
func (p *poller) add(s socket, place, age int32) error {
	report := func(e event) {
		e.at, e.born = place, age
		p.mu.Lock()
		p.events = append(p.events, e)
		p.mu.Unlock()
		p.rouse()
	}
	go s.read(report)
	go s.write(report)
	return nil
}

func (p *poller) remove(socket) {}

// rouse ends a wait. Any goroutine may call it.
func (p *poller) rouse() {
	select {
	case p.bell <- struct{}{}:
	default:
	}
}

// wait returns what happened, and waits for something to happen if sleeps allows it.
func (p *poller) wait(sleeps func() bool) []event {
	if sleeps() {
		<-p.bell
	}
	p.now = time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.events, p.taken = p.taken[:0], p.events
	return p.taken
}

// breathe lets other goroutines run.
func (p *poller) breathe() { runtime.Gosched() }
