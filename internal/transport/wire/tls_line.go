package wire

import (
	"net"
	"sync"
	"time"

	"weir/internal/transport/web"
)

// A line is the connection beneath TLS while a goroutine has it. Its writes are paced here, where a write may
// end in the middle and go on: a TLS connection is unusable after a write that timed out.
type line struct {
	net.Conn

	mu   sync.Mutex // held while written: closing the connection over TLS writes as well
	pace pace       // guarded by mu
}

func newLine(c net.Conn, rate int64, stall time.Duration) *line {
	return &line{Conn: c, pace: newPace(c, rate, stall)}
}

// Write implements [net.Conn].
func (l *line) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pace.write(p)
}

// begin sets the rate for the next answer.
func (l *line) begin(rate int64, resp *web.Response) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pace.Begin(rate, resp)
}
