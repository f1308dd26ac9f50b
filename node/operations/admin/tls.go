package admin

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"sync"
)

// A tlsListener requires TLS of other machines while there is a certificate. Clients on this machine may also speak plain
// HTTP: commands and monitoring must work before a CA has issued a certificate, and with none for 127.0.0.1.
type tlsListener struct {
	net.Listener
	config func() *tls.Config // nil: there is no TLS now
}

// Accept implements [net.Listener].
func (l tlsListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	config := l.config()
	if err != nil || config == nil {
		return c, err
	}
	config = &tls.Config{Certificates: config.Certificates, GetCertificate: config.GetCertificate, MinVersion: config.MinVersion, SessionTicketsDisabled: true}
	if !isFromHere(c) {
		return tls.Server(c, config), nil
	}
	return &eitherConn{c, sync.OnceValues(func() (net.Conn, error) {
		first := make([]byte, 1)
		if _, err := io.ReadFull(c, first); err != nil {
			return nil, err
		}
		whole := replayConn{c, io.MultiReader(bytes.NewReader(first), c)}
		if first[0] == 22 { // a handshake record: RFC 8446 section 5.1
			return tls.Server(whole, config), nil
		}
		return whole, nil
	})}, nil
}

// isFromHere reports whether the client is on this machine. If the listener has one address other than loopback, such
// a client comes from that address.
func isFromHere(c net.Conn) bool {
	from, isTCP := c.RemoteAddr().(*net.TCPAddr)
	to, _ := c.LocalAddr().(*net.TCPAddr)
	return isTCP && (from.IP.IsLoopback() || from.IP.Equal(to.IP))
}

// An eitherConn speaks TLS if its client does. Its first Read finds that out, so that Accept waits for no client.
type eitherConn struct {
	net.Conn
	inner func() (net.Conn, error)
}

// Read implements [net.Conn].
func (c *eitherConn) Read(p []byte) (int, error) {
	inner, err := c.inner()
	if err != nil {
		return 0, err
	}
	return inner.Read(p)
}

// Write implements [net.Conn].
func (c *eitherConn) Write(p []byte) (int, error) {
	inner, err := c.inner()
	if err != nil {
		return 0, err
	}
	return inner.Write(p)
}

// A replayConn reads the byte again that was taken from it.
type replayConn struct {
	net.Conn
	whole io.Reader
}

// Read implements [net.Conn].
func (c replayConn) Read(p []byte) (int, error) { return c.whole.Read(p) }
