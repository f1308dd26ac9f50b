package crowd

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"
)

// patience is how long an answer may take.
const patience = 10 * time.Second

var errLarge = fmt.Errorf("an answer of more than %d bytes: name something small", maxBody)

// A viewer is one connection, in any protocol.
type viewer struct {
	socket
	path    string // with the viewer's token
	header  *header
	rw      io.ReadWriter // the socket, or TLS over it
	h2      *http2        // nil: HTTP/1.1
	resumed bool
}

// handshake makes a TLS handshake over conn, which is the viewer's socket or wraps it. The viewer sends
// the key shares of browsers, X25519MLKEM768 and X25519. By default crypto/tls would send P-384 as the second.
func (v *viewer) handshake(conn net.Conn, p Protocol, tickets tls.ClientSessionCache) error {
	alpn := "http/1.1"
	if p == HTTP2 {
		alpn = "h2"
	}
	// The server is on this machine and has signed its own certificate.
	c := tls.Client(conn, &tls.Config{InsecureSkipVerify: true, ServerName: serverName, NextProtos: []string{alpn}, ClientSessionCache: tickets,
		CurvePreferences: []tls.CurveID{tls.X25519MLKEM768, tls.X25519, tls.CurveP256}})
	if err := c.Handshake(); err != nil {
		return fmt.Errorf("handshake: %w", err)
	}
	state := c.ConnectionState()
	v.rw, v.resumed = c, state.DidResume
	if p == HTTP2 {
		if state.NegotiatedProtocol != alpn {
			return errors.New("the server does not offer HTTP/2")
		}
		v.h2 = newHTTP2(c, v.header)
	}
	return nil
}

// ask makes a request and reads the whole response; HTTP/1.1 needs buf for that.
func (v *viewer) ask(buf []byte) error {
	if v.h2 != nil {
		v.h2.get(v.path, true)
		s, err := v.h2.next()
		if err != nil {
			return fmt.Errorf("read an answer: %w", err)
		}
		return errors.Join(s.err(), v.h2.flush())
	}
	if _, err := v.rw.Write(append(append(append(buf[:0], "GET "...), v.path...), v.header.text...)); err != nil {
		return fmt.Errorf("ask: %w", err)
	}
	for have := 0; have < len(buf); {
		n, err := v.rw.Read(buf[have:])
		have += n
		if over, wrong := whole(buf[:have]); over || wrong != nil {
			return wrong
		}
		if err != nil {
			return fmt.Errorf("read an answer: %w", err)
		}
	}
	return errLarge
}

// whole reports whether b is a whole answer, and complains of one that is not 200.
func whole(b []byte) (bool, error) {
	head, body, ok := bytes.Cut(b, []byte("\r\n\r\n"))
	if !ok {
		return false, nil
	}
	first, fields, _ := bytes.Cut(head, []byte("\r\n"))
	if !bytes.HasPrefix(first, []byte("HTTP/1.1 200")) {
		return false, fmt.Errorf("answered %q", first)
	}
	for line := range bytes.SplitSeq(fields, []byte("\r\n")) {
		name, value, _ := bytes.Cut(line, []byte(":"))
		if bytes.EqualFold(name, []byte("Content-Length")) {
			n, err := strconv.Atoi(string(bytes.TrimSpace(value)))
			return len(body) >= n, err
		}
	}
	return false, errors.New("an answer without Content-Length")
}
