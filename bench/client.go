package bench

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A Client is one viewer's own HTTP/1.1 connections to one edge. It opens them as needed.
//
// It reads and writes in the caller's goroutine. A client of net/http has two more goroutines for each connection,
// which doubles the CPU time of a request when there are thousands.
type Client struct {
	Edge     *url.URL    // its scheme and host count
	TLS      *tls.Config // nil: the system's roots
	NoSocket func(error) // called when a connection cannot be opened; may be nil
	MaxIdle  int         // connections that it keeps between requests; 0: all
	From     net.Addr    // its own address; nil: the system chooses

	mu     sync.Mutex
	idle   []*clientConn // guarded by mu
	others []*Client     // to the edges and CDNs that this one has named; guarded by mu
	closed bool          // guarded by mu
}

type clientConn struct {
	net.Conn
	in *bufio.Reader
}

// How long an edge may send nothing.
const (
	silence        = 10 * time.Second
	appSilence     = 30 * time.Second // to an app, which waits for a list or for the next segment of an endless stream
	blockedSilence = time.Minute      // if the request asks it to wait for a playlist
)

var bodyBuffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// Close closes the idle connections, and the others when their requests end.
func (c *Client) Close() {
	c.mu.Lock()
	idle, others := c.idle, c.others
	c.idle, c.closed = nil, true
	c.mu.Unlock()
	for _, conn := range idle {
		_ = conn.Close()
	}
	for _, other := range others {
		other.Close()
	}
}

// follow returns the client and the target for a URL that c's edge has named. That client is closed with c.
func (c *Client) follow(location string) (to *Client, target string, err error) {
	u, err := c.Edge.Parse(location)
	if err != nil || u.Scheme != "https" && u.Scheme != c.Edge.Scheme {
		return nil, "", errors.New("the edge names a URL that is malformed, or leaves HTTPS")
	}
	isThere := func(other *Client) bool { return other.Edge.Scheme == u.Scheme && other.Edge.Host == u.Host }
	if isThere(c) {
		return c, u.RequestURI(), nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.others, isThere); i >= 0 {
		return c.others[i], u.RequestURI(), nil
	}
	to = &Client{Edge: u, TLS: c.TLS, NoSocket: c.NoSocket, MaxIdle: c.MaxIdle, From: c.From, closed: c.closed}
	c.others = append(c.others, to)
	return to, u.RequestURI(), nil
}

// get implements [getter]. An edge that does not respond counts as status 502, or 504 after a timeout.
func (c *Client) get(ctx context.Context, r request, body io.Writer) (status int, size int64, err error) {
	for {
		conn, reused, err := c.take(ctx)
		if err == nil {
			status, size, err = c.exchange(ctx, conn, r, body)
			if status != 0 {
				return status, size, err
			}
		}
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded):
			r.reply.failure = Timeout
			return http.StatusGatewayTimeout, 0, nil
		case !reused || ctx.Err() != nil:
			r.reply.failure = failureOf(err, conn != nil)
			return http.StatusBadGateway, 0, nil
		}
		// The edge had closed the idle connection, which is no failure.
	}
}

// take returns an idle connection, or a new one.
func (c *Client) take(ctx context.Context) (conn *clientConn, reused bool, err error) {
	c.mu.Lock()
	if n := len(c.idle); n > 0 {
		conn, c.idle = c.idle[n-1], c.idle[:n-1]
	}
	c.mu.Unlock()
	if conn != nil {
		return conn, true, nil
	}
	dialer := &net.Dialer{Timeout: silence, KeepAlive: -1, LocalAddr: c.From}
	dial, port := dialer.DialContext, "80"
	if c.Edge.Scheme == "https" {
		dial, port = (&tls.Dialer{NetDialer: dialer, Config: c.TLS}).DialContext, "443"
	}
	socket, err := dial(ctx, "tcp", net.JoinHostPort(c.Edge.Hostname(), cmp.Or(c.Edge.Port(), port)))
	if err != nil {
		if c.NoSocket != nil && ctx.Err() == nil {
			c.NoSocket(err)
		}
		return nil, false, err
	}
	return &clientConn{socket, bufio.NewReaderSize(socket, 2<<10)}, false, nil
}

// exchange makes one request, and then keeps or closes the connection. The status is 0 if no response came.
func (c *Client) exchange(ctx context.Context, conn *clientConn, r request, body io.Writer) (status int, size int64, err error) {
	keep, stop := false, context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer func() {
		keep = stop() && keep
		c.mu.Lock()
		keep = keep && !c.closed && (c.MaxIdle == 0 || len(c.idle) < c.MaxIdle)
		if keep {
			c.idle = append(c.idle, conn)
		}
		c.mu.Unlock()
		if !keep {
			_ = conn.Close()
		}
	}()
	quiet := silence
	if r.endless || r.step != "" {
		quiet = appSilence
	}
	wait := quiet
	if strings.Contains(r.target, "_HLS_msn=") {
		wait = blockedSilence
	}
	_ = conn.SetDeadline(time.Now().Add(wait)) // it fails only where the write does
	if _, err := io.WriteString(conn, r.text(c.Edge.Host)); err != nil {
		return 0, 0, err
	}
	resp, err := conn.readResponse(r.endless)
	if err != nil {
		return 0, 0, err
	}
	r.reply.read(resp)
	if r.location != nil {
		*r.location = resp.Header.Get("Location")
	}
	buf := bodyBuffers.Get().(*[64 << 10]byte)
	defer bodyBuffers.Put(buf)
	for {
		n, err := resp.Body.Read(buf[:])
		if size == 0 && resp.StatusCode >= http.StatusBadRequest {
			r.reply.reason = reasonIn(buf[:n])
		}
		size += int64(n)
		if _, err := body.Write(buf[:n]); err != nil {
			return resp.StatusCode, size, err
		}
		if err == io.EOF {
			keep = !resp.Close && conn.in.Buffered() == 0
			return resp.StatusCode, size, nil
		}
		if err != nil {
			return resp.StatusCode, size, err
		}
		_ = conn.SetDeadline(time.Now().Add(quiet))
	}
}

// text returns the request in HTTP/1.1.
func (r *request) text(host string) string {
	method, encoding, rest := "GET ", "identity", "\r\n"
	if r.gzip {
		encoding = "gzip"
	}
	if r.post != "" {
		method = "POST "
		rest = "Content-Type: " + cmp.Or(r.postType, "application/json") + "\r\nContent-Length: " + strconv.Itoa(len(r.post)) + "\r\n\r\n" + r.post
	}
	return method + strings.ReplaceAll(r.target, " ", "%20") + " HTTP/1.1\r\nHost: " + host +
		"\r\nUser-Agent: weir-bench\r\nAccept-Encoding: " + encoding + "\r\n" + rest
}

// maxHeader bounds the bytes of a response's header, with those of interim responses before it.
const maxHeader = 64 << 10

// readResponse reads the header of the final response.
func (c *clientConn) readResponse(endless bool) (*http.Response, error) {
	bounded := &io.LimitedReader{R: c.Conn, N: maxHeader}
	c.in.Reset(bounded)
	for {
		resp, err := http.ReadResponse(c.in, nil)
		if err != nil || resp.StatusCode >= http.StatusOK {
			bounded.N = maxMedia
			if endless {
				bounded.N = math.MaxInt64
			}
			return resp, err
		}
	}
}
