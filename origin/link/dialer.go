package link

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/transport/tunnel"
)

const (
	dialTimeout = 3 * time.Second // for the lookup, the connection and the handshake together
	// redialAfter is when another attempt to connect starts beside the first. The kernel would repeat a lost SYN only
	// after a second.
	redialAfter = 200 * time.Millisecond
	// recheckSelf is how long an address counts as this origin's own: a name may move to the other one.
	recheckSelf = 10 * time.Second
)

// A dialer connects to the entry of peer.origins that is the other origin.
type dialer struct {
	identity *identity
	dialTCP  func(ctx context.Context, network, address string) (net.Conn, error)
	router   tunnel.Router
	log      *slog.Logger
	faults   faultlog.Log
	life     context.Context // of all attempts
	end      context.CancelFunc
	attempts sync.WaitGroup

	mu      sync.Mutex // guards what follows, and the entries' fields but for address
	entries []*entry   // replaced, never changed
	peer    *entry     // where the last connection was made; nil: the last one failed
	failure error      // of the last connection
}

// An entry is an address of peer.origins, with the result of the last attempt to connect to it.
type entry struct {
	address string
	tried   time.Time
	err     error
	public  ed25519.PublicKey // of the origin that responded; nil: none did
	known   string            // the IP address and port where one last responded; "": nowhere
	route   tunnel.Route      // that has led there
}

func newDialer(id *identity, dialTCP tunnel.DialFunc, router tunnel.Router, log *slog.Logger) *dialer {
	d := &dialer{identity: id, dialTCP: dialTCP, router: router, log: log}
	d.life, d.end = context.WithCancel(context.Background())
	return d
}

func (d *dialer) setOrigins(addresses []string) {
	var entries []*entry
	for _, a := range addresses {
		entries = append(entries, &entry{address: a})
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.entries, d.peer = entries, nil
}

// close ends the attempts under way, and waits for them.
func (d *dialer) close() {
	d.mu.Lock()
	d.end()
	d.mu.Unlock()
	d.attempts.Wait()
}

// A result is the end of an attempt to connect.
type result struct {
	conn  net.Conn
	entry *entry
	err   error
}

// dial returns a connection to the other origin. It tries all entries that may be that origin at once. An attempt
// goes on after another has won, so that the dialer learns what is at each address.
func (d *dialer) dial(ctx context.Context) (net.Conn, error) {
	results, done := make(chan result), make(chan struct{})
	defer close(done)
	pending := d.start(func(e *entry) {
		conn, err := d.attempt(e)
		select {
		case results <- result{conn, e, err}:
		case <-done:
			if err == nil {
				_ = conn.Close() // nothing was sent
			}
		}
	})
	if pending == 0 {
		return nil, net.ErrClosed
	}
	var failure error
	for range pending {
		select {
		case r := <-results:
			if r.err == nil {
				d.settle(r.entry, nil)
				return r.conn, nil
			}
			if err := fmt.Errorf("%s (peer.origins): %w", r.entry.address, r.err); failure == nil || errors.Is(failure, errSelf) {
				failure = err
			} else if r.err != errSelf {
				failure = fmt.Errorf("%w; %w", failure, err)
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	d.settle(nil, failure)
	return nil, failure
}

// start runs try for each entry that may be the other origin, and returns how many those are.
func (d *dialer) start(try func(*entry)) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.life.Err() != nil {
		return 0
	}
	likely := []*entry{d.peer}
	if d.peer == nil {
		likely = slices.DeleteFunc(slices.Clone(d.entries), func(e *entry) bool { return e.err == errSelf && time.Since(e.tried) < recheckSelf })
	}
	if len(likely) == 0 {
		likely = d.entries
	}
	for _, e := range likely {
		d.attempts.Go(func() { try(e) })
	}
	return len(likely)
}

// settle notes the end of a dial.
func (d *dialer) settle(peer *entry, failure error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if peer == nil || slices.Contains(d.entries, peer) { // else a reload has replaced it
		d.peer, d.failure = peer, failure
	}
}

func (d *dialer) lastFailure() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failure
}

// attempt connects to an entry, notes what is there, and logs the mistakes that this shows.
func (d *dialer) attempt(e *entry) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(d.life, dialTimeout)
	defer cancel()
	var conn net.Conn
	var public ed25519.PublicKey
	route, err := d.router(ctx, e.address)
	if err == nil {
		conn, public, err = d.open(ctx, e, route)
	}
	d.mu.Lock()
	e.tried, e.err, e.public = time.Now(), err, public
	if err == nil {
		e.known, e.route = conn.RemoteAddr().String(), route
	}
	d.mu.Unlock()
	for _, w := range d.warnings() {
		d.faults.Of("peer", w.ID()).Warn(d.log, "the other origin cannot be reached", "error", w.Text)
	}
	return conn, err
}

// open returns an encrypted connection to an entry. Without a tunnel it also returns the identity of the other end.
func (d *dialer) open(ctx context.Context, e *entry, route tunnel.Route) (net.Conn, ed25519.PublicKey, error) {
	var known string
	d.mu.Lock()
	if e.route == route {
		known = e.known
	}
	d.mu.Unlock()
	socket, err := d.connect(ctx, cmp.Or(route.Address, e.address), known)
	if err != nil {
		return nil, nil, err
	}
	if route.IsDirect() {
		return d.handshake(ctx, socket)
	}
	conn, err := route.Open(ctx, socket)
	return conn, nil, err
}

// connect opens a TCP connection. Each attempt looks up the name anew. While DNS does not respond, the address that
// is known from before stands in.
func (d *dialer) connect(ctx context.Context, address, known string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result)
	try := func(to string) {
		conn, err := d.dialTCP(ctx, "tcp", to)
		if dns, ok := errors.AsType[*net.DNSError](err); ok && !dns.IsNotFound && known != "" {
			conn, err = d.dialTCP(ctx, "tcp", known)
		}
		if err != nil && to != address {
			return // the name decides
		}
		select {
		case results <- result{conn: conn, err: err}:
		case <-ctx.Done():
			if err == nil {
				_ = conn.Close() // nothing was sent
			}
		}
	}
	again := time.NewTicker(redialAfter)
	defer again.Stop()
	for n := 0; ; n++ {
		d.attempts.Go(func() { try(address) })
		if n > 0 && known != "" && known != address {
			d.attempts.Go(func() { try(known) })
		}
		select {
		case r := <-results:
			return r.conn, r.err
		case <-again.C:
		case <-ctx.Done():
			return nil, fmt.Errorf("no response within %v", dialTimeout)
		}
	}
}

