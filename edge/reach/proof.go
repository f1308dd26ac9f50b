package reach

import (
	"cmp"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"weir/internal/transport/web"
)

// Path is where an edge proves to anybody that it belongs to its cluster, on its listeners for viewers.
const Path = "/weir-edge"

// Secrets are those of the cluster, the one in use first. A cluster without one has the empty secret.
type Secrets []string

// NewCheck returns the path and query of a request for a proof, and the body with which an edge responds at its site.
func (s Secrets) NewCheck(edge, site string) (target, want string) {
	query := newChallenge()
	return Path + "?" + query, proof(s[0], edge, HostOf(site), query)
}

// Prove responds to a request for [Path]. The proof covers this edge's current host, so another server at its former
// host cannot relay the challenge.
func (t *Table) Prove(req *web.Request) *web.Response {
	host := cmp.Or(t.Entrance.Host, t.Entrance.Guess.String())
	return web.NewResponse(http.StatusOK, web.String(proof(t.Secrets[0], t.Self.Name, host, req.Query)),
		"Content-Type", "text/plain", "Cache-Control", "no-store", web.AllowOrigin, "*")
}

func (s Secrets) accept(c EdgeSite, query, body string) bool {
	return slices.ContainsFunc(s, func(secret string) bool { return proof(secret, c.Edge, HostOf(c.Site), query) == body })
}

// HostOf returns the name or the address in a site.
func HostOf(site string) string {
	_, authority, _ := strings.Cut(site, "://")
	return (&url.URL{Host: authority}).Hostname()
}

func newChallenge() string {
	var random [16]byte
	rand.Read(random[:])
	return "challenge=" + hex.EncodeToString(random[:])
}

func proof(secret, edge, host, query string) string {
	return sign(secret, "weir edge proof 1", edge, host, query)
}

// sign takes a label, which keeps a code apart from all else that a cluster derives from its secret. Edges of different
// releases must agree on it.
func sign(secret, label string, fields ...string) string {
	key, _ := hkdf.Key(sha256.New, []byte(secret), nil, label, 32) // these sizes cannot fail
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(strings.Join(fields, "\x00")))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}
