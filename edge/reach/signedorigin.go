package reach

import (
	"crypto/hmac"
	"encoding/base64"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

const signedOriginTTL = time.Minute // the clocks of edges may differ by half of that

// A Page is what one edge signs for another about a browser's request.
type Page struct {
	Client netip.Addr
	Path   string
	Origin string
}

// SignOrigin returns the origin of a page with a signature, in a form that needs no escaping in a URL.
func (s Secrets) SignOrigin(p Page, now time.Time) string {
	return p.signedOrigin(s[0], now.Add(signedOriginTTL).Unix())
}

// VerifyOrigin returns a signed origin if its signature is valid for the client and the path of p, or else "".
func (s Secrets) VerifyOrigin(signed string, p Page, now time.Time) string {
	parts := strings.SplitN(signed, ".", 3)
	if len(parts) != 3 {
		return ""
	}
	until, _ := strconv.ParseInt(parts[0], 10, 64) // what is malformed fails the comparison
	text, _ := base64.RawURLEncoding.DecodeString(parts[1])
	p.Origin = string(text)
	for _, secret := range s {
		if secret != "" && now.Unix() < until && hmac.Equal([]byte(signed), []byte(p.signedOrigin(secret, until))) {
			return p.Origin
		}
	}
	return ""
}

func (p Page) signedOrigin(secret string, until int64) string {
	head := strconv.FormatInt(until, 10) + "." + base64.RawURLEncoding.EncodeToString([]byte(p.Origin))
	return head + "." + sign(secret, "weir page origin 1", head, p.Client.Unmap().String(), p.Path)
}
