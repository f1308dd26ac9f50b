package membership

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/internal/transport/web"
	"weir/node/system/listen"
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

// senderKey finds the tunnel of a request in its context.
type senderKey struct{}

// A server authorizes the requests of membership that reach an origin, and routes them.
type server struct {
	store      *store
	rotation   *Rotation
	adminToken *adminToken
	admissions *admissions
	informer   *informer
	removals   *Removals
	registry   *registry // nil: the machine is no origin
	metrics    *metrics
	origin     *Origin
	transport  *Transport
	log        *slog.Logger

	refusals faultlog.Log
	http     *http.Server // nil: none listens; guarded by store.changing
	serving  sync.WaitGroup
}

// listen opens the port for other machines, unless it is open. The caller holds sv.store.changing.
func (sv *server) listen() error {
	if sv.http == nil && sv.registry != nil {
		sv.serve()
	}
	return sv.transport.listen()
}

// serve starts an origin's server. The caller holds sv.store.changing.
func (sv *server) serve() {
	mux := http.NewServeMux()
	mux.Handle("POST "+previewPath, handler(sv, sv.admissions.preview))
	mux.Handle("POST "+admitPath, handler(sv, sv.admissions.admit))
	mux.Handle("POST "+followPath, handler(sv, sv.informer.inform))
	mux.Handle("POST "+removePath, handler(sv, sv.removals.removeSender))
	mux.Handle("POST "+identityPath, handler(sv, sv.identify))
	mux.Handle("POST "+ledgerPath, handler(sv, sv.rotation.exchangeLedger))
	mux.Handle("POST "+adminTokenPath, handler(sv, sv.adminToken.sendAdminToken))
	mux.Handle("POST "+operatorsPath, handler(sv, sv.listOperators))
	mux.Handle("POST "+passwordPath, handler(sv, sv.verifyPassword))
	next := &http.Server{Handler: mux, MaxHeaderBytes: maxRequest, ReadTimeout: readTimeout, IdleTimeout: idleTimeout,
		ConnContext: withSender, ConnState: listen.NewConnLimit(maxConns, func(bool) {}).Track, // machines try again
		ErrorLog: slog.NewLogLogger(sv.log.Handler(), slog.LevelDebug)} // port scanners must not fill the log
	ln := sv.transport.Tunnel(tunnel.Unnamed).Listen()
	sv.serving.Go(func() {
		defer ln.Close()
		_ = next.Serve(ln) // it ends by closeServer
	})
	sv.http = next
}

func withSender(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, senderKey{}, c)
}

// closeServer cuts requests off, which machines repeat. The caller holds sv.store.changing.
func (sv *server) closeServer() {
	if sv.http != nil {
		_ = sv.http.Close()
		sv.serving.Wait()
		sv.http = nil
	}
}

func (sv *server) closePorts() {
	sv.store.changing.Lock()
	defer sv.store.changing.Unlock()
	sv.closeServer()
	sv.store.releasePorts()
}

// handler serves a request by a function that gets the fingerprint of its sender, if that may call it.
func handler[Q, A any](sv *server, serve func(ctx context.Context, sender string, request Q) (A, error)) http.HandlerFunc {
	respond := func(w http.ResponseWriter, r *http.Request, sender string) (any, error) {
		if err := sv.checkSender(r.Context(), sender, r.URL.Path); err != nil {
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
			sv.noteRefusal(from.RemoteAddr(), r.URL.Path, err)
			response = api.Error{Text: err.Error(), Reason: web.ReasonOf(err)}
			w.Header().Set("Connection", "close") // strangers keep no connection
			w.WriteHeader(web.StatusOf(err))
		}
		_ = json.NewEncoder(w).Encode(response) // the other machine reports a response that is cut off
	}
}

func isStepOfJoin(path string) bool { return path == previewPath || path == admitPath }

// checkSender returns why the machine with a key may not call a path. An origin that is leaving decides nothing.
func (sv *server) checkSender(ctx context.Context, sender, path string) error {
	s := sv.store.state.Load()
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
	if err := sv.registry.feed.Sync(ctx); err != nil {
		return err
	}
	from, _ := sv.registry.machine(sender)
	return authorize(from, path)
}

func (sv *server) noteRefusal(remote net.Addr, path string, err error) {
	switch {
	case isStepOfJoin(path):
		sv.metrics.refused.Inc()
		sv.refusals.Logger(sv.log, "join", "", time.Minute).Warn("a machine could not join", "remote", remote.String(), "error", err)
	case errors.Is(err, errRemoved) && path == followPath: // so a machine learns of its removal
		sv.transport.refused.WithLabelValues(reasonRemoved).Inc()
	case errors.Is(err, errStranger), errors.Is(err, errRemoved), web.ReasonOf(err) == reasonRole:
		sv.transport.noteRefusal(remote, tunnel.Unnamed, err)
	}
}
