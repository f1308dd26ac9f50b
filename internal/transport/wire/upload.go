package wire

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// An upload is the body of a request. Each read must bring something before
// the progress timeout, and all together they bring at most what is left.
type upload struct {
	x    *netExchange
	left int64
	err  error // what ended it
}

func newUpload(x *netExchange) *upload {
	x.conn.expect(x.n.progress)
	return &upload{x: x, left: x.n.maxBody}
}

// Read implements [io.Reader].
func (u *upload) Read(p []byte) (int, error) {
	if u.err != nil {
		return 0, u.err
	}
	n, err := u.x.r.Body.Read(p[:min(int64(len(p)), u.left+1)])
	u.left -= int64(n)
	if u.left < 0 {
		u.err = adapter.BodyTooLarge(u.x.n.maxBody)
		return 0, u.err
	}
	switch {
	case err == nil:
		return n, nil
	case err == io.EOF:
		u.err = io.EOF
		// net/http now reads on to see the client leave: without a deadline.
		u.unbound()
	case errors.Is(err, os.ErrDeadlineExceeded):
		e := web.Errorf(http.StatusRequestTimeout, "the request's body did not advance for %v", u.x.n.progress)
		e.Reason = "request_timeout"
		u.err = e
	default:
		// Status 400: the client broke off, or broke the chunks' syntax.
		e := &web.Error{Status: http.StatusBadRequest, Reason: "body_cut", Err: fmt.Errorf("the request's body was cut: %w", err)}
		u.err = e
	}
	return n, u.err
}

// unbound lifts the bound on reads.
func (u *upload) unbound() { u.x.conn.expect(0) }

// finish is called when the handler has returned. A body that was not read to
// its end costs the connection, so that the answer need not wait for the rest.
func (u *upload) finish() {
	if u.err != io.EOF {
		u.unbound()
		u.x.hangUp()
	}
}

// linger is how long what is still sent may be read and thrown away, so that a
// client which is still sending gets the answer and not a reset.
const linger = time.Second

// hangUp makes the connection end with the answer that is about to be sent.
func (x *netExchange) hangUp() {
	x.close()
	until := time.Now().Add(x.n.linger)
	_ = x.rc.SetReadDeadline(until)
	x.conn.hungUp.Store(until.UnixNano())
}
