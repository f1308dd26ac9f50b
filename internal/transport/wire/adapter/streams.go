package adapter

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"weir/internal/transport/web"
)

// ErrSuspended ends an exchange whose connection goes to the next process.
var ErrSuspended = errors.New("the next process continues the response")

// A Suspended is an endless response of HTTP/1 without TLS, between two processes. Releases read each other's, so its
// fields may be added to, and never change their meaning. It has the viewer's credentials.
type Suspended struct {
	Socket *os.File `json:"-"`

	Remote   netip.AddrPort `json:"remote"`
	Host     string         `json:"host"`
	Path     string         `json:"path"`
	Sent     string         `json:"sent,omitempty"`
	Query    string         `json:"query,omitempty"`
	Fields   [][2]string    `json:"fields,omitempty"`
	Position string         `json:"position"`
	Framing
}

// A Framing is what a connection has to carry around the next bytes of its body.
type Framing struct {
	Chunked bool   `json:"chunked,omitempty"` // else the client speaks HTTP/1.0
	Head    []byte `json:"head,omitempty"`    // goes out first: the rest of the header, or of what stands between two chunks
	Owed    int    `json:"owed,omitempty"`    // bytes that the open chunk lacks
}

// Request returns the request for the rest of the body. It was counted against the client's limits when it began.
func (s *Suspended) Request() *web.Request {
	req := &web.Request{Method: "GET", Remote: s.Remote, Host: s.Host, Path: s.Path, Sent: s.Sent, Query: s.Query,
		Position: s.Position, HTTP10: !s.Chunked, Counted: true}
	for _, f := range s.Fields {
		req.Header.Add(f[0], f[1])
	}
	return req
}

// Streams are the running responses that can be suspended. The zero value is ready for use.
type Streams struct {
	mu        sync.Mutex // guards what follows
	running   map[*Stream]struct{}
	suspended []Suspended
	settled   chan struct{} // closed when none is running any more; nil: Suspend does not wait
}

// A Stream is one of them. Only its adapter calls its methods. nil is a response that cannot be suspended.
type Stream struct {
	of        *Streams
	resume    func(off int64) *web.Request
	interrupt func()
	asked     atomic.Bool
}

// Add returns the stream of a response. Any goroutine may call interrupt, to have the adapter look at [Stream.Asked]. s may
// be nil.
func (s *Streams) Add(resp *web.Response, interrupt func()) *Stream {
	if s == nil || resp.Resume == nil {
		return nil
	}
	stream := &Stream{of: s, resume: resp.Resume, interrupt: interrupt}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		s.running = map[*Stream]struct{}{}
	}
	s.running[stream] = struct{}{}
	return stream
}

// Suspend stops all streams at the byte that their sockets have taken, and returns those that have stopped before ctx is
// done. The caller closes their sockets.
func (s *Streams) Suspend(ctx context.Context) []Suspended {
	settled := make(chan struct{})
	var asked []*Stream
	s.mu.Lock()
	s.settled = settled
	for stream := range s.running {
		asked = append(asked, stream)
	}
	s.mu.Unlock()
	if len(asked) == 0 {
		return nil
	}
	for _, stream := range asked {
		stream.asked.Store(true)
		stream.interrupt()
	}
	select {
	case <-settled:
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.suspended
	s.running, s.suspended, s.settled = nil, nil, nil
	return all
}

// Asked reports whether the adapter has to stop sending, and call Suspend.
func (s *Stream) Asked() bool { return s != nil && s.asked.Load() }

// Suspend takes the socket of a stream that has sent off bytes of its body. It closes the socket if the body cannot go on.
func (s *Stream) Suspend(socket *os.File, off int64, f Framing) {
	var state *Suspended
	if req := s.resume(off); req != nil {
		f.Head = slices.Clone(f.Head)
		state = &Suspended{Socket: socket, Remote: req.Remote, Host: req.Host, Path: req.Path, Sent: req.Sent, Query: req.Query,
			Position: req.Position, Framing: f}
		for field := range req.Header.All() {
			state.Fields = append(state.Fields, [2]string{field.Name, field.Value})
		}
	}
	if isKept := s.remove(state); !isKept {
		_ = socket.Close()
	}
}

// End notes that the response has ended.
func (s *Stream) End() {
	if s != nil {
		s.remove(nil)
	}
}

// remove takes s from the running streams, and keeps its state if there is one and [Streams.Suspend] still waits for it.
func (s *Stream) remove(state *Suspended) (isKept bool) {
	all := s.of
	all.mu.Lock()
	defer all.mu.Unlock()
	if _, isRunning := all.running[s]; !isRunning {
		return false
	}
	delete(all.running, s)
	if state != nil {
		all.suspended = append(all.suspended, *state)
	}
	if len(all.running) == 0 && all.settled != nil {
		close(all.settled)
		all.settled = nil
	}
	return state != nil
}
