package wire

import (
	"errors"
	"net"
	"os"
	"slices"
	"time"

	"weir/internal/transport/wire/adapter"
)

// A pace writes to one connection, and holds its client to a minimum rate.
type pace struct {
	adapter.Patience
	conn   net.Conn
	stream *adapter.Stream // nil: the response cannot be suspended
}

func newPace(conn net.Conn, rate int64, stall time.Duration) pace {
	return pace{Patience: adapter.NewPatience(rate, stall), conn: conn}
}

// write sends all of b, or returns [ErrTooSlow] or the connection's error.
func (p *pace) write(b []byte) (int, error) {
	if lineOf(p.conn) != nil { // it is paced beneath
		return p.conn.Write(b)
	}
	total := 0
	for {
		n, again, err := p.step(func() (int64, error) { n, err := p.conn.Write(b); return int64(n), err })
		total += int(n)
		b = b[n:]
		if !again || len(b) == 0 {
			return total, err
		}
	}
}

// writev is write for several pieces in one call of the kernel.
func (p *pace) writev(v *net.Buffers) error {
	if lineOf(p.conn) != nil { // a record, and a call of the kernel, for each piece otherwise
		_, err := p.write(slices.Concat(*v...))
		return err
	}
	for {
		_, again, err := p.step(func() (int64, error) { return v.WriteTo(socketOf(p.conn)) })
		if !again || len(*v) == 0 {
			return err
		}
	}
}

// step makes one attempt under a deadline of one tick. It returns how much was
// written, and whether to go on with the rest.
func (p *pace) step(attempt func() (int64, error)) (n int64, again bool, err error) {
	start := time.Now()
	if err := p.conn.SetWriteDeadline(start.Add(p.Tick())); err != nil {
		return 0, false, err
	}
	if p.stream.Asked() { // only now, since the interruption has set a deadline too
		return 0, false, adapter.ErrSuspended
	}
	n, err = attempt()
	p.Sent(n)
	timeout := err != nil && errors.Is(err, os.ErrDeadlineExceeded)
	if err != nil && !timeout {
		return n, false, err
	}
	if p.Waited(time.Since(start)) && p.Exhausted(queued(p.conn)) {
		return n, false, ErrTooSlow
	}
	return n, timeout, nil
}

// done leaves a deadline for the few bytes that somebody else may still flush.
func (p *pace) done() { _ = p.conn.SetWriteDeadline(time.Now().Add(p.Stall)) }
