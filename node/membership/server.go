package membership

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"weir/internal/protocol/api"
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

// A server is an origin's listener for the other machines.
type server struct {
	address string
	http    *http.Server
	serving sync.WaitGroup
}

// listen opens the port for other machines, unless it is open. The caller holds m.changing.
func (m *Member) listen() error {
	s := m.state.Load()
	address := s.Self.bind(s.Self.Ports.Join)
	if m.server != nil && m.server.address == address {
		return nil
	}
	m.closeServer()
	config, err := s.ServiceKey.tlsConfig()
	if err != nil {
		return err
	}
	ln, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("ports.join: %w", err)
	}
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
	next := &server{address: address, http: &http.Server{Handler: mux, MaxHeaderBytes: maxRequest,
		ReadTimeout: readTimeout, WriteTimeout: requestTimeout, IdleTimeout: idleTimeout,
		ErrorLog: slog.NewLogLogger(m.o.Log.Handler(), slog.LevelDebug)}} // port scanners must not fill the log
	next.serving.Go(func() {
		_ = next.http.Serve(tls.NewListener(netutil.LimitListener(ln, maxConns), config)) // it ends by closeServer
	})
	m.server = next
	return nil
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

// handler serves a request by a function that gets the fingerprint of its sender, and decides what that may do.
func handler[Q, A any](m *Member, serve func(ctx context.Context, sender string, request Q) (A, error)) http.HandlerFunc {
	respond := func(w http.ResponseWriter, r *http.Request) (any, error) {
		var request Q
		sender := otherEnd(r.TLS)
		limit := int64(maxRequest)
		if r.URL.Path == ledgerPath && m.checkMayExchange(sender) == nil {
			limit = maxLedger
		}
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, limit)).Decode(&request); err != nil || sender == "" {
			return nil, api.BadRequest("this is no request of weir join")
		}
		if m.state.Load().hasLeft() && r.URL.Path != followPath {
			return nil, errLeaving
		}
		return serve(r.Context(), sender, request)
	}
	return func(w http.ResponseWriter, r *http.Request) {
		response, err := respond(w, r)
		w.Header().Set("Content-Type", "application/json")
		if err != nil {
			m.noteRefusal(r, err)
			response = api.Error{Text: err.Error(), Reason: web.ReasonOf(err)}
			w.Header().Set("Connection", "close") // strangers keep no connection
			w.WriteHeader(web.StatusOf(err))
		}
		_ = json.NewEncoder(w).Encode(response) // the other machine reports a response that is cut off
	}
}

func (m *Member) noteRefusal(r *http.Request, err error) {
	if r.URL.Path == previewPath || r.URL.Path == admitPath {
		m.metrics.refused.Inc()
		m.refusals.Logger(m.o.Log, "join", "", time.Minute).Warn("a machine could not join", "remote", r.RemoteAddr, "error", err)
	}
}
