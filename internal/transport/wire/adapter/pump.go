package adapter

import (
	"context"
	"errors"
	"fmt"

	"weir/internal/transport/web"
)

// A Sink is where an adapter sends a body's bytes.
type Sink interface {
	Send(p []byte) error
	Flush() error // nothing more is there at the moment
}

// Why a body is cut by the fault of its handler.
var (
	ErrLonger = errors.New("body is longer than its Content-Length")
	ErrPanic  = errors.New("panic in a body")
)

// Pump sends the whole of b to s while it grows. Its error is nil only if b
// ended complete and, where want is not -1, was want bytes long. A panic in
// the body is an error as well: the bytes so far are out.
func Pump(ctx context.Context, r *Record, b web.Body, want int64, s Sink) (err error) {
	defer func() {
		if v := recover(); v != nil {
			r.Caught(v)
			err = ErrPanic
		}
	}()
	out := &counted{r: r, s: s, want: want}
	if d, ok := b.(web.Drainer); ok {
		if err = out.flush(); err == nil { // the header goes ahead
			_, err = d.Drain(ctx, out)
		}
	} else {
		err = follow(ctx, b, out)
	}
	if err != nil && !out.failed && ctx.Err() == nil {
		r.BodyFailed(want, err)
	}
	if err == nil && want >= 0 && r.Bytes != want {
		return fmt.Errorf("body ended at %d bytes of %d", r.Bytes, want)
	}
	return err
}

func follow(ctx context.Context, b web.Body, out *counted) error {
	off := int64(0)
	for {
		p, st := b.View(off)
		if len(p) == 0 && st == web.Open {
			if err := out.flush(); err != nil {
				return err
			}
			var err error
			if p, st, err = web.Await(ctx, b, off); err != nil {
				return err
			}
		}
		if len(p) == 0 {
			if st == web.Aborted {
				return web.AbortReason(b)
			}
			return nil
		}
		if err := out.put(p); err != nil {
			return err
		}
		off += int64(len(p))
	}
}

// counted counts what goes into a sink and keeps it within the length promised.
type counted struct {
	r      *Record
	s      Sink
	want   int64
	failed bool // the sink has returned an error
}

func (c *counted) flush() error {
	err := c.s.Flush()
	c.failed = c.failed || err != nil
	return err
}

func (c *counted) put(p []byte) error {
	if c.want >= 0 && c.r.Bytes+int64(len(p)) > c.want {
		return ErrLonger
	}
	if err := c.s.Send(p); err != nil {
		c.failed = true
		return err
	}
	c.r.Took(int64(len(p)))
	return nil
}

// Write is put and flush: what is drained comes from a network, in the pieces
// in which it should go on.
func (c *counted) Write(p []byte) (int, error) {
	if err := c.put(p); err != nil {
		return 0, err
	}
	return len(p), c.flush()
}
