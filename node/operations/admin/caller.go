package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
	"weir/node/internal/control/logouts"
)

// operatorField says for whom an edge passes a request on. It is a query with name, address and read_only.
const operatorField = "Weir-Operator"

// credentialHolder is the name of a command that has a local credential and no token, in its logins and in what an edge passes on.
const credentialHolder = "local command"

// A caller is who sent a request.
type caller struct {
	api.Caller
	address       string
	token         *Token // that the request shows, itself or by a login; nil: none
	login         bool   // the request has the token of a login, which is valid only if token is set
	via           string // the name of the token of the edge that passes the request on; "": none does
	isToken       bool   // the name is that of an admin token, and not of an operator
	hasCredential bool   // it is a command of root or of the node's user

	signed    logouts.Login // the valid login that the request shows
	unchecked error         // why the operator of a login by password could not be looked up
}

// caller returns who sent a request. An edge's word for that counts only with a lasting token, and adds no rights to it.
func (g *guard) caller(r *http.Request) caller {
	c := caller{Caller: api.Caller{ReadOnly: true}}
	c.address, _, _ = net.SplitHostPort(r.RemoteAddr) // "" for a request that came by no socket
	c.hasCredential = g.credential != "" && isLocal(r) && !isPassedOn(r) && sameSecret(r.Header.Get(api.CredentialField), g.credential)
	scheme, shown, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	shown = strings.TrimSpace(shown)
	if !strings.EqualFold(scheme, "Bearer") {
		return c
	}
	expires, login := loginExpiry(shown)
	for _, t := range g.loginTokens() {
		if t.Secret != g.credential && sameSecret(shown, t.Secret) { // the local credential counts only on this machine
			c.Caller, c.token, login = api.Caller{Name: t.Name, ReadOnly: t.ReadOnly}, &t, false
		} else if login && isLogin(shown, t, expires) {
			c.Caller, c.token = api.Caller{Name: t.Name, ReadOnly: t.ReadOnly, Expires: expires}, &t
			c.signed = byToken(t, expires)
		}
	}
	c.login, c.isToken = login, c.token != nil
	if login && c.token == nil {
		c.token, c.unchecked = g.operatorOf(r.Context(), shown, expires)
		if c.token != nil {
			c.Caller = api.Caller{Name: c.token.Name, ReadOnly: c.token.ReadOnly, Expires: expires}
			c.signed = g.byOperator(c.Name, expires)
		}
	}
	if login && c.token != nil && g.logouts.HasEnded(r.Context(), c.signed) {
		c.Caller, c.token, c.isToken = api.Caller{ReadOnly: true}, nil, false
	}
	if c.token != nil && !c.login && isPassedOn(r) {
		said, err := url.ParseQuery(r.Header.Get(operatorField))
		c.via, c.Name, c.address = c.Name, abridge.Text(said.Get("name"), 64), abridge.Text(said.Get("address"), 64)
		c.isToken = false // an edge does not say
		c.ReadOnly = c.ReadOnly || err != nil || said.Get("read_only") != "false" || c.Name == ""
	}
	return c
}

// label returns the caller's name, marked if it is that of a token, since an operator may have the same.
func (c caller) label() string {
	switch {
	case c.via != "": // any token can claim to be an edge's, so it is named too
		return c.Name + " via " + api.TokenLabel + c.via
	case c.isToken:
		return api.TokenLabel + c.Name
	}
	return c.Name
}

// isPassedOn reports whether a request says that an edge sent it. Such a request is only about the origin, and goes no further.
func isPassedOn(r *http.Request) bool { return r.Header.Get(operatorField) != "" }

// header returns the fields with which an edge passes a request of c on.
func (c caller) header() http.Header {
	name := c.Name
	if name == "" && c.hasCredential {
		name = credentialHolder
	}
	return http.Header{operatorField: {url.Values{"name": {name}, "address": {c.address}, "read_only": {strconv.FormatBool(c.ReadOnly)}}.Encode()}}
}

// sameSecret compares in constant time, so that how long it takes says nothing about the secret.
func sameSecret(shown, secret string) bool {
	a, b := sha256.Sum256([]byte(shown)), sha256.Sum256([]byte(secret))
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1 && secret != ""
}
