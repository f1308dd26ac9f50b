package upstream

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"sync/atomic"

	"weir/internal/transport/web"
)

// maxInterim is how many interim responses (1xx) an upstream may send for one request. Net/http has no limit
// where somebody listens to them.
const maxInterim = 32

var errTooManyInterim = errors.New("too many interim responses (1xx)")

// An exchange follows one request by the hooks of net/http: it tells the connection when the exchange begins and
// ends, and passes interim responses on.
type exchange struct {
	trace       httptrace.ClientTrace
	conn        atomic.Pointer[conn] // the connection it has; net/http may retry on another
	rejected    atomic.Pointer[conn] // one on which a response came before the request was sent
	reused      bool                 // conn had been used, or idle, before
	holdsHeader bool                 // the header goes with the first bytes of the body
	inform      func(status int, h *web.Header)
	interims    int // interim responses so far
}

// withTrace returns a ctx under which net/http calls the methods of x.
func (x *exchange) withTrace(ctx context.Context) context.Context {
	x.trace.GotConn = x.gotConn
	x.trace.GotFirstResponseByte = x.gotFirstByte
	x.trace.PutIdleConn = x.putIdleConn
	if x.inform != nil {
		x.trace.Got1xxResponse = x.got1xx
	}
	return httptrace.WithClientTrace(ctx, &x.trace)
}

// gotConn is called before anything is sent on the connection.
func (x *exchange) gotConn(info httptrace.GotConnInfo) {
	c := info.Conn.(*conn) // the dialer makes no other
	x.conn.Store(c)
	x.reused = info.Reused
	c.holdsHeader.Store(x.holdsHeader)
	c.socket.startDraining()
}

// gotFirstByte is called by net/http's reader at the first byte of what it takes for the response, before it
// reads on.
func (x *exchange) gotFirstByte() {
	if c := x.conn.Load(); c.socket.startResponse() {
		x.rejected.Store(c)
	}
}

// unsolicited reports whether the response on x's connection came before its request. Then nothing of the
// request was sent there, nor will be.
func (x *exchange) unsolicited() bool {
	c := x.rejected.Load()
	return c != nil && c == x.conn.Load()
}

// mayRetry reports whether the request may be sent again after an unsolicited response. It may not if the
// connection was new, as the next one would be no better, nor with a body, which may have been read. Net/http
// has the same rules for retries.
func (x *exchange) mayRetry(out *http.Request) bool {
	x.rejected.Store(nil)
	return x.reused && (out.Body == nil || out.Body == http.NoBody)
}

// putIdleConn is called by net/http's reader before it reads on. Another exchange may have the connection
// already.
func (x *exchange) putIdleConn(error) { x.conn.Load().socket.startDraining() }

// got1xx is called with each interim response.
func (x *exchange) got1xx(status int, header textproto.MIMEHeader) error {
	if x.unsolicited() {
		return errUnsolicited
	}
	x.interims++
	if x.interims > maxInterim {
		return errTooManyInterim
	}
	if web.IsInterim(status) {
		h := responseHeader(http.Header(header))
		x.inform(status, &h)
	}
	return nil
}
