package reports

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	"weir/internal/transport/hostaddr"
	"weir/internal/transport/web"
	"weir/node/config"
)

// credentialField proves that a request comes from a node. The pull key does not, since a CDN adds it to viewers' requests.
const credentialField = "Weir-Report-Credential"

// Trust is how far an origin believes the sender of a request.
type Trust int

// The degrees of trust, the least first.
const (
	Stranger Trust = iota
	Cache          // it has a pull key that is no edge's
	Doubtful       // it has an edge's pull key, and lacks the subscribers' secret
	Member         // a node of the service
)

// TrustOfEdge returns what a request proves to an origin with these secrets. A CDN has a pull key too, so only that of an
// edge makes a member, and only where there is no subscribers' secret.
func TrustOfEdge(req *web.Request, subscribers []string, pullKeys []config.Secret) Trust {
	if proves(req, subscribers) {
		return Member
	}
	trust := Stranger
	for _, key := range pullKeys {
		switch {
		case !proves(req, []string{key.Secret}):
		case !isOfEdge(key.Name, req.Remote.Addr()):
			trust = max(trust, Cache)
		case cmp.Or(subscribers...) == "":
			return Member
		default:
			trust = Doubtful
		}
	}
	return trust
}

// IsOfCDN reports whether the name of a pull key says that no edge has it.
func IsOfCDN(key string) bool { return strings.Contains(strings.ToLower(key), "cdn") }

// isOfEdge reports whether the sender of a pull key is an edge, by the key's name or else by the sender's network.
func isOfEdge(key string, from netip.Addr) bool {
	return !IsOfCDN(key) && (strings.HasPrefix(strings.ToLower(key), "edge") || !hostaddr.IsOnInternet(from))
}

// Prove has a header prove each secret. An origin needs to share only one, so a node with a wrong one is heard.
func Prove(h *web.Header, secrets ...string) {
	var all []string
	for _, secret := range secrets {
		if secret != "" {
			all = append(all, credential(secret))
		}
	}
	if all != nil {
		h.Set(credentialField, strings.Join(all, " "))
	}
}

func credentials(secrets []string) (h web.Header) {
	Prove(&h, secrets...)
	return h
}

func credential(secret string) string {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte("weir reports"))
	return hex.EncodeToString(h.Sum(nil))
}

// proves reports whether a request comes from a node that has one of the secrets.
func proves(req *web.Request, secrets []string) bool {
	if req.Header.Has("CDN-Loop") || !req.Header.Has(credentialField) {
		return false
	}
	sent := strings.Fields(req.Header.Get(credentialField))
	return slices.ContainsFunc(secrets, func(secret string) bool {
		want := []byte(credential(secret))
		return secret != "" && slices.ContainsFunc(sent, func(got string) bool { return hmac.Equal([]byte(got), want) })
	})
}
