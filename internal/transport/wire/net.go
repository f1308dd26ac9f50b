package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// NetOptions configures a [Net].
type NetOptions struct {
	Handler    web.Handler           // required
	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: metrics are kept but not registered
	Name       string                // value of the metrics' label "listener"

	MaxHeader       int           // bytes of request line and header; more is 431. 0: 16 KiB, at least 5 KiB
	MaxBody         int64         // bytes of a request's body; more is 413. 0: 64 MiB
	HeaderTimeout   time.Duration // from a request's first byte to the end of its header. 0: 10 s
	IdleTimeout     time.Duration // between two requests of a connection. 0: 75 s
	ProgressTimeout time.Duration // how long a request's body may not advance. 0: 30 s
	MinSendRate     int64         // bytes/s a client must take on average while it is sent to. 0: 8 KiB/s
	WriteStall      time.Duration // how long a client may take nothing, or lag behind MinSendRate. 0: 15 s
	MaxConns        int           // connections at once; more are told 503 and closed. 0: no bound
	BadPath         int           // status of a request whose path web.CleanPath refuses. 0: 400
	AccessLog       bool          // one line for each request at level Info instead of Debug
	AnyPath         bool          // as in FastOptions
	Meter           *Meter        // measures what goes out; nil: nobody looks
	Vital           bool          // its connections go before those of others where the process may hardly open any more files

	// BeforeBody is asked about each request before a byte of its body is
	// read, and so before "100 Continue" is sent; the request's Body is nil.
	// An error is answered at once and the connection is closed. What it leaves in the
	// request's Admitted the Handler finds there. nil: all pass.
	BeforeBody func(*web.Request) error

	linger time.Duration // for tests. 0: the constant
}

// A Net serves a Handler over net/http: uploads of unknown length. A request's
// body reaches the Handler as it arrives.
//
// The context of a request without a body ends when its client leaves. That of
// an upload does not: FFmpeg closes its connection right after the last byte,
// and what was sent whole is to be kept. An upload that is cut short is an
// error of its Body.
type Net struct {
	calls     adapter.Calls // of the handler
	before    func(*web.Request) error
	maxBody   int64
	maxHeader int
	progress  time.Duration
	linger    time.Duration
	targets   adapter.TargetReader
	rate      int64
	stall     time.Duration
	badPath   int
	limiter   *connLimiter
	server    *http.Server
	acc       *adapter.Account
	base      context.Context // parent of every exchange's
	abandon   context.CancelCauseFunc
}

// NewNet returns a Net. It starts nothing.
func NewNet(o NetOptions) (*Net, error) {
	switch {
	case o.Handler == nil:
		return nil, errors.New("wire.NetOptions.Handler is required")
	case o.MaxHeader < 0 || o.MaxBody < 0 || o.MinSendRate < 0 || o.MaxConns < 0:
		return nil, fmt.Errorf("wire.NetOptions of %q: a limit is negative", o.Name)
	case o.HeaderTimeout < 0 || o.IdleTimeout < 0 || o.ProgressTimeout < 0 || o.WriteStall < 0:
		return nil, fmt.Errorf("wire.NetOptions of %q: a timeout is negative", o.Name)
	}
	n := &Net{
		calls:     adapter.Calls{Handler: o.Handler},
		targets:   adapter.TargetReader{AnyPath: o.AnyPath},
		before:    o.BeforeBody,
		maxBody:   cmp.Or(o.MaxBody, 64<<20),
		maxHeader: cmp.Or(o.MaxHeader, defaultMaxHeader),
		progress:  cmp.Or(o.ProgressTimeout, 30*time.Second),
		linger:    cmp.Or(o.linger, linger),
		rate:      cmp.Or(o.MinSendRate, defaultMinSendRate),
		stall:     cmp.Or(o.WriteStall, defaultWriteStall),
		badPath:   cmp.Or(o.BadPath, http.StatusBadRequest),
		acc:       adapter.NewAccount(o.Log, o.AccessLog, o.Registerer, o.Name, o.Meter),
	}
	n.limiter = newConnLimiter(o.MaxConns, o.Vital, n.acc, o.Registerer, o.Name)
	n.base, n.abandon = context.WithCancelCause(context.Background())
	n.server = &http.Server{
		Handler:                      http.HandlerFunc(n.handle),
		DisableGeneralOptionsHandler: true,
		ReadHeaderTimeout:            cmp.Or(o.HeaderTimeout, defaultHeaderTimeout),
		IdleTimeout:                  cmp.Or(o.IdleTimeout, defaultIdleTimeout),
		MaxHeaderBytes:               max(cmp.Or(o.MaxHeader, defaultMaxHeader)-4<<10, 1<<10), // net/http allows 4 KiB more
		ErrorLog:                     log.New(netLogger{n.acc.Log}, "", 0),
		ConnState:                    n.limiter.track,
		BaseContext:                  func(net.Listener) context.Context { return n.base },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, c)
		},
	}
	return n, nil
}

// connKey finds a request's connection in its context: net/http offers no
// other way.
type connKey struct{}

// Serve accepts connections from ln until Shutdown, which makes it return nil.
func (n *Net) Serve(ln net.Listener) error {
	if err := n.server.Serve(netListener{ln, n}); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Shutdown stops accepting, closes idle connections and waits for the
// exchanges under way. When ctx is done before they are, it ends their contexts
// with [ErrShutdown], closes their connections and returns ctx's error.
func (n *Net) Shutdown(ctx context.Context) error {
	err := n.server.Shutdown(ctx)
	if err != nil {
		n.abandon(ErrShutdown)
		_ = n.server.Close()
	}
	n.limiter.leaving.Wait() // a second at most
	return err
}

// netLogger takes what net/http has to say about single connections: that it
// said something, not what, which may quote a request.
type netLogger struct{ log *slog.Logger }

// Write implements [io.Writer].
func (l netLogger) Write(p []byte) (int, error) {
	text, _, _ := strings.Cut(string(p), ":")
	l.log.Debug("net/http reports an error", "error", text)
	return len(p), nil
}
