package wire

import (
	"bytes"
	"errors"
	"net"
	"net/http"
	"strings"

	"github.com/valyala/fasthttp"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// request copies ctx's request off the wire, or says why it is refused.
func (f *Fast) request(ctx *fasthttp.RequestCtx, r *adapter.Record) (*web.Request, error) {
	h := &ctx.Request.Header
	req := &web.Request{Method: adapter.MethodName(h.Method()), Remote: r.Remote, HTTP10: !h.IsHTTP11()}
	if c, ok := ctx.Conn().(*handedOver); ok && c.from.TLS != nil {
		req.TLS, req.ClientCert = true, c.from.TLS.Verified
	}
	uri := string(h.RequestURI())
	r.Method = req.Method
	r.Path, _, _ = strings.Cut(uri, "?")
	if p := string(h.Protocol()); p != "HTTP/1.1" && p != "HTTP/1.0" { // fasthttp takes any digits
		e := web.Errorf(http.StatusHTTPVersionNotSupported, "this server speaks HTTP/1.1")
		e.Reason = "bad_request"
		return nil, e
	}
	t, err := f.targets.Read(req.Method, uri)
	if err != nil {
		return nil, err
	}
	req.Path, req.Sent, req.Query, r.Path = t.Path, t.Sent, t.Query, t.Path
	// One copy holds all the names and values, in the order they came.
	if err := adapter.ParseFields(string(h.RawHeaders()), req); err != nil {
		return nil, err
	}
	if t.Host != "" {
		// "MUST ignore the received Host header field (if any) and instead use the host
		// information of the request-target" (RFC 9112 section 3.2.2).
		req.Host = t.Host
	}
	if b := ctx.Request.Body(); len(b) > 0 {
		req.Body = bytes.NewReader(bytes.Clone(b))
	}
	return req, nil
}

// refuse answers a request that fasthttp could not read. The connection is
// closed after it.
func (f *Fast) refuse(ctx *fasthttp.RequestCtx, err error) {
	noRoom := f.bodies.over(&ctx.Request.Header)
	r := f.acc.Begin()
	r.Method, r.Path, r.Remote = adapter.MethodName(ctx.Request.Header.Method()), "", adapter.AddrPort(ctx.RemoteAddr())
	e := web.Errorf(http.StatusBadRequest, "the request is malformed")
	e.Reason = "bad_request"
	var tooLong *fasthttp.ErrSmallBuffer
	var timeout net.Error
	switch {
	case errors.As(err, &tooLong):
		e = adapter.HeaderTooLarge(f.server.ReadBufferSize)
	case noRoom:
		e = adapter.NoRoomForBody("as many bytes of bodies are announced, and have not come, as may be: %d", f.bodies.most)
	case errors.Is(err, fasthttp.ErrBodyTooLarge):
		e = adapter.BodyTooLarge(int64(f.server.MaxRequestBodySize))
	case errors.As(err, &timeout) && timeout.Timeout():
		e = adapter.TooLate(f.server.ReadTimeout)
	}
	x := &fastExchange{f: f, Record: r, conn: ctx.Conn()}
	x.pace = newPace(x.conn, f.rate, f.stall)
	x.pace.done()
	x.send(ctx, web.ErrorResponse(e))
}
