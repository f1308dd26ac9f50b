package link

import (
	"errors"
	"io"
	"strconv"
	"sync"

	"weir/internal/transport/web"
)

// An upload is a request's body while net/http has it. Net/http may go on reading after it has returned a response or
// an error, when the caller has freed the bytes.
type upload struct {
	over chan struct{} // closed when a Read may fail, which makes net/http close the connection

	mu   sync.Mutex // held during a Read of r
	r    io.Reader  // nil: it was taken back
	left int64      // bytes; negative: not known
}

var errRequestOver = errors.New("the request is over")

func lend(req *web.Request) *upload {
	n, err := strconv.ParseInt(req.Header.Get("Content-Length"), 10, 64)
	if err != nil {
		n = -1
	}
	return &upload{over: make(chan struct{}), r: req.Body, left: n}
}

// Read implements [io.Reader].
func (u *upload) Read(p []byte) (int, error) {
	u.mu.Lock()
	if u.r == nil && u.left != 0 {
		u.mu.Unlock()
		<-u.over
		return 0, errRequestOver
	}
	defer u.mu.Unlock()
	if u.left == 0 {
		return 0, io.EOF
	}
	if u.left > 0 {
		p = p[:min(int64(len(p)), u.left)]
	}
	n, err := u.r.Read(p)
	u.left -= int64(n)
	if err == io.EOF && u.left < 0 {
		u.left = 0
	}
	return n, err
}

// takeBack waits for a Read that is under way, and ends the upload. If the response came before all was sent, the
// connection stays until its body is closed.
func (u *upload) takeBack(resp *web.Response) {
	u.mu.Lock()
	u.r = nil
	sent := u.left == 0
	u.mu.Unlock()
	if resp != nil && !sent {
		if body, ok := resp.Body.(web.Drainer); ok {
			resp.Body = earlyBody{body, u.over}
			return
		}
	}
	close(u.over)
}

// An earlyBody is that of a response that came before the end of its request.
type earlyBody struct {
	web.Drainer
	closed chan struct{}
}

// Close implements [web.Body].
func (b earlyBody) Close() {
	b.Drainer.Close()
	close(b.closed)
}
