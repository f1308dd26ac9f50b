package wire

import (
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/transport/wire/adapter"
)

// A connLimiter bounds how many connections a listener has at once. net/http accepts as many as
// there are files, and each costs a goroutine and its buffers before a byte of a request
// has come; fasthttp has a bound of its own, of which nobody hears.
type connLimiter struct {
	most   int // 0: no bound
	acc    *adapter.Account
	turned [refusals]prometheus.Counter
	shown  prometheus.Gauge // the connections that count towards most
	open   atomic.Int64     // of net/http
	parted atomic.Int64     // of net/http, and answered for good: see leave
	warned [refusals]faultlog.Log

	files  func() int // how many the process may open; 0: nobody knows
	vital  bool       // see reserve
	silent bool       // clients speak TLS: they are not told why they are turned away

	wrongProtocol [mismatches]prometheus.Counter
	congestion    congestionChooser

	leaving sync.WaitGroup // those that are told why
	stay    chan struct{}  // one of these is held by each of them
}

// A refusal is why a connection is turned away.
type refusal uint8

const (
	tooMany      refusal = iota // the listener has no room
	tooManyOfOne                // its address has as many as it may have
	tooFewFiles                 // the process may hardly open any more files
	refusals
)

// maxLeaving is how many connections at once are closed in the polite way.
const maxLeaving = 32

func newConnLimiter(most int, vital bool, acc *adapter.Account, reg prometheus.Registerer, listener string) *connLimiter {
	politely := maxLeaving
	if limit := openFilesLimit(); limit > 0 {
		politely = max(min(reserve(limit, vital)/4, maxLeaving), 1)
	}
	return &connLimiter{
		most: most, acc: acc, turned: newTurned(reg, listener), wrongProtocol: newMistakes(reg, listener),
		files: openFilesLimit, vital: vital, stay: make(chan struct{}, politely),
		shown: newOpenGauge(reg, listener, most),
	}
}

// track is for http.Server.ConnState, which tells of a connection before the next is accepted.
func (r *connLimiter) track(c net.Conn, s http.ConnState) {
	switch s {
	case http.StateNew:
		r.open.Add(1)
		r.shown.Inc()
	case http.StateIdle:
		if nc, ok := c.(*netConn); ok {
			nc.serving.Store(false)
		}
	case http.StateClosed, http.StateHijacked:
		if nc, ok := c.(*netConn); ok && nc.left.Load() {
			r.parted.Add(-1)
		} else {
			r.open.Add(-1)
			r.shown.Dec()
		}
	}
}

// maxParted is how many connections are kept, beside those that have places, so that their last answers
// arrive: half a second's worth of quick refusals.
const maxParted = 1024

// leave frees the place of a connection that has its last answer. It reports false where as many are kept
// so as may be: then it keeps its place.
func (r *connLimiter) leave() bool {
	parted := r.parted.Add(1)
	if parted > maxParted {
		r.parted.Add(-1)
		return false
	}
	r.open.Add(-1)
	r.shown.Dec()
	return true
}

func (r *connLimiter) full() bool { return r.most > 0 && r.open.Load() >= int64(r.most) }

const turnedAway = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nRetry-After: 1\r\n" +
	"Cache-Control: no-store\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: 22\r\n\r\ntoo many connections.\n"

// turnAway ends a connection for which there is no room, and hardly waits for it: others are in the
// queue behind it, publishers among them.
func (r *connLimiter) turnAway(c net.Conn, why refusal) {
	r.turned[why].Inc()
	if ok, suppressed := r.warned[why].Allow("refused", adapter.WarnEvery); ok {
		switch address := c.RemoteAddr().String(); why {
		case tooManyOfOne:
			r.acc.Log.Info("connection refused: too many connections from its address", "remote", address, "suppressed", suppressed)
		case tooFewFiles:
			limit := r.files()
			r.acc.Log.Warn("connections cannot be accepted: the last file descriptors are reserved for origins, disk and operators; raise the limit (ulimit -n, LimitNOFILE; prlimit --nofile while weir runs) or lower limits.connections",
				"limit", limit, "reserved", reserve(limit, r.vital), "remote", address, "suppressed", suppressed)
		default:
			r.acc.Log.Warn("connection refused: the listener has its maximum of connections (limits.connections, ingest.connections)", "limit", r.most, "remote", address, "suppressed", suppressed)
		}
	}
	if r.silent {
		_ = c.Close()
		return
	}
	select {
	case r.stay <- struct{}{}:
	default:
		if why == tooFewFiles {
			hasty503(c) // few may stay then, and all should know why they go
		}
		_ = c.Close()
		return
	}
	r.leaving.Go(func() {
		defer func() { <-r.stay }()
		say503(c)
	})
}

// say503 answers a request of which hardly anything is read, and reads on for a moment so
// that a reset does not take the answer away again. It waits for the request a little:
// "If a client receives data on a connection that does not have any outstanding requests,
// the client MUST NOT consider that data to be a valid response" (RFC 9112 section 9.2).
func say503(c net.Conn) {
	_ = c.SetReadDeadline(time.Now().Add(linger / 2))
	_, _ = c.Read(make([]byte, 1))
	_ = c.SetDeadline(time.Now().Add(linger)) // however late a busy machine gets here, there is time to say it
	_, err := io.WriteString(c, turnedAway)
	if cw, ok := c.(interface{ CloseWrite() error }); ok && err == nil {
		_ = cw.CloseWrite()
		_, _ = io.Copy(io.Discard, c)
	}
	_ = c.Close()
}

// hasty503 answers a request that is here already, or comes within a moment. All of it is read, if
// it is as short as most: a reset would follow what is not, and take the answer away.
func hasty503(c net.Conn) {
	_ = c.SetDeadline(time.Now().Add(20 * time.Millisecond))
	if n, _ := c.Read(make([]byte, 4<<10)); n > 0 {
		_, _ = io.WriteString(c, turnedAway)
	}
}
