package upstream

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"time"

	"weir/internal/transport/hostaddr"
	"weir/internal/transport/tunnel"
)

// attemptDelay is the Connection Attempt Delay: "One recommended value for a default delay is 250 milliseconds"
// (RFC 8305 section 5).
const attemptDelay = 250 * time.Millisecond

// maxAddresses is how many addresses of one name are tried, and remembered.
const maxAddresses = 16

// A dialer connects to one upstream by Happy Eyeballs (RFC 8305).
type dialer struct {
	resolver *resolver
	timeout  time.Duration // for the TCP connection, and then for the TLS handshake
	tls      *tls.Config
	private  bool // see [Options.Private]
	connect  func(ctx context.Context, network, addr string) (net.Conn, error)
	metrics  *metrics
}

// dialTCP is a [net/http.Transport]'s DialContext.
func (d *dialer) dialTCP(ctx context.Context, _, addr string) (net.Conn, error) {
	s, _, err := d.dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	if d.private {
		if err := hostaddr.KeepPrivate(s); err != nil {
			return nil, err
		}
	}
	s.startDraining()
	return &conn{Conn: s, socket: s}, nil
}

// dialTLS is a [net/http.Transport]'s DialTLSContext. A conn has to lie between HTTP and TLS, which net/http's
// own handshake would not allow.
func (d *dialer) dialTLS(ctx context.Context, _, addr string) (net.Conn, error) {
	s, host, err := d.dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	config := d.tls
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName = host
	}
	c := tls.Client(s, config)
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	if err := c.HandshakeContext(ctx); err != nil {
		_ = s.Close()
		return nil, err
	}
	s.startDraining()
	return &conn{Conn: c, socket: s}, nil
}

// dialTunnel is dialTCP for an upstream behind a tunnel.
func (d *dialer) dialTunnel(ctx context.Context, route tunnel.Route) (net.Conn, error) {
	c, _, err := d.connectTo(ctx, route.Address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	c, err = route.Open(ctx, c)
	if err != nil {
		return nil, err
	}
	s := d.count(c)
	s.startDraining()
	return &conn{Conn: s, socket: s}, nil
}

// dial connects to addr. It returns its host as well.
func (d *dialer) dial(ctx context.Context, addr string) (*socket, string, error) {
	c, host, err := d.connectTo(ctx, addr)
	if err != nil {
		return nil, "", err
	}
	return d.count(c), host, nil
}

// count returns a socket that the metrics show while it is open.
func (d *dialer) count(c net.Conn) *socket {
	d.metrics.connections.Inc()
	return newSocket(c, d.metrics.connections.Dec)
}

// connectTo opens a TCP connection to addr. It returns its host as well.
func (d *dialer) connectTo(ctx context.Context, addr string) (net.Conn, string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, "", err
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	addrs, err := d.resolver.resolve(ctx, host)
	if err != nil {
		return nil, "", err
	}
	c, err := d.race(ctx, addrs, port)
	return c, host, err
}

type dialResult struct {
	conn net.Conn
	err  error
}

// race tries one address after the other, the next one as soon as an attempt has failed or attemptDelay has
// passed (RFC 8305 section 5). The first connection wins, and the others are closed.
func (d *dialer) race(ctx context.Context, addrs []netip.Addr, port string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan dialResult, len(addrs))
	next, pending := 0, 0
	start := func() {
		addr := net.JoinHostPort(addrs[next].String(), port)
		next++
		pending++
		go func() { // ends by ctx
			c, err := d.connect(ctx, "tcp", addr)
			results <- dialResult{c, err}
		}()
	}
	delay := time.NewTimer(attemptDelay)
	defer delay.Stop()
	var first error
	for start(); pending > 0; {
		select {
		case r := <-results:
			pending--
			if r.err == nil {
				go closeLosers(results, pending)
				return r.conn, nil
			}
			if first == nil {
				first = r.err
			}
			if next < len(addrs) && ctx.Err() == nil {
				start()
				delay.Reset(attemptDelay)
			}
		case <-delay.C:
			if next < len(addrs) {
				start()
				delay.Reset(attemptDelay)
			}
		}
	}
	if len(addrs) > 1 {
		return nil, fmt.Errorf("none of %d addresses accepts connections: %w", len(addrs), first)
	}
	return nil, first
}

// closeLosers closes connections that are made after the race was won. It ends soon, as the context of the
// attempts does.
func closeLosers(results <-chan dialResult, pending int) {
	for range pending {
		if r := <-results; r.err == nil {
			_ = r.conn.Close()
		}
	}
}
