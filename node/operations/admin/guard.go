package admin

import (
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/node/internal/control/logouts"
	"weir/node/internal/control/operators"
)

// Access says who may use the admin listener.
type Access struct {
	Token string   // of admin.token_file; "": there is none
	Named []Token  // of admin.tokens_file
	Hosts []string // names that the listener answers to, beside localhost and this machine's
	// TrustLocal lets clients on this machine read without a token. That is not the default: a proxy on this machine that
	// adds no header field makes anybody look local.
	TrustLocal bool
}

// A Token is a lasting admin token.
type Token struct {
	Name, Secret string
	ReadOnly     bool
	MayInvite    bool // it may let machines and operators in
}

// tokens returns all lasting tokens. Without any, nothing can be changed.
func (a Access) tokens() []Token {
	if a.Token == "" {
		return a.Named
	}
	return append([]Token{{Name: api.AdminName, Secret: a.Token, MayInvite: true}}, a.Named...)
}

// Secrets returns those of all lasting tokens.
func (a Access) Secrets() (all []string) {
	for _, t := range a.tokens() {
		all = append(all, t.Secret)
	}
	return all
}

// A guard decides who may do what on the admin listener.
type guard struct {
	access     func() Access
	metrics    *metrics          // nil: nothing is counted
	closed     bool              // as in Options
	credential string            // as in Options
	restricted func() bool       // as in Page
	accounts   operators.Checker // nil: the node takes no passwords
	logouts    *logouts.Keeper
}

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

// loginTokens returns the tokens that a login can stand for. A node that has none takes its local credential for a read-only one, so
// that weir login opens its page too.
func (g *guard) loginTokens() []Token {
	if all := g.access().tokens(); len(all) > 0 || g.credential == "" {
		return all
	}
	return []Token{{Name: credentialHolder, Secret: g.credential, ReadOnly: true}}
}

// challenge is the WWW-Authenticate field of a 401.
const challenge = `Bearer realm="weir admin"`

// A refusal is why a request is not allowed.
type refusal struct {
	status int
	text   string
}

// Reasons of refusals.
const (
	reasonToken    = "admin_token"
	reasonReadOnly = "read_only"
	reasonRight    = "no_right"
	reasonCode     = "login_code"
	reasonOperator = "no_operator"
)

var (
	refuseReadOnly = refusal{http.StatusForbidden, "this token is read-only (admin.tokens_file, or weir operators): it cannot change anything"}
	refuseRight    = refusal{http.StatusForbidden, "this token may not invite machines, give operators access, get the recovery key or move the records: add the word invite to its line in admin.tokens_file, and reload. Through an edge, the token of its admin.origin_token_file needs that too"}
	refuseWrong    = refusal{http.StatusUnauthorized, "this is not the token of the node's admin.token_file, nor one of its admin.tokens_file"}
	refuseLogin    = refusal{http.StatusUnauthorized, "this login has expired or logged out, or its token or password was withdrawn: log in again (weir login prints a link)"}
	refuseAfar     = refusal{http.StatusUnauthorized, "requests from other machines need the token of admin.token_file, as Authorization: Bearer TOKEN"}
	refuseLocal    = refusal{http.StatusUnauthorized, "this needs an admin token (admin.token_file), even on the node's own machine: send Authorization: Bearer TOKEN, run weir's commands with sudo, or set admin.trust_local"}
	refuseNoTokens = refusal{http.StatusForbidden, "requests that change something need a token, and none is configured: set admin.token_file (a reload by SIGHUP needs none)"}
	refuseNameless = refusal{http.StatusForbidden, "the origin shows personal data and its config only to operators with a token: log in at the edge (admin.token_file), or set admin.trust_local on the origin"}
)

// loginRefusal says why the login of a caller does not count.
func (c caller) loginRefusal() *refusal {
	if c.unchecked != nil {
		return &refusal{http.StatusUnauthorized, "this login cannot be checked (" + c.unchecked.Error() + "): use the link that weir login prints"}
	}
	return &refuseLogin
}

func (r *refusal) reason() string {
	switch *r {
	case refuseReadOnly:
		return reasonReadOnly
	case refuseRight:
		return reasonRight
	case refuseNameless: // not reasonToken, which an edge takes for a refusal of its own token
		return reasonOperator
	}
	return reasonToken
}

