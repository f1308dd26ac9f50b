package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"weir/internal/base/redact"
	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
	"weir/internal/transport/wire/eventloop"
	"weir/internal/transport/wire/proxied"
)

// FastOptions configures a [Fast].
type FastOptions struct {
	Handler    web.Handler           // required; one that is no [web.AsyncHandler] takes a goroutine for each request
	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: metrics are kept but not registered
	Name       string                // value of the metrics' label "listener"

	MaxHeader     int             // bytes of request line and header; more is 431. 0: 16 KiB
	MaxBody       int64           // bytes of a request's body; more is 413. 0: 64 KiB
	HeaderTimeout time.Duration   // from a request's first byte to the end of its header and body. 0: 10 s
	IdleTimeout   time.Duration   // between two requests of a connection. 0: 75 s
	MinSendRate   int64           // bytes/s a client must take on average while it is sent to. 0: 8 KiB/s
	WriteStall    time.Duration   // how long a client may take nothing, or lag behind MinSendRate. 0: 15 s
	Concurrency   int             // connections at once; more get 503. 0: 262,144
	Loops         int             // event loops for plain requests. 0: one for each processor; negative: none
	AccessLog     bool            // one line for each request at level Info instead of Debug
	Harmless      redact.Prefixes // of the paths that the log has in full
	AnyPath       bool            // paths are read by web.ParsePath instead of web.CleanPath: the Handler hands them on

	// Balancer reports whether an address is that of a load balancer which begins each connection with a header of the
	// PROXY protocol. nil: none is.
	Balancer func(netip.Addr) bool

	Gate  Gate   // asked about each connection; nil: all pass
	Meter *Meter // measures what goes out; nil: nobody looks
	Vital bool   // its connections go before those of others where the process may hardly open any more files

	// Streams carries endless responses through a restart; nil: they end. It is only for connections without encryption.
	Streams *Streams

	stretch int // for tests: multiplies how long a shutdown waits for first requests, and a reload for handshakes. 0: 1
}

// A Fast serves a Handler over HTTP/1.1: many connections, small requests, answers of any size.
// Plain requests are answered by event loops of ours, see package eventloop, and all
// others by fasthttp. A request's body is read whole before the Handler
// is asked; what a client sends beyond that waits in the socket.
type Fast struct {
	handler  web.AsyncHandler
	calls    adapter.Calls // of the handler by fasthttp
	targets  adapter.TargetReader
	rate     int64
	stall    time.Duration
	server   *fasthttp.Server
	acc      *adapter.Account
	gate     Gate
	streams  *Streams
	balancer func(netip.Addr) bool
	headers  proxied.Reader // of balancers
	limiter  *connLimiter
	sweep    sweeper
	bodies   announced
	date     adapter.DateClock
	base     context.Context // parent of every exchange's
	abandon  context.CancelCauseFunc

	stretch int                    // as FastOptions.stretch, at least 1
	nloops  int                    // as FastOptions.Loops
	http2   eventloop.HTTP2Options // zero: it is not behind a TLS
	open    atomic.Int64           // connections, wherever they are
	leaves  atomic.Bool            // Shutdown was called

	mu       sync.Mutex
	conns    map[net.Conn]netip.Addr // guarded by mu; those that fasthttp has, with what gate let in
	stop     chan struct{}           // guarded by mu; ends the sweeper; nil: it does not run
	closing  bool                    // guarded by mu
	loops    *eventloop.Group        // set once under mu, before a connection comes; nil: fasthttp serves all
	ln       net.Listener            // guarded by mu; the one whose connections the loops get
	sweeping sync.WaitGroup

	none      idleListener   // fasthttp shuts down nothing without a listener
	accepting sync.WaitGroup // until no connection comes to the loops any more
	given     sync.WaitGroup // connections that were handed over to fasthttp
	drain     sync.Once
	drained   chan struct{} // closed when the loops and all that they handed over have ended
}

