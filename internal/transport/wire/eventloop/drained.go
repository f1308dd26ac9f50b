package eventloop

import (
	"context"
	"sync"

	"weir/internal/transport/web"
)

// A drained lets a loop send a body that still lies in a network or on a disk. A goroutine drains that body,
// and waits with each piece until the loop has sent it. To the loop it is a body that grows, and that must be
// read once and in order.
type drained struct {
	length int64
	sent   chan bool // the loop is done with the piece; closed: it wants no more

	mu    sync.Mutex // guards what follows
	piece []byte     // nil: the goroutine looks for the next
	start int64      // of the piece in the body
	state web.State
	err   error
	wake  func() // nil: the loop does not wait
	ctx   context.Context
}

// drain starts the goroutine, which closes source.
func (l *loop) drain(t *exchange, source web.Drainer) *drained {
	d := &drained{length: t.want, sent: make(chan bool, 1), ctx: l.context(t)}
	t.known = true
	l.workers.Add(1)
	go func() {
		defer l.workers.Add(-1)
		var err error
		defer func() { d.end(err) }()
		defer t.recover(&err)
		defer source.Close()
		_, err = source.Drain(d.ctx, d)
	}()
	return d
}

// Write implements [io.Writer] for the goroutine. It waits for the loop even if the context is done, since
// the loop may be reading p.
func (d *drained) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	d.change(func() { d.piece = p })
	if !<-d.sent {
		return 0, context.Cause(d.ctx)
	}
	return len(p), nil
}

func (d *drained) end(err error) {
	d.change(func() {
		d.state, d.err = web.Complete, err
		if err != nil {
			d.state = web.Aborted
		}
	})
}

// change makes a change and wakes the loop.
func (d *drained) change(f func()) {
	d.mu.Lock()
	f()
	wake := d.wake
	d.wake = nil
	d.mu.Unlock()
	if wake != nil {
		wake()
	}
}

// View implements [web.Body]. An offset behind the piece lets the goroutine go on.
func (d *drained) View(off int64) ([]byte, web.State) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.piece != nil && off == d.start+int64(len(d.piece)) {
		d.piece, d.start = nil, off
		d.sent <- true
	}
	return d.piece[off-d.start:], d.state
}

// Watch implements [web.Body].
func (d *drained) Watch(_ int64, wake func()) (stop func()) {
	d.mu.Lock()
	there := d.piece != nil || d.state != web.Open
	if !there {
		d.wake = wake
	}
	d.mu.Unlock()
	if there {
		wake()
	}
	return func() {}
}

// Err returns why the body was aborted.
func (d *drained) Err() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.err
}

// Len implements [web.Body].
func (d *drained) Len() int64 { return d.length }

// File implements [web.Body].
func (d *drained) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Close implements [web.Body]. The exchange's context is done by then.
func (d *drained) Close() { close(d.sent) }