// mayRead lets clients read that show a token or the local credential, and the node itself. Under admin.trust_local so do all on this
// machine, unless a proxy says that it has forwarded the request.
func (g *guard) mayRead(r *http.Request) *refusal {
	switch c := g.caller(r); {
	case c.token != nil:
		return nil
	case c.login: // on this machine too, so that the page notices
		return c.loginRefusal()
	case !isLocal(r):
		return &refuseAfar
	case c.hasCredential, g.access().TrustLocal, isFromWithin(r):
		return nil
	case r.Header.Get("Authorization") != "":
		return &refuseWrong
	}
	return &refuseLocal
}

// mayReadPrivate decides who gets personal data and the config. An edge's token does not count for a client that has
// shown the edge none, and the node's requests to itself do not count either.
func (g *guard) mayReadPrivate(r *http.Request) *refusal {
	switch c := g.caller(r); {
	case g.access().TrustLocal:
	case c.via != "" && c.Name == "":
		return &refuseNameless
	case c.token == nil && isFromWithin(r):
		return &refuseLocal
	}
	return g.mayRead(r)
}

// mayMonitor decides who gets the metrics.
func (g *guard) mayMonitor(r *http.Request) *refusal {
	if !g.closed || isLocal(r) {
		return nil
	}
	return g.mayRead(r)
}

func isLocal(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && from.Addr().Unmap().IsLoopback() && !isForwarded(r)
}

func isForwarded(r *http.Request) bool {
	return slices.ContainsFunc([]string{"Via", "Forwarded", "X-Forwarded-For", "X-Real-Ip"}, func(name string) bool { return r.Header.Get(name) != "" })
}

// needToken lets only clients through that show a token, wherever they are.
func (g *guard) needToken(r *http.Request) *refusal {
	switch c := g.caller(r); {
	case c.token != nil:
		return nil
	case c.login:
		return c.loginRefusal()
	case len(g.access().tokens()) == 0:
		return &refuseNoTokens
	case r.Header.Get("Authorization") != "":
		return &refuseWrong
	}
	return &refusal{http.StatusUnauthorized, "this needs the token of admin.token_file, as Authorization: Bearer TOKEN"}
}

// mayChange lets only clients change something whose token is not read-only.
func (g *guard) mayChange(r *http.Request) *refusal {
	if len(g.access().tokens()) == 0 {
		return &refuseNoTokens
	}
	if refused := g.needToken(r); refused != nil || !g.caller(r).ReadOnly {
		return refused
	}
	return &refuseReadOnly
}

// mayInvite keeps a script's token from making a credential with more rights, which would outlast it.
func (g *guard) mayInvite(r *http.Request) *refusal {
	if refused := g.mayChange(r); refused != nil {
		return refused
	}
	if t := g.caller(r).token; t == nil || !t.MayInvite {
		return &refuseRight
	}
	return nil
}

// mayWatch requires an admin token where viewers need a permission, also of clients on this machine.
func (g *guard) mayWatch(r *http.Request) *refusal {
	if g.restricted() && g.caller(r).token == nil {
		return &refusal{http.StatusUnauthorized, "viewers of this node need a permission, so watching here needs the token of admin.token_file"}
	}
	return g.mayRead(r)
}

// mayCall decides on a request for an operation.
func (g *guard) mayCall(op *api.Operation, r *http.Request) *refusal {
	switch op.Allow {
	case api.Anyone, api.Clients: // the signer knows its clients, and an admin token counts for nothing there
		return nil
	case api.Monitors:
		return g.mayMonitor(r)
	case api.Readers:
		return g.mayRead(r)
	case api.Private:
		return g.mayReadPrivate(r)
	case api.Watchers:
		return g.mayWatch(r)
	case api.TokenHolders:
		return g.needToken(r)
	case api.Operators:
		return g.mayChange(r)
	case api.Inviters:
		return g.mayInvite(r)
	}
	panic("BUG: operation " + op.ID + " has an unknown kind of caller")
}

// refuse responds to a request that is not allowed.
func (g *guard) refuse(w http.ResponseWriter, op *api.Operation, refused *refusal) {
	if failsInJSON(op) {
		writeError(w, g.asError(refused.status, refused.reason(), refused.text))
		return
	}
	if refused.status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", challenge)
	}
	http.Error(w, refused.text, refused.status)
}

// asError counts a refusal, and returns it as an error of the API.
func (g *guard) asError(status int, reason, text string) error {
	g.metrics.refuse(reason)
	e := api.Errorf(status, reason, "%s", text)
	if status == http.StatusUnauthorized {
		e.Header.Set("WWW-Authenticate", challenge)
	}
	return e
}
