package reach

import (
	"crypto/hmac"
	"encoding/base64"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

const voucherLasts = time.Minute // the clocks of edges may differ by half of that

// A Page is what one edge vouches for to another about a browser's request.
type Page struct {
	Client netip.Addr
	Path   string
	Origin string
	Cookie string // the token in its cookie; "": none
}

// Vouch returns a voucher for a page, which needs no escaping in a URL.
func (s Secrets) Vouch(p Page, now time.Time) string {
	return p.voucher(s[0], now.Add(voucherLasts).Unix())
}

// Redeem returns the origin in a voucher if that is valid for the client and the path of p, or else "". It also reports
// whether the voucher is for p's cookie.
func (s Secrets) Redeem(voucher string, p Page, now time.Time) (origin string, withCookie bool) {
	parts := strings.SplitN(voucher, ".", 4)
	if len(parts) != 4 {
		return "", false
	}
	until, _ := strconv.ParseInt(parts[0], 10, 64) // what is malformed fails the comparison
	text, _ := base64.RawURLEncoding.DecodeString(parts[1])
	p.Origin = string(text)
	for _, secret := range s {
		want := strings.Split(p.voucher(secret, until), ".")
		if secret != "" && now.Unix() < until && hmac.Equal([]byte(parts[2]), []byte(want[2])) {
			return p.Origin, p.Cookie != "" && hmac.Equal([]byte(parts[3]), []byte(want[3]))
		}
	}
	return "", false
}

// ExpectsCookie reports whether a voucher is recent and for a page whose token is a cookie. It checks no signature, so it
// may only lead to a refusal.
func ExpectsCookie(voucher string, now time.Time) bool {
	parts := strings.SplitN(voucher, ".", 4)
	until, _ := strconv.ParseInt(parts[0], 10, 64) // what is malformed has expired
	return len(parts) == 4 && parts[3] != "" && now.Unix() < until
}

// voucher has one code without the cookie, since a preflight has none, and one with it.
func (p Page) voucher(secret string, until int64) string {
	const label = "weir page voucher 1"
	head := strconv.FormatInt(until, 10) + "." + base64.RawURLEncoding.EncodeToString([]byte(p.Origin))
	code := sign(secret, label, head, p.Client.Unmap().String(), p.Path)
	if p.Cookie == "" {
		return head + "." + code + "."
	}
	return head + "." + code + "." + sign(secret, label, code, p.Cookie)
}
