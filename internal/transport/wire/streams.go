package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sys/unix"

	"weir/internal/base/backoff"
	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// A handler that cannot decide about an inherited stream yet is asked again every resumeEvery, for resumeWithin.
const resumeEvery, resumeWithin = 500 * time.Millisecond, 30 * time.Second

// A Suspended is a connection in the middle of an endless response, with all that another process needs to go on.
type Suspended = adapter.Suspended

// Streams carries the endless responses of listeners without TLS through a restart. The servers that share it have one
// handler.
type Streams struct {
	running adapter.Streams
	resumed func(error)

	mu        sync.Mutex
	inherited []Suspended // guarded by mu
}

// NewStreams returns Streams whose first server continues what the process before has suspended. It calls resumed once for
// each of those, with why it has closed the connection, or nil.
func NewStreams(inherited []Suspended, resumed func(error)) *Streams {
	return &Streams{inherited: inherited, resumed: resumed}
}

// Suspend stops all streams at the byte that their sockets have taken, so it waits for no client. It returns those that
// have stopped before ctx is done. The caller closes their sockets.
func (s *Streams) Suspend(ctx context.Context) []Suspended { return s.running.Suspend(ctx) }

var errNoListener = errors.New("no listener for plain HTTP serves viewers")

// Close closes the inherited connections that no server has taken.
func (s *Streams) Close() {
	for _, stream := range s.take() {
		_ = stream.Socket.Close()
		s.resumed(errNoListener)
	}
}

// take returns the inherited streams, once. s may be nil.
func (s *Streams) take() []Suspended {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.inherited
	s.inherited = nil
	return all
}

// registry returns where adapters note their streams. s may be nil.
func (s *Streams) registry() *adapter.Streams {
	if s == nil {
		return nil
	}
	return &s.running
}

var errNoRoom = errors.New("the listener or the client's address has as many connections as it may")

// resume continues an inherited stream until it ends.
func (f *Fast) resume(s Suspended) {
	conn, err := f.inherit(s)
	if err != nil {
		f.streams.resumed(err)
		return
	}
	defer f.track(conn, fasthttp.StateClosed)
	defer conn.Close()
	x := &fastExchange{f: f, Record: f.acc.Begin(), conn: conn, want: -1}
	x.Method, x.Path, x.Remote = http.MethodGet, s.Path, s.Remote
	resp, err := x.readmit(&s)
	if err != nil {
		f.streams.resumed(err)
		x.end(err)
		return
	}
	x.pace = newPace(conn, f.rate, f.stall)
	x.pace.Begin(f.rate, resp)
	x.Status, x.body = resp.Status, resp.Body
	sink := x.newStreamSink(resp, s.Framing)
	f.streams.resumed(nil)
	err = sink.pump()
	if err == nil && sink.Chunked && sink.Owed == 0 {
		_, err = x.pace.write([]byte("0\r\n\r\n"))
	}
	x.end(err)
}

// inherit counts the connection of a stream among the listener's, or closes it.
func (f *Fast) inherit(s Suspended) (net.Conn, error) {
	conn, err := net.FileConn(s.Socket)
	_ = s.Socket.Close()
	if err != nil {
		return nil, err
	}
	if !f.reserve() {
		return nil, errors.Join(errNoRoom, conn.Close())
	}
	if f.gate != nil && !f.gate.Enter(s.Remote.Addr()) {
		f.open.Add(-1)
		return nil, errors.Join(errNoRoom, conn.Close())
	}
	f.limiter.shown.Inc()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.conns[conn] = s.Remote.Addr()
	return conn, nil
}

// readmit returns the response that has the rest of a stream's body.
func (x *fastExchange) readmit(s *Suspended) (_ *web.Response, err error) {
	defer func() {
		if v := recover(); v != nil {
			x.Caught(v)
			err = adapter.ErrPanic
		}
	}()
	ctx, cancel := context.WithTimeout(x.context(), resumeWithin)
	defer cancel()
	for {
		resp, err := x.f.calls.Handler.Serve(ctx, s.Request())
		resp = adapter.Settle(&x.Record, x.context, false, adapter.Sane(&x.Record, resp, err))
		if resp.Status == http.StatusOK && resp.Resume != nil {
			return resp, nil
		}
		resp.Close()
		x.Status = resp.Status
		if resp.Status < http.StatusInternalServerError || !backoff.Sleep(ctx, resumeEvery) {
			return nil, fmt.Errorf("the request now gets status %d", resp.Status)
		}
	}
}

// A streamSink sends a body that can be suspended, and knows at each byte what its framing lacks.
type streamSink struct {
	adapter.Framing
	x   *fastExchange
	off int64 // bytes of the body that the socket has taken
}

// newStreamSink returns nil if the response cannot be suspended. x.pace has to be set.
func (x *fastExchange) newStreamSink(resp *web.Response, f adapter.Framing) *streamSink {
	if x.f.streams == nil || resp.Resume == nil {
		return nil
	}
	x.context()
	x.pace.stream = x.f.streams.running.Add(resp, func() {
		x.wait.cancel(adapter.ErrSuspended)
		_ = x.conn.SetWriteDeadline(time.Now())
	})
	return &streamSink{Framing: f, x: x}
}

// pump sends the body until it ends or is suspended.
func (s *streamSink) pump() error {
	x := s.x
	err := adapter.Pump(x.ctx, &x.Record, x.body, x.want, s)
	if err == nil {
		return s.Flush()
	}
	if !errors.Is(err, adapter.ErrSuspended) {
		return err
	}
	control(x.conn, func(fd int) {
		duplicate, failed := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		if failed != nil {
			err = fmt.Errorf("suspend the response: %w", failed)
			return
		}
		x.pace.stream.Suspend(os.NewFile(uintptr(duplicate), "stream"), s.off, s.Framing)
	})
	return err
}

// Send implements [adapter.Sink].
func (s *streamSink) Send(p []byte) error {
	for len(p) > 0 {
		piece := p
		if s.Chunked && s.Owed == 0 {
			s.Head, s.Owed = append(strconv.AppendInt(s.Head, int64(len(p)), 16), "\r\n"...), len(p)
		}
		if s.Chunked {
			piece = p[:min(len(p), s.Owed)]
		}
		if err := s.Flush(); err != nil {
			return err
		}
		n, err := s.x.pace.write(piece)
		s.took(n)
		if err != nil {
			return err
		}
		p = p[n:]
	}
	return nil
}

func (s *streamSink) took(n int) {
	s.off += int64(n)
	if !s.Chunked {
		return
	}
	s.Owed -= n
	if s.Owed == 0 {
		s.Head = append(s.Head, "\r\n"...)
	}
}

// Flush implements [adapter.Sink].
func (s *streamSink) Flush() error {
	if len(s.Head) == 0 {
		return nil
	}
	n, err := s.x.pace.write(s.Head)
	s.Head = s.Head[n:]
	return err
}
