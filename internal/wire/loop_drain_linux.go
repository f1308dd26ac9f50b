package wire

import (
	"context"
	"syscall"
	"time"

	"weir/internal/wire/adapter"
)

// drain has a goroutine send a body that still lies in a network or on a disk: whoever reads it
// waits.
func (l *loop) drain(t *exchange) {
	t.head = append([]byte(nil), t.head...)
	t.works(l.f.base)
	ctx := t.ctx
	t.hold(draining)
	go func() {
		s := &drainSink{t: t, ctx: ctx, first: true}
		err := adapter.Pump(ctx, &t.Record, t.body, t.want, s)
		if err == nil {
			err = s.end()
		}
		t.result = err
		l.post(post{exchange: t})
	}()
}

// A drainSink sends what is drained.
type drainSink struct {
	t     *exchange
	ctx   context.Context
	first bool // no chunk was sent yet
}

func (s *drainSink) Send(p []byte) error {
	if s.t.chunked && len(p) > 0 {
		s.t.head = appendChunk(s.t.head, int64(len(p)), s.first)
		s.first = false
	}
	return s.flushWith(p)
}

func (s *drainSink) Flush() error { return s.flushWith(nil) }

func (s *drainSink) flushWith(p []byte) error {
	head := s.t.head
	s.t.head = s.t.head[:0]
	return s.t.write(s.ctx, head, p)
}

func (s *drainSink) end() error {
	if s.t.chunked {
		s.t.head = appendChunk(s.t.head, 0, s.first)
	}
	return s.Flush()
}

// write sends head and then p, and waits for the client to take them. It is for the goroutine
// that has the exchange.
func (t *exchange) write(ctx context.Context, head, p []byte) error {
	for len(head)+len(p) > 0 {
		n, errno := transmit(t.c.fd, head, p)
		switch {
		case errno == syscall.EINTR:
			continue
		case errno == syscall.EAGAIN:
			if err := t.patient(ctx); err != nil {
				return err
			}
			continue
		case errno != 0:
			return errno
		}
		t.Sent(int64(n))
		of := min(n, len(head))
		head, p = head[of:], p[n-of:]
	}
	return nil
}

// patient waits until the client may take more, or is too slow.
func (t *exchange) patient(ctx context.Context) error {
	start := time.Now()
	timer := time.NewTimer(t.Tick())
	defer timer.Stop()
	select {
	case <-t.takes:
	case <-timer.C:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if t.Waited(time.Since(start)) && t.Exhausted(unsent(t.c.fd)) {
		return ErrTooSlow
	}
	return nil
}
