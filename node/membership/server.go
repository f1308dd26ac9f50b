package membership

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/internal/transport/web"
)

// The requests that an origin takes from other machines. A new one makes the first three in turn.
const (
	previewPath = "/v1/preview" // what does this invitation offer? It changes nothing.
	admitPath   = "/v1/admit"   // use it, and send the secrets
	followPath  = "/v1/follow"  // what has changed? The first one completes the join.
	removePath  = "/v1/remove"  // remove the machine that sends this

	identityPath = "/v1/identity" // does the sender have this origin's own key?
)

// Reasons of refusals that a machine acts on.
const (
	reasonUnknown = "unknown" // another origin may know better
	reasonRemoved = "removed"
	reasonRole    = "role" // that of the sender does not allow it
	reasonSelf    = "self" // the sender has this origin's own key
)

// Limits of the listener.
const (
	maxConns    = 2 * maxMachines
	maxRequest  = 8 << 10
	readTimeout = 5 * time.Second
	idleTimeout = 10 * time.Second
)

// A server serves the requests of membership that reach an origin.
type server struct {
	http    *http.Server
	serving sync.WaitGroup
}

// senderKey finds the tunnel of a request in its context.
type senderKey struct{}

// listen opens the port for other machines, unless it is open. The caller holds m.changing.
func (m *Member) listen() error {
	if m.server == nil && m.registry != nil {
		m.serve()
	}
	return m.o.Transport.listen()
}

// serve starts an origin's server. The caller holds m.changing.
func (m *Member) serve() {
	mux := http.NewServeMux()
	mux.Handle("POST "+previewPath, handler(m, m.preview))
	mux.Handle("POST "+admitPath, handler(m, m.admit))
	mux.Handle("POST "+followPath, handler(m, m.inform))
	mux.Handle("POST "+removePath, handler(m, m.removeSender))
	mux.Handle("POST "+identityPath, handler(m, m.identify))
	mux.Handle("POST "+ledgerPath, handler(m, m.exchangeLedger))
	mux.Handle("POST "+adminTokenPath, handler(m, m.sendAdminToken))
	mux.Handle("POST "+operatorsPath, handler(m, m.listOperators))
	mux.Handle("POST "+passwordPath, handler(m, m.verifyPassword))
	next := &server{http: &http.Server{Handler: mux, MaxHeaderBytes: maxRequest, ReadTimeout: readTimeout, IdleTimeout: idleTimeout,
		ConnContext: withSender, ConnState: limitConns(maxConns),
		ErrorLog: slog.NewLogLogger(m.o.Log.Handler(), slog.LevelDebug)}} // port scanners must not fill the log
	ln := m.o.Transport.Tunnel(tunnel.Unnamed).Listen()
	next.serving.Go(func() {
		defer ln.Close()
		_ = next.http.Serve(ln) // it ends by closeServer
	})
	m.server = next
}

func withSender(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, senderKey{}, c)
}

// limitConns returns a server's ConnState that closes the connections above a number.
func limitConns(most int64) func(net.Conn, http.ConnState) {
	var open atomic.Int64
	return func(c net.Conn, s http.ConnState) {
		switch s {
		case http.StateNew:
			now := open.Add(1)
			if now > most {
				_ = c.Close() // the machine tries again
			}
		case http.StateClosed:
			open.Add(-1)
		}
	}
}

// closeServer cuts requests off, which machines repeat. The caller holds m.changing.
func (m *Member) closeServer() {
	if m.server != nil {
		_ = m.server.http.Close()
		m.server.serving.Wait()
		m.server = nil
	}
}

func (m *Member) closePorts() {
	m.changing.Lock()
	defer m.changing.Unlock()
	m.closeServer()
	m.releasePorts()
}

// handler serves a request by a function that gets the fingerprint of its sender, if that may call it.
func handler[Q, A any](m *Member, serve func(ctx context.Context, sender string, request Q) (A, error)) http.HandlerFunc {
	respond := func(w http.ResponseWriter, r *http.Request, sender string) (any, error) {
		if err := m.checkSender(r.Context(), sender, r.URL.Path); err != nil {
			return nil, err
		}
		var request Q
		limit := int64(maxRequest)
		if r.URL.Path == ledgerPath {
			limit = maxLedger
		}
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, limit)).Decode(&request); err != nil {
			return nil, api.BadRequest("this is no request of weir join")
		}
		return serve(r.Context(), sender, request)
	}
	return func(w http.ResponseWriter, r *http.Request) {
		from := r.Context().Value(senderKey{}).(*tunnel.Conn)
		response, err := respond(w, r, from.Key())
		w.Header().Set("Content-Type", "application/json")
		if err != nil {
			m.noteRefusal(from.RemoteAddr(), r.URL.Path, err)
			response = api.Error{Text: err.Error(), Reason: web.ReasonOf(err)}
			w.Header().Set("Connection", "close") // strangers keep no connection
			w.WriteHeader(web.StatusOf(err))
		}
		_ = json.NewEncoder(w).Encode(response) // the other machine reports a response that is cut off
	}
}

func isStepOfJoin(path string) bool { return path == previewPath || path == admitPath }

// checkSender returns why the machine with a key may not call a path. An origin that is leaving decides nothing.
func (m *Member) checkSender(ctx context.Context, sender, path string) error {
	s := m.state.Load()
	switch {
	case s.hasLeft() && path == followPath:
		return nil
	case s.hasLeft():
		return errLeaving
	case isStepOfJoin(path):
		return nil
	case sender == s.Self.Key && path == identityPath:
		return errSelf
	}
	if err := m.registry.feed.Sync(ctx); err != nil {
		return err
	}
	from, _ := m.registry.machine(sender)
	return authorize(from, path)
}

func (m *Member) noteRefusal(remote net.Addr, path string, err error) {
	switch {
	case isStepOfJoin(path):
		m.metrics.refused.Inc()
		m.refusals.Logger(m.o.Log, "join", "", time.Minute).Warn("a machine could not join", "remote", remote.String(), "error", err)
	case errors.Is(err, errRemoved) && path == followPath: // so a machine learns of its removal
		m.o.Transport.refused.WithLabelValues(reasonRemoved).Inc()
	case errors.Is(err, errStranger), errors.Is(err, errRemoved), web.ReasonOf(err) == reasonRole:
		m.o.Transport.noteRefusal(remote, tunnel.Unnamed, err)
	}
}
