package wire

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// smallBody is how many bytes of a complete body go out in one write with the
// header, through fasthttp's buffer.
const smallBody = 8 << 10

// A fastExchange is one request and its answer, until the last byte left. As
// fasthttp writes only after the handler returned, it is also the body stream
// that fasthttp writes from and closes.
type fastExchange struct {
	adapter.Record
	pace
	f     *Fast
	conn  net.Conn
	wait  *waiter // nil: nothing was waited for
	ctx   context.Context
	body  web.Body
	want  int64  // -1: chunked
	whole []byte // all of a small body
	small bool   // whole holds it
	ended bool

	unframed   bool        // the body ends with the connection
	streamSink *streamSink // nil: the response cannot be suspended
}

// handle is fasthttp's handler. It never panics: fasthttp would take the
// process down.
func (f *Fast) handle(ctx *fasthttp.RequestCtx) {
	f.bodies.over(&ctx.Request.Header)
	if h, ok := ctx.Conn().(*handedOver); ok {
		h.until = time.Time{} // the request that it was handed over for is here
		if h.from.TLS.Worn() {
			ctx.SetConnectionClose()
		}
	}
	if f.leaves.Load() {
		ctx.SetConnectionClose()
	}
	x := &fastExchange{f: f, Record: f.acc.Begin(), conn: ctx.Conn()}
	x.Remote = adapter.AddrPort(ctx.RemoteAddr())
	resp := x.answer(ctx)
	x.pace = newPace(x.conn, f.rate, f.stall)
	x.pace.Begin(f.rate, resp)
	if l := lineOf(x.conn); l != nil {
		l.begin(f.rate, resp) // it is paced there
	}
	defer func() {
		if v := recover(); v != nil { // from the body's methods
			x.Caught(v)
			x.body = resp.Body
			x.end(adapter.ErrPanic)
			ctx.Response.Reset()
			ctx.Response.SetStatusCode(http.StatusInternalServerError)
			ctx.SetConnectionClose()
		}
	}()
	x.send(ctx, adapter.Settle(&x.Record, x.context, !ctx.Request.Header.IsHTTP11(), resp))
}

// answer asks the handler. It always returns a Response that can be sent.
func (x *fastExchange) answer(ctx *fasthttp.RequestCtx) (resp *web.Response) {
	defer func() {
		if v := recover(); v != nil {
			x.Caught(v)
			ctx.SetConnectionClose()
			resp = web.ErrorResponse(adapter.ErrPanic)
		}
	}()
	req, err := x.f.request(ctx, &x.Record)
	if err != nil {
		ctx.SetConnectionClose() // whatever follows may not be a request
		x.Reason = web.ReasonOf(err)
		x.Refused(err)
		return web.ErrorResponse(err)
	}
	var early adapter.InterimWriter // HTTP/1.0 knows no interim answers
	if ctx.Request.Header.IsHTTP11() {
		early = x
	}
	resp, call := x.f.calls.Start(req, early)
	if call == nil {
		return adapter.Sane(&x.Record, resp, nil)
	}
	resp, err = call.Wait(x.context())
	if cause := context.Cause(x.ctx); cause != nil {
		x.Err = cause
		ctx.SetConnectionClose()
	}
	return adapter.Sane(&x.Record, resp, err)
}

// context returns the exchange's context. The first call puts the exchange
// under the sweeper's eyes; plain hits never make it.
func (x *fastExchange) context() context.Context {
	if x.ctx == nil {
		ctx, cancel := context.WithCancelCause(x.f.base)
		x.ctx, x.wait = ctx, &waiter{conn: x.conn, since: time.Now(), cancel: cancel}
		x.f.sweep.add(x.wait)
	}
	return x.ctx
}

// send hands resp to fasthttp, which writes it when the handler has returned.
func (x *fastExchange) send(ctx *fasthttp.RequestCtx, resp *web.Response) {
	out := &ctx.Response
	x.Status, x.body = resp.Status, resp.Body
	out.SetStatusCode(resp.Status)
	x.header(ctx, resp)
	if resp.Body == nil {
		x.end(nil)
		return
	}
	x.want = resp.Body.Len()
	if !web.HasBody(x.Method, resp.Status) {
		if x.want >= 0 {
			out.Header.SetContentLength(int(x.want))
		}
		out.SkipBody = true
		x.end(nil)
		return
	}
	x.streamSink = x.newStreamSink(resp, adapter.Framing{Chunked: ctx.Request.Header.IsHTTP11()})
	if resp.Endless && !ctx.Request.Header.IsHTTP11() {
		x.sendUntilClose(ctx)
		return
	}
	if _, ok := resp.Body.(web.Drainer); ok {
		out.ImmediateHeaderFlush = true
	} else if p, st := resp.Body.View(0); st == web.Complete && int64(len(p)) == x.want && len(p) <= smallBody {
		x.small, x.whole = true, p
	} else {
		out.ImmediateHeaderFlush = true
		if st == web.Open {
			x.context() // somebody must notice when the client leaves
		}
	}
	out.SetBodyStream(x, int(x.want))
}

