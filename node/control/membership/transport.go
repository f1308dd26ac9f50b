package membership

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/node/system/listen"
)

// A Transport is a machine's tunnels to the others of its service. It goes by the stored roster, so it works before the
// node's other parts are made, after they have stopped, and while no origin responds. A [Member] keeps it up to date.
type Transport struct {
	endpoint *tunnel.Endpoint
	sockets  *listen.Sockets // may be nil
	log      *slog.Logger
	refused  *prometheus.CounterVec
	faults   faultlog.Log
	current  atomic.Pointer[routes]
	news     newsRequests
	aliases  aliases
	path     path

	mu      sync.Mutex // guards what follows
	address string     // of socket
	socket  net.Listener
	closed  bool
	serving sync.WaitGroup
}

// NewTransport returns that of the machine with a state directory. It starts nothing.
func NewTransport(dir string, sockets *listen.Sockets, log *slog.Logger, reg prometheus.Registerer) (*Transport, error) {
	s, err := readState(dir)
	if err != nil {
		return nil, err
	}
	t := &Transport{sockets: sockets, log: log, refused: newRefusals(reg), news: newsRequests{wanted: make(chan struct{}, 1)}}
	t.endpoint = tunnel.New(tunnel.Options{Config: t.config, Admit: t.admit, Refused: t.noteRefusal})
	t.current.Store(&routes{replaced: make(chan struct{})})
	return t, t.use(s)
}

// use puts a state in force, which may be nil. Calls do not overlap.
func (t *Transport) use(s *state) error {
	was := t.current.Load()
	if s == nil || was.isOf(s) {
		return nil
	}
	next, err := newRoutes(s, was)
	if err != nil {
		return err
	}
	t.current.Store(next)
	close(was.replaced)
	t.endpoint.Disconnect(func(key string) bool { return !next.byKey[key].isAdmitted() })
	return nil
}

// Run accepts the other machines until ctx is done.
func (t *Transport) Run(ctx context.Context) error {
	_ = t.listen()                                                    // the member tries again, and warns
	if s := t.current.Load().of; s != nil && s.Role == api.PartEdge { // an origin's edge has its media at hand
		for range loop.OnBeat(ctx, sampleEvery) {
			t.path.add(t.endpoint.Sample())
		}
	}
	<-ctx.Done()
	t.StopAccepting()
	return nil
}

// listen opens the port for other machines, or moves it, if the machine needs one.
func (t *Transport) listen() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	address := t.current.Load().listen
	if t.closed || address == t.address {
		return nil
	}
	t.closeSocket()
	if address == "" {
		return nil
	}
	socket, err := t.sockets.Listen("ports.join", address)
	if err != nil {
		return fmt.Errorf("ports.join: %w", err)
	}
	t.address, t.socket = address, socket
	t.serving.Go(func() { t.endpoint.Serve(socket) })
	return nil
}

// closeSocket leaves the connections open that services have accepted. The caller holds t.mu.
func (t *Transport) closeSocket() {
	if t.socket != nil {
		_ = t.socket.Close() // nothing was written
		t.address, t.socket = "", nil
	}
}

// StopAccepting closes the socket for good. The connections that services have accepted stay open.
func (t *Transport) StopAccepting() {
	t.mu.Lock()
	t.closed = true
	t.closeSocket()
	t.mu.Unlock()
	t.serving.Wait()
}

// config returns the key that this machine shows. An invitation names only that of the service.
func (t *Transport) config(s tunnel.Service) *tls.Config {
	if s == tunnel.Unnamed {
		return t.current.Load().service
	}
	return t.current.Load().own
}

// admit returns why a machine may not call a service. It may have joined a moment ago.
func (t *Transport) admit(ctx context.Context, key string, s tunnel.Service) error {
	r := t.current.Load()
	switch {
	case key == "":
		return tunnel.ErrNoKey
	case s == tunnel.Unnamed: // each request is authorized by itself
		return nil
	case key == r.self:
		return errSelf
	case r.byKey[key].Key == "":
		t.news.await(ctx)
	}
	return authorize(t.current.Load().byKey[key], s)
}

// noteRefusal counts and logs that a caller was refused.
func (t *Transport) noteRefusal(remote net.Addr, s tunnel.Service, err error) {
	reason := refusalOf(err)
	t.refused.WithLabelValues(reason).Inc()
	host, _, _ := net.SplitHostPort(remote.String())
	t.faults.Any(reason).Among(host).Warn(t.log, "a caller was refused", "reason", reason, "remote", host, "listener", string(s), "error", err)
}

