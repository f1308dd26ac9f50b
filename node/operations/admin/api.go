package admin

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// A Call handles a request, and returns the status and the response. That is sent as JSON unless it is a [document], or
// an [http.Handler], which responds by itself. A [web.Error] knows its status and reason.
type Call func(r *http.Request) (status int, answer any, err error)

// A Route binds a call to an operation of [api.Operations]. The operation has the method and the path, and says who may
// call it, what is redacted, what is audited and which node of a fleet serves it.
type Route struct {
	id   string
	call Call
}

func (r Route) op() *api.Operation { return api.Lookup(r.id) }

// wrapped returns routes with the calls that wrap makes of theirs.
func wrapped(routes []Route, wrap func(op *api.Operation, call Call) Call) []Route {
	out := make([]Route, len(routes))
	for i, route := range routes {
		out[i] = Route{route.id, wrap(route.op(), route.call)}
	}
	return out
}

// byHandler returns a call that has h respond.
func byHandler(h http.Handler) Call {
	return func(*http.Request) (int, any, error) { return http.StatusOK, h, nil }
}

// apiHandler serves routes by the rules of their operations. Without a guard all may do all.
func apiHandler(routes []Route, g *guard, log *slog.Logger) *http.ServeMux {
	byPath := map[string]map[string]Route{}
	for _, route := range routes {
		op := route.op()
		if byPath[op.Path()] == nil {
			byPath[op.Path()] = map[string]Route{}
		}
		if _, bound := byPath[op.Path()][op.Method()]; bound {
			panic("BUG: operation " + op.ID + " has two handlers")
		}
		byPath[op.Path()][op.Method()] = route
	}
	mux := http.NewServeMux()
	for path, byMethod := range byPath {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			route, allowed := byMethod[methodOf(r)]
			if !allowed {
				methodNotAllowed(w, r, slices.Sorted(maps.Keys(byMethod)))
				return
			}
			serveAPI(w, r, route, g, log)
		})
	}
	mux.HandleFunc("/api/", noSuchPath(routes))
	return mux
}

// methodOf returns the method of the operation that serves a request.
func methodOf(r *http.Request) string {
	if r.Method == http.MethodHead {
		return http.MethodGet
	}
	return r.Method
}

func noSuchPath(routes []Route) http.HandlerFunc {
	readable := slices.DeleteFunc(readablePaths(routes), func(path string) bool { return !strings.HasPrefix(path, "/api/") })
	return func(w http.ResponseWriter, r *http.Request) {
		writeError(w, api.Errorf(http.StatusNotFound, "no_such_path", "%.200q is not in this node's API; there are %s", r.URL.Path, strings.Join(readable, ", ")))
	}
}

// readablePaths returns the paths without wildcards that take a GET.
func readablePaths(routes []Route) (paths []string) {
	for _, route := range routes {
		if op := route.op(); op.Reads() && !strings.Contains(op.Path(), "{") {
			paths = append(paths, op.Path())
		}
	}
	return paths
}

func methodNotAllowed(w http.ResponseWriter, r *http.Request, allowed []string) {
	list := strings.Join(allowed, ", ")
	w.Header().Set("Allow", list)
	writeError(w, api.Errorf(http.StatusMethodNotAllowed, "method", "%s: %.20q is not allowed, only %s", r.URL.Path, r.Method, list))
}

// serveAPI is the way of every request that has a route.
func serveAPI(w http.ResponseWriter, r *http.Request, route Route, g *guard, log *slog.Logger) {
	op := route.op()
	var by caller
	if g != nil {
		by = g.caller(r) // before a reload or time ends their token
		if refused := g.mayCall(op, r); refused != nil && !leadsToView(op, r) {
			g.refuse(w, op, refused)
			return
		}
	}
	r.Body = newBoundedBody(w, r.Body)
	status, response, err := route.call(r.WithContext(context.WithValue(r.Context(), callerKey{}, by)))
	if err != nil {
		status = web.StatusOf(err)
	}
	if login, ok := response.(api.Login); ok && err == nil {
		by.Name = login.Caller.Name
	}
	if isLogged(op, err) {
		logChange(log, op, by, r, status, err)
	}
	if h, ok := response.(http.Handler); ok && err == nil {
		if op.Redact != api.Nothing {
			panic("BUG: operation " + op.ID + " responds by a handler, which cannot be redacted")
		}
		h.ServeHTTP(w, r)
		return
	}
	d, err := documentOf(w.Header(), op, response, err)
	if err == nil && g != nil {
		d.text, err = g.redact(op, r, by, d.text)
	}
	if err != nil {
		writeError(w, err)
		return
	}
	if quality(r.Header.Get("Accept-Encoding"), "gzip") > 0 {
		w = &gzipWriter{ResponseWriter: w}
	}
	d.write(w, status)
}

// callerKey finds a request's caller in its context.
type callerKey struct{}

// callerOf returns who sent a request, as the guard saw them.
func callerOf(r *http.Request) caller {
	c, _ := r.Context().Value(callerKey{}).(caller)
	return c
}

// isLogged reports whether a request that ended with err goes into the log. Strangers who fail must not fill it.
func isLogged(op *api.Operation, err error) bool {
	return op.Audit != api.Silent && (err == nil || op.Allow != api.Anyone)
}

// A loggedError is in the log already.
type loggedError struct{ error }

// Unwrap returns the cause.
func (e loggedError) Unwrap() error { return e.error }

// isAboutCustomers reports whether an operation's path or its refusals may name a customer. No erasure reaches the log.
func isAboutCustomers(op *api.Operation) bool {
	isBelow := func(path string) bool { return strings.HasPrefix(op.Path(), path) }
	return isBelow("/api/v1/subscribers") || isBelow(api.SessionsPath) || isBelow(api.RevocationsPath)
}

func logChange(log *slog.Logger, op *api.Operation, by caller, r *http.Request, status int, err error) {
	path := r.URL.Path
	if isAboutCustomers(op) {
		path = strings.Replace(op.Path(), "{name}", "***", 1)
	}
	if isAboutCustomers(op) && err != nil && status < http.StatusInternalServerError {
		err = errors.New(web.ReasonOf(err))
	}
	fields := []any{"method", r.Method, "path", path, "remote", r.RemoteAddr, "status", status}
	if by.Name != "" {
		fields = append(fields, "operator", by.Name)
	}
	if by.via != "" {
		fields = append(fields, "via", by.via)
	}
	if _, logged := errors.AsType[loggedError](err); err != nil && !logged {
		fields = append(fields, "error", err)
	}
	log.Info("operator API request", fields...)
}