// sendUntilClose sends the whole response past fasthttp, which would use chunks, and has it close the connection.
func (x *fastExchange) sendUntilClose(ctx *fasthttp.RequestCtx) {
	ctx.HijackSetNoResponse(true)
	ctx.Hijack(func(net.Conn) {})
	ctx.SetConnectionClose()
	x.unframed = true
	_, err := x.pace.write(ctx.Response.Header.Header())
	if err == nil {
		err = x.pump(x.context())
	}
	x.end(err)
}

func (x *fastExchange) header(ctx *fasthttp.RequestCtx, resp *web.Response) {
	h := &ctx.Response.Header
	dated := false
	if adapter.AnswerFields(&x.Record, resp, func(name, value string) {
		if adapter.IsDate(name) {
			dated = true
			name = dateInDisguise
		}
		h.Add(name, value)
	}) {
		ctx.SetConnectionClose()
	}
	if !dated {
		made := x.Start
		if x.ctx != nil { // it may have waited: "the date and time at which the message was originated"
			made = time.Now()
		}
		h.Add(dateInDisguise, x.f.date.Text(made))
	}
	for k := range h.All() {
		if len(k) == len(dateInDisguise) && string(k) == dateInDisguise {
			copy(k, "Date")
		}
	}
}

// dateInDisguise is how the Date field is added: fasthttp drops a Date it is
// given, or writes the present time in its place, but a stored answer keeps the
// Date its origin gave it (RFC 9110 section 6.6.1).
const dateInDisguise = "Wate"

// SupportsBodyWriteTo implements [fasthttp.BodyWriterTo].
func (x *fastExchange) SupportsBodyWriteTo() bool { return true }

// Read implements [io.Reader], which fasthttp asks of a body stream and does
// not use of one that has WriteTo.
func (x *fastExchange) Read([]byte) (int, error) {
	return 0, errors.New("BUG: wire: read of a pushed body")
}

// WriteTo sends the body. A small one goes through fasthttp's buffer w, behind
// the header. For any other the header has left, w is empty, and the bytes go
// straight to the connection, which is what lets them be paced and flushed.
func (x *fastExchange) WriteTo(w io.Writer) (int64, error) {
	if x.small {
		n, err := w.Write(x.whole)
		x.Took(int64(n))
		return int64(n), err
	}
	ctx := x.ctx
	if ctx == nil {
		ctx = x.f.base
	}
	err := x.pump(ctx)
	x.pace.done()
	if x.Err == nil {
		x.Err = err
	}
	return x.Bytes, err
}

func (x *fastExchange) pump(ctx context.Context) error {
	if x.streamSink != nil {
		return x.streamSink.pump()
	}
	return adapter.Pump(ctx, &x.Record, x.body, x.want, (*fastSink)(x))
}

// Close implements [io.Closer]: the answer is out, or never will be.
func (x *fastExchange) Close() error {
	x.end(nil)
	return nil
}

// end closes the exchange, once.
func (x *fastExchange) end(err error) {
	if x.ended {
		return
	}
	x.ended = true
	x.pace.stream.End()
	if x.Err == nil {
		x.Err = err
	}
	if x.wait != nil {
		x.f.sweep.remove(x.wait)
		x.wait.cancel(context.Canceled)
	}
	if x.body != nil {
		x.body.Close()
	}
	x.Record.End()
}

// fastSink writes to the connection past fasthttp, in chunks where the length
// is not known; fasthttp adds the last one if the body ends well.
type fastSink fastExchange

func (s *fastSink) Send(p []byte) error {
	if s.want >= 0 || s.unframed {
		_, err := s.pace.write(p)
		return err
	}
	head := strconv.AppendInt(make([]byte, 0, 18), int64(len(p)), 16)
	return s.pace.writev(&net.Buffers{append(head, "\r\n"...), p, []byte("\r\n")})
}

func (s *fastSink) Flush() error { return nil }

// SendInterim writes an interim answer to the connection, past fasthttp, which
// writes nothing before the handler has returned. A client that does not take
// it is cut: what follows would not be understood.
func (x *fastExchange) SendInterim(status int, h *web.Header) error {
	early := newPace(x.conn, x.f.rate, x.f.stall) // the answer, which may ask for more, has its own
	_, err := early.write(adapter.AppendInterim(nil, status, h))
	if err != nil {
		_ = x.conn.Close()
	}
	return err
}