// NewFast returns a Fast. It starts nothing.
func NewFast(o FastOptions) (*Fast, error) {
	switch {
	case o.Handler == nil:
		return nil, errors.New("wire.FastOptions.Handler is required")
	case o.MaxHeader < 0 || o.MaxBody < 0 || o.MinSendRate < 0 || o.Concurrency < 0:
		return nil, fmt.Errorf("wire.FastOptions of %q: a limit is negative", o.Name)
	case o.HeaderTimeout < 0 || o.IdleTimeout < 0 || o.WriteStall < 0:
		return nil, fmt.Errorf("wire.FastOptions of %q: a timeout is negative", o.Name)
	}
	f := &Fast{
		handler:  web.Async(o.Handler),
		calls:    adapter.Calls{Handler: o.Handler},
		targets:  adapter.TargetReader{AnyPath: o.AnyPath},
		rate:     cmp.Or(o.MinSendRate, defaultMinSendRate),
		stall:    cmp.Or(o.WriteStall, defaultWriteStall),
		acc:      adapter.NewAccount(o.Log, o.AccessLog, o.Registerer, o.Name, o.Meter),
		gate:     o.Gate,
		streams:  o.Streams,
		balancer: o.Balancer,
		conns:    make(map[net.Conn]netip.Addr),
		nloops:   o.Loops,
		stretch:  max(o.stretch, 1),
		none:     newIdleListener(),
		drained:  make(chan struct{}),
	}
	f.acc.Harmless = o.Harmless
	f.limiter = newConnLimiter(cmp.Or(o.Concurrency, fasthttp.DefaultConcurrency), o.Vital, f.acc, o.Registerer, o.Name)
	f.bodies.each = cmp.Or(o.MaxBody, defaultSmallBody)
	f.bodies.most = adapter.MaxBodies(f.bodies.each)
	f.bodies.within = cmp.Or(o.HeaderTimeout, defaultHeaderTimeout) + time.Second
	f.base, f.abandon = context.WithCancelCause(context.Background())
	f.server = &fasthttp.Server{
		Handler:      f.handle,
		ErrorHandler: f.refuse,
		ConnState:    f.track,

		HeaderReceived: f.bodies.header,

		Logger:      quietLogger{f.acc.Log},
		Concurrency: 2 * f.limiter.most, // which bounds them: a connection may come back before its place is free

		// The read buffer is what bounds a header. Buffers go back to their
		// pool between requests, and each answer is flushed as soon as it is
		// made: an answer never waits for the next request of a pipeline.
		ReadBufferSize:               cmp.Or(o.MaxHeader, defaultMaxHeader),
		ReduceMemoryUsage:            true,
		MaxRequestBodySize:           int(cmp.Or(o.MaxBody, defaultSmallBody)),
		DisablePreParseMultipartForm: true,
		ReadTimeout:                  cmp.Or(o.HeaderTimeout, defaultHeaderTimeout),
		IdleTimeout:                  cmp.Or(o.IdleTimeout, defaultIdleTimeout),
		WriteTimeout:                 f.stall, // of a header or small answer; what is larger is paced
		CloseOnShutdown:              true,

		NoDefaultServerHeader: true,
		NoDefaultDate:         true, // it would replace the Date of a stored answer
		NoDefaultContentType:  true,
		SecureErrorLogMessage: true,
	}
	return f, nil
}

// Serve accepts connections from ln until Shutdown, which makes it return nil.
func (f *Fast) Serve(ln net.Listener) error {
	_, looped := ln.(*net.TCPListener)
	f.mu.Lock()
	if f.closing { // it was replaced before it began
		f.mu.Unlock()
		return nil
	}
	looped = looped && f.nloops >= 0 && f.ln == nil
	if looped {
		f.ln = ln
		f.accepting.Add(1)
		defer f.accepting.Done()
	}
	err := f.start(looped)
	if err == nil {
		for _, s := range f.streams.take() {
			f.given.Go(func() { f.resume(s) })
		}
	}
	f.mu.Unlock()
	switch {
	case err != nil:
		return err
	case looped:
		return f.accept(ln)
	}
	return f.server.Serve(fastListener{ln, f})
}