// Router returns how this machine reaches a service of the others. A nil Transport has no tunnels.
func (t *Transport) Router(s tunnel.Service) tunnel.Router {
	if t == nil {
		return tunnel.Direct
	}
	return func(ctx context.Context, address string) (tunnel.Route, error) {
		at := serviceAt{s, address}
		to := t.find(ctx, s, func(r *routes) machine { return r.byAddress[at] })
		if to.Key == "" {
			to = t.aliases.find(ctx, t.current.Load(), at)
		}
		return t.route(to, address, s)
	}
}

// RouterTo returns how this machine reaches the edge with a name. Gossip knows its host sooner than the roster does.
func (t *Transport) RouterTo(edge string) tunnel.Router {
	if t == nil {
		return tunnel.Direct
	}
	return func(ctx context.Context, address string) (tunnel.Route, error) {
		to := t.find(ctx, Peers, func(r *routes) machine { return r.byEdge[edge] })
		return t.route(to, address, Peers)
	}
}

// find returns the machine that lookUp finds; zero: it is a node that was set up by hand. Where no such node is known, a
// name from gossip or from the fleet is that of a machine which has joined a moment ago.
func (t *Transport) find(ctx context.Context, s tunnel.Service, lookUp func(*routes) machine) machine {
	r := t.current.Load()
	if found := lookUp(r); found.Key != "" || r.needsPlain(s) || s != Peers && s != Nodes {
		return found
	}
	t.news.await(ctx)
	return lookUp(t.current.Load())
}

// bannedFor is how long no request goes to a removed machine. Later a node that was set up by hand may have its place.
const bannedFor = 10 * time.Minute

// route returns the way to a machine, which a client knows by an address.
func (t *Transport) route(to machine, address string, s tunnel.Service) (tunnel.Route, error) {
	switch {
	case to.State == api.MachineLeft && time.Since(to.Left) < bannedFor:
		return tunnel.Route{}, fmt.Errorf("the machine %s was removed from the service", to.Name)
	case !to.isAdmitted() || t.current.Load().forgotten:
		return tunnel.Route{}, nil
	}
	host, _, _ := net.SplitHostPort(address)
	return tunnel.Route{From: t.endpoint, Address: location{Address: host}.at(to.Ports.Join), Key: to.Key, Service: s}, nil
}

// A Tunnel brings the other machines' connections to one service of this one.
type Tunnel struct {
	transport *Transport
	service   tunnel.Service
}

// Tunnel returns that of a service.
func (t *Transport) Tunnel(s tunnel.Service) Tunnel { return Tunnel{t, s} }

// Listen returns a listener for those connections.
func (t Tunnel) Listen() net.Listener { return t.transport.endpoint.Listen(t.service) }

// NeedsPlain reports whether any node needs the service's own port. The channel is closed when that may have changed.
func (t Tunnel) NeedsPlain() (needed bool, changed <-chan struct{}) {
	r := t.transport.current.Load()
	return r.needsPlain(t.service), r.replaced
}

// IsJoined reports whether the machine belongs to a service. t may be nil.
func (t *Transport) IsJoined() bool { return t != nil && t.current.Load().self != "" }

// newsRequests lets connections wait for the roster of this moment.
type newsRequests struct {
	wanted chan struct{} // wakes the member

	mu      sync.Mutex    // guards what follows
	next    chan struct{} // closed when the next inquiry has ended; nil: nothing waits for it
	failing bool          // no origin has responded to the last one
}

// newsTimeout is how long an origin that hangs delays a connection.
const newsTimeout = time.Second

// await returns when the member has asked for news, or cannot.
func (n *newsRequests) await(ctx context.Context) {
	n.mu.Lock()
	if n.next == nil {
		n.next = make(chan struct{})
	}
	next, failing := n.next, n.failing
	n.mu.Unlock()
	if failing {
		return
	}
	loop.Wake(n.wanted)
	select {
	case <-next:
	case <-time.After(newsTimeout):
	case <-ctx.Done():
	}
}

// begin is called before an inquiry, and reports whether a connection waits for it. end is called after it.
func (n *newsRequests) begin() (awaited bool, end func(failed bool)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	waiting := n.next
	n.next = nil
	return waiting != nil, func(failed bool) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.failing = failed
		if waiting != nil {
			close(waiting)
		}
	}
}