// handshake returns the encrypted connection and the identity of the origin at its other end, or closes socket.
func (d *dialer) handshake(ctx context.Context, socket net.Conn) (net.Conn, ed25519.PublicKey, error) {
	c := tunnel.NewStream(socket, tls.Client, d.identity.config())
	err := c.TLS.HandshakeContext(ctx)
	if err == nil {
		if public := publicKeyOf(c.TLS.ConnectionState()); !public.Equal(d.identity.public) {
			return c, public, nil
		}
		err = errSelf
	}
	_ = c.Close() // the handshake's error says more
	switch {
	case err == errSelf, errors.Is(err, errWrongKey), errors.Is(err, errNoOrigin):
		return nil, nil, err
	case ctx.Err() != nil:
		return nil, nil, fmt.Errorf("it accepts connections, and makes no TLS handshake within %v", dialTimeout)
	case strings.Contains(err.Error(), "tls: "): // crypto/tls has no types for most of its errors
		return nil, nil, fmt.Errorf("%w: %w", errNoOrigin, err)
	}
	return nil, nil, fmt.Errorf("TLS handshake: %w", err)
}

// warnings returns the mistakes in the config that the last attempts show.
func (d *dialer) warnings() (all problem.List) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !slices.ContainsFunc(d.entries, func(e *entry) bool { return e.err != errSelf }) {
		return problem.List{problem.New(problem.PeerNotNamed, "", "peer.origins names only this origin: add the other one")}
	}
	if e := d.entries; len(e) == 2 && e[0].public != nil && e[1].public != nil && !e[0].public.Equal(e[1].public) && e[0].tried.Sub(e[1].tried).Abs() < dialTimeout {
		return problem.List{problem.Newf(problem.PeersTooMany, "",
			"peer.origins names two other origins, %s and %s, and a pair is two: name the other origin, or it and this one", e[0].address, e[1].address)}
	}
	for _, e := range d.entries {
		switch {
		case d.peer != nil: // the other entry is meant to be this origin, which need not reach itself
		case errors.Is(e.err, errWrongKey):
			all = append(all, problem.Newf(problem.PeerKeyDiffers, e.address,
				"the origin at %s has another key: give both origins the same peer.key_file", e.address))
		case errors.Is(e.err, errNoOrigin):
			all = append(all, problem.Newf(problem.PeerAddressWrong, e.address,
				"what responds at %s is no peer of an origin: peer.origins needs the port of the other origin's peer.listen", e.address))
		}
	}
	return all
}
