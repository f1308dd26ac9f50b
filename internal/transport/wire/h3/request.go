package h3

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// request says what was asked in our own terms. quic-go has checked the syntax, and has refused the
// fields of a connection (RFC 9114 section 4.2).
func (x *exchange) request() (*web.Request, error) {
	r := x.r
	t, err := adapter.TargetReader{AnyPath: x.s.o.AnyPath}.Read(r.Method, r.RequestURI)
	if err != nil {
		return nil, err
	}
	if t.Host != "" {
		return nil, adapter.BadFraming("the path is a whole URL") // which names its host twice
	}
	x.Path = t.Path
	req := &web.Request{Method: r.Method, Host: r.Host, Path: t.Path, Sent: t.Sent, Query: t.Query, Remote: x.Remote,
		TLS: true, ClientCert: len(r.TLS.VerifiedChains) > 0}
	req.Header.Grow(min(len(r.Header), adapter.MaxFields))
	fields := 0
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		for _, value := range r.Header[name] {
			fields++
			switch {
			case fields > adapter.MaxFields:
				return nil, adapter.TooManyFields()
			case name == "Host" && !strings.EqualFold(value, r.Host):
				// "If both fields are present, they MUST contain the same value" (RFC 9114 section 4.3.1).
				return nil, adapter.BadFraming("Host is not what :authority is")
			case name != "Host" && !web.IsHopByHop(name):
				req.Header.Add(name, value)
			}
		}
	}
	req.Body, err = x.body()
	return req, err
}

// body returns the request's body; nil: it has none.
func (x *exchange) body() (io.Reader, error) {
	r := x.r
	announced := r.Header["Content-Length"] != nil
	switch {
	case r.ContentLength > x.limits.MaxBody:
		return nil, adapter.BodyTooLarge(x.limits.MaxBody)
	case announced && r.ContentLength == 0:
		return nil, nil
	case !announced && (r.Method == http.MethodGet || r.Method == http.MethodHead):
		// Assume none: the end of the stream may be in a lost packet, and waiting for it would delay the response.
		return nil, nil
	}
	if strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		if err := x.SendInterim(http.StatusContinue, new(web.Header)); err != nil {
			return nil, adapter.TooLate(x.limits.WriteStall)
		}
	}
	_ = x.stream.SetReadDeadline(time.Now().Add(x.limits.HeaderTimeout))
	u := &upload{x: x, left: x.limits.MaxBody}
	if announced {
		return u, nil
	}
	peeked := bufio.NewReaderSize(u, 16)
	switch _, err := peeked.Peek(1); err {
	case nil:
		return peeked, nil
	case io.EOF:
		return nil, nil
	default:
		return nil, err
	}
}

// An upload is the body of a request, bounded in size, in time, and together with all others. Its errors are responses.
type upload struct {
	x    *exchange
	left int64
	err  error // what ended it
}

// Read implements [io.Reader].
func (u *upload) Read(p []byte) (n int, err error) {
	if u.err != nil {
		return 0, u.err
	}
	x := u.x
	n, err = x.r.Body.Read(p[:min(int64(len(p)), u.left+1)])
	x.uploaded.Add(int64(n))
	all := x.s.uploaded.Add(int64(n))
	u.left -= int64(n)
	switch {
	case u.left < 0:
		n, u.err = 0, adapter.BodyTooLarge(x.limits.MaxBody)
	case n > 0 && all > x.limits.maxBodies:
		n, u.err = 0, adapter.NoRoomForBody("as many bytes of requests' bodies are held as may be: %d", x.limits.maxBodies)
	case err == nil || err == io.EOF:
		u.err = err
	case errors.Is(err, os.ErrDeadlineExceeded):
		u.err = adapter.TooLate(x.limits.HeaderTimeout)
	default:
		u.err = &web.Error{Status: http.StatusBadRequest, Reason: "body_cut", Err: fmt.Errorf("the request's body was cut: %w", err)}
	}
	return n, u.err
}
