package wire

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// A netExchange is one request over net/http and its answer.
type netExchange struct {
	adapter.Record
	n      *Net
	w      http.ResponseWriter
	rc     *http.ResponseController
	r      *http.Request
	conn   *netConn
	upload *upload // nil: the request has no body
	want   int64
	headed bool // the header may have left
}

// handle is net/http's handler. What it panics with is http.ErrAbortHandler
// only: net/http then cuts the connection.
func (n *Net) handle(w http.ResponseWriter, r *http.Request) {
	x := &netExchange{Record: n.acc.Begin(), n: n, w: w, r: r, rc: http.NewResponseController(w)}
	defer x.Record.End()
	x.conn = r.Context().Value(connKey{}).(*netConn)
	x.conn.serving.Store(true)
	x.Method = r.Method
	x.Path, _, _ = strings.Cut(r.RequestURI, "?")
	if ap, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		x.Remote = netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
	}
	ctx, cancel := x.context()
	defer cancel()
	resp := x.answer(ctx)
	if x.upload != nil {
		x.upload.finish()
	}
	if err := x.deliver(ctx, resp); err != nil {
		x.Err = err
		if r.Context().Err() != nil && !errors.Is(err, ErrTooSlow) {
			x.Err = ErrClientGone
		}
		panic(http.ErrAbortHandler)
	}
}

func (x *netExchange) context() (context.Context, context.CancelFunc) {
	if x.r.ContentLength == 0 {
		return context.WithCancel(x.r.Context())
	}
	return context.WithCancel(x.n.base)
}

// answer asks the handler. It always returns a Response that can be sent.
func (x *netExchange) answer(ctx context.Context) (resp *web.Response) {
	defer func() {
		if v := recover(); v != nil {
			x.Caught(v)
			x.close()
			resp = web.ErrorResponse(adapter.ErrPanic)
		}
	}()
	req, err := x.request()
	if err != nil {
		x.Refused(err)
	}
	if err == nil && x.n.before != nil {
		err = x.n.before(req)
	}
	if err == nil && x.r.ContentLength > x.n.maxBody {
		err = adapter.BodyTooLarge(x.n.maxBody)
	}
	if err != nil {
		x.hangUp()
		return adapter.Sane(&x.Record, nil, err)
	}
	if x.r.ContentLength != 0 {
		x.upload = newUpload(x)
		req.Body = x.upload
	}
	var early adapter.InterimWriter
	if x.r.ProtoAtLeast(1, 1) && x.r.Header.Get("Expect") == "" { // net/http writes "100 Continue" at any time
		early = x
	}
	resp, call := x.n.calls.Start(req, early)
	if call != nil {
		resp, err = call.Wait(ctx)
	}
	if x.r.Context().Err() != nil && x.upload == nil {
		x.Err = ErrClientGone
	}
	return adapter.Sane(&x.Record, resp, err)
}

// request says what was asked in our own terms; net/http has checked the syntax.
func (x *netExchange) request() (*web.Request, error) {
	r := x.r
	req := &web.Request{Method: r.Method, Host: r.Host, Remote: x.Remote, HTTP10: !r.ProtoAtLeast(1, 1)}
	t, err := x.n.targets.Read(r.Method, r.RequestURI)
	if err != nil {
		if e, ok := errors.AsType[*web.Error](err); ok {
			e.Status = x.n.badPath
		}
		return nil, err
	}
	req.Path, req.Sent, req.Query, x.Path = t.Path, t.Sent, t.Query, t.Path
	if t.Host != "" {
		req.Host = t.Host
	}
	connection := strings.Join(r.Header["Connection"], ",")
	if strings.Count(connection, ",") > adapter.MaxFields {
		return nil, adapter.TooManyFields()
	}
	names := make([]string, 0, len(r.Header))
	for name := range r.Header {
		if !web.IsHopByHop(name) && (name == "Content-Length" || !web.HasToken(connection, name)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	fields := 0
	for _, name := range names {
		fields += len(r.Header[name])
	}
	if fields > adapter.MaxFields {
		return nil, adapter.TooManyFields()
	}
	req.Header.Grow(len(names) + 1)
	for _, name := range names {
		for _, v := range r.Header[name] {
			req.Header.Add(name, v)
		}
	}
	if r.ContentLength > 0 && !req.Header.Has("Content-Length") {
		req.Header.Add("Content-Length", strconv.FormatInt(r.ContentLength, 10))
	}
	return req, nil
}

// deliver sends resp and closes its body. An error means that the client has
// not got all of it.
func (x *netExchange) deliver(ctx context.Context, resp *web.Response) (err error) {
	defer func() { resp.Close() }()
	defer func() {
		if v := recover(); v != nil { // from the body's methods
			x.Caught(v)
			err = adapter.ErrPanic
			if !x.headed {
				clear(x.w.Header())
				x.close()
				x.Status = http.StatusInternalServerError
				x.w.WriteHeader(x.Status)
				err = nil
			}
		}
	}()
	resp = adapter.Settle(&x.Record, func() context.Context { return ctx }, !x.r.ProtoAtLeast(1, 1), resp)
	x.Status, x.want = resp.Status, 0
	x.conn.pace.Begin(x.n.rate, resp)
	if resp.Body != nil {
		x.want = resp.Body.Len()
	}
	x.header(resp)
	hasBody := web.HasBody(x.Method, resp.Status)
	x.headed = true
	x.w.WriteHeader(resp.Status)
	if !hasBody || resp.Body == nil {
		return nil
	}
	return adapter.Pump(ctx, &x.Record, resp.Body, x.want, (*netSink)(x))
}

func (x *netExchange) header(resp *web.Response) {
	h := x.w.Header()
	if adapter.AnswerFields(&x.Record, resp, func(name, value string) { h.Add(name, value) }) {
		h.Set("Connection", "close")
	}
	if !resp.Header.Has("Content-Type") && h.Get("Content-Type") == "" {
		h["Content-Type"] = nil // none: net/http would guess one
	}
	known := x.want >= 0 && (resp.Body != nil || x.Method != http.MethodHead)
	if known && resp.Status >= 200 && resp.Status != http.StatusNoContent && resp.Status != http.StatusNotModified {
		h.Set("Content-Length", strconv.FormatInt(x.want, 10))
	}
}

// netSink writes through net/http.
type netSink netExchange

func (s *netSink) Send(p []byte) error {
	_, err := s.w.Write(p)
	return err
}

func (s *netSink) Flush() error { return s.rc.Flush() }

// close asks for the connection to be closed behind the answer.
func (x *netExchange) close() { x.w.Header().Set("Connection", "close") }

// SendInterim writes an interim answer. net/http sends it at once,
// and keeps the header map for the answer itself.
func (x *netExchange) SendInterim(status int, h *web.Header) error {
	header := x.w.Header()
	adapter.InterimFields(h, header.Add)
	x.w.WriteHeader(status)
	clear(header)
	return nil
}
