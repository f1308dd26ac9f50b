package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// Access says who may use the admin listener.
type Access struct {
	Token string   // "": nothing can be changed, and other machines see little
	Hosts []string // names that the listener answers to, beside localhost and this machine's
}

// A guard decides who may do what on the admin listener.
type guard struct{ access func() Access }

// checkHost refuses requests for host names that are not this listener's. A web page in a browser on
// this machine can point its own name at 127.0.0.1 (DNS rebinding), but cannot change the Host that
// the browser sends.
func (g *guard) checkHost(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		probe := r.Host == "" && (r.URL.Path == "/-/ready" || r.URL.Path == "/-/healthy") // HAProxy's checks have no Host
		if !probe && !g.isOwn(r.Host) {
			http.Error(w, "host: use this listener's address, localhost, or a name that is in admin.hosts", http.StatusMisdirectedRequest)
			return
		}
		h.ServeHTTP(w, r)
	})
}

func (g *guard) isOwn(hostport string) bool {
	host := hostport
	if h, _, err := net.SplitHostPort(hostport); err == nil {
		host = h
	}
	host = strings.TrimSuffix(strings.Trim(host, "[]"), ".")
	if _, err := netip.ParseAddr(host); err == nil || strings.EqualFold(host, "localhost") {
		return true
	}
	own, err := os.Hostname()
	if err == nil && host != "" && strings.EqualFold(host, own) {
		return true
	}
	return slices.ContainsFunc(g.access().Hosts, func(name string) bool { return strings.EqualFold(strings.TrimSuffix(name, "."), host) })
}

// challenge is the WWW-Authenticate field of a 401.
const challenge = `Bearer realm="weir admin"`

// A refusal is why a request is not allowed.
type refusal struct {
	status int
	text   string
}

// mayRead lets clients on this machine read, and others that show the token. A request that a proxy
// on this machine forwards counts as one from elsewhere.
func (g *guard) mayRead(r *http.Request) *refusal {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if local := err == nil && from.Addr().Unmap().IsLoopback() && !isForwarded(r); !local && !g.hasToken(r) {
		return &refusal{http.StatusUnauthorized, "requests from other machines need the token of admin.token_file, as Authorization: Bearer TOKEN"}
	}
	return nil
}

func isForwarded(r *http.Request) bool {
	return slices.ContainsFunc([]string{"Via", "Forwarded", "X-Forwarded-For", "X-Real-Ip"}, func(name string) bool { return r.Header.Get(name) != "" })
}

// mayChange lets only clients that show the token change something, wherever they are.
func (g *guard) mayChange(r *http.Request) *refusal {
	switch {
	case g.access().Token == "":
		return &refusal{http.StatusForbidden, "requests that change something need a token, and none is configured: set admin.token_file (a reload by SIGHUP needs none)"}
	case g.hasToken(r):
		return nil
	case r.Header.Get("Authorization") != "":
		return &refusal{http.StatusUnauthorized, "this is not the token of the node's admin.token_file"}
	}
	return &refusal{http.StatusUnauthorized, "this needs the token of admin.token_file, as Authorization: Bearer TOKEN"}
}

// reading guards a handler that shows something.
func (g *guard) reading(h http.Handler) http.Handler { return guarded(g.mayRead, h) }

// changing guards a handler that changes something.
func (g *guard) changing(h http.Handler) http.Handler { return guarded(g.mayChange, h) }

func guarded(may func(*http.Request) *refusal, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if refused := may(r); refused != nil {
			if refused.status == http.StatusUnauthorized {
				w.Header().Set("WWW-Authenticate", challenge)
			}
			http.Error(w, refused.text, refused.status)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// hasToken compares in constant time, so that how long it takes says nothing about the token.
func (g *guard) hasToken(r *http.Request) bool {
	scheme, got, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	want := g.access().Token
	a, b := sha256.Sum256([]byte(strings.TrimSpace(got))), sha256.Sum256([]byte(want))
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1 && strings.EqualFold(scheme, "Bearer") && want != ""
}
