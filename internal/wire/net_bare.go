package wire

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"weir/internal/web"
	"weir/internal/wire/adapter"
)

// net/http answers by itself what it cannot read, before any handler, in text that names no limit.
// Such an answer passes [netConn.Write] in one piece while no request is served. What goes out
// instead is what every other refusal is, and it is logged and counted.

// bareStatus is the status of an answer that net/http made by itself; 0: it is none.
func bareStatus(p []byte) int {
	const version = "HTTP/1.1 "
	if !bytes.HasPrefix(p, []byte(version)) || len(p) < len(version)+3 {
		return 0
	}
	status, err := strconv.Atoi(string(p[len(version) : len(version)+3]))
	if err != nil || status < 400 {
		return 0
	}
	return status
}

// unread is what is said of a request that net/http could not read.
func (n *Net) unread(status int) *web.Error {
	text, reason := "the request is malformed", "bad_request"
	switch status {
	case http.StatusRequestHeaderFieldsTooLarge:
		text, reason = fmt.Sprintf("request line and header exceed %d bytes", n.maxHeader), "header_too_large"
	case http.StatusExpectationFailed:
		text, reason = "of Expect only 100-continue is understood", "bad_expectation"
	case http.StatusNotImplemented:
		text, reason = "a Transfer-Encoding other than chunked is not understood", "bad_framing"
	case http.StatusHTTPVersionNotSupported:
		text, reason = "HTTP/1.1 and HTTP/1.0 are spoken here", "bad_version"
	}
	e := web.Errorf(status, "%s", text)
	e.Reason = reason
	return e
}

// answerUnread writes that in place of what net/http said.
func (n *Net) answerUnread(c *netConn, status int) error {
	r := n.acc.Begin()
	defer r.End()
	r.Remote = adapter.AddrPort(c.RemoteAddr())
	e := n.unread(status)
	r.Refused(e)
	r.Status, r.Reason = status, e.Reason
	resp := web.ErrorResponse(e)
	defer resp.Close()
	body, err := web.ReadAll(n.base, resp.Body, 4<<10)
	if err != nil {
		return err
	}
	r.Bytes = int64(len(body))
	var b bytes.Buffer
	fmt.Fprintf(&b, "HTTP/1.1 %d %s\r\n", status, http.StatusText(status))
	adapter.AnswerFields(&r, resp, func(name, value string) { fmt.Fprintf(&b, "%s: %s\r\n", name, value) })
	fmt.Fprintf(&b, "Content-Length: %d\r\nConnection: close\r\n\r\n%s", len(body), body)
	_, err = io.Copy(unhurried{c}, &b)
	return err
}

// unhurried writes to a connection past [netConn.Write].
type unhurried struct{ c *netConn }

// Write implements [io.Writer].
func (p unhurried) Write(b []byte) (int, error) { return p.c.pace.write(b) }