// start starts the sweeper, and the loops if they are wanted. The caller holds f.mu.
func (f *Fast) start(looped bool) (err error) {
	if f.stop == nil {
		stop := make(chan struct{})
		f.stop = stop
		f.sweeping.Go(func() { f.sweep.run(stop) })
	}
	if !looped || f.loops != nil {
		return nil
	}
	f.loops, err = eventloop.Start(eventloop.Options{
		Handler: f.handler, Account: f.acc, Targets: f.targets, Base: f.base, Loops: f.nloops,
		MaxHeader: f.server.ReadBufferSize, HeaderTimeout: f.server.ReadTimeout, IdleTimeout: f.server.IdleTimeout,
		MinSendRate: f.rate, WriteStall: f.stall, HTTP2: f.http2, Stretch: f.stretch, Streams: f.streams.registry(),
		Scarce: f.limiter.scarce, HandOver: f.handOver, Closed: f.leave, Lost: f.limiter.lost,
	})
	if err == nil {
		f.sweeping.Go(func() { _ = f.server.Serve(f.none) })
		<-f.none.served // else a shutdown could come first, and fasthttp would close no idle connection
	}
	return err
}

// Shutdown stops accepting, closes idle connections and waits for the
// exchanges under way. When ctx is done before they are, it ends their contexts
// with [ErrShutdown], closes their connections and returns ctx's error. A
// connection that has sent nothing yet counts as under way for its first 5 s.
func (f *Fast) Shutdown(ctx context.Context) error {
	f.mu.Lock()
	f.closing = true
	looped, ln := f.loops != nil, f.ln
	f.mu.Unlock()
	f.leaves.Store(true)
	theirs := make(chan error, 1)
	go func() { theirs <- f.server.ShutdownWithContext(ctx) }()
	var err error
	if ln != nil {
		_ = ln.Close()
	}
	if looped {
		err = f.drainLoops(ctx)
	}
	if err = errors.Join(err, <-theirs); !looped && err == nil {
		err = f.drainLoops(ctx) // there are none, but connections from balancers may still come
	}
	_ = f.none.Close()
	if err != nil {
		f.abandon(ErrShutdown)
		f.mu.Lock()
		for c := range f.conns {
			_ = socketOf(c).Close() // without the goodbye of TLS, which a client that takes nothing holds up
		}
		f.mu.Unlock()
	}
	f.mu.Lock()
	if f.stop != nil {
		close(f.stop)
		f.stop = nil
	}
	f.mu.Unlock()
	f.sweeping.Wait()
	f.limiter.leaving.Wait() // a second at most
	return err
}

// drainLoops waits for the loops to end. When ctx is done before, the contexts of their exchanges end, and what
// does not heed that is left to itself.
func (f *Fast) drainLoops(ctx context.Context) error {
	f.drain.Do(func() {
		go func() {
			f.accepting.Wait()
			f.headers.Finish(lastHeaders)
			if f.loops != nil {
				f.loops.Drain()
			}
			f.given.Wait()
			close(f.drained)
		}()
	})
	select {
	case <-f.drained:
		return nil
	case <-ctx.Done():
	}
	f.abandon(ErrShutdown)
	select {
	case <-f.drained:
	case <-time.After(time.Second):
	}
	return ctx.Err()
}

// quietLogger takes what fasthttp has to say about single connections. What it
// would fill in may quote a request's header, which no log of ours does.
type quietLogger struct{ log *slog.Logger }

// Printf implements [fasthttp.Logger].
func (l quietLogger) Printf(format string, _ ...any) {
	l.log.Debug("fasthttp reports an error", "error", format)
}
