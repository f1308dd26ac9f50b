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
}

// Vouch returns a voucher for a page, which needs no escaping in a URL.
func (s Secrets) Vouch(p Page, now time.Time) string {
	return p.voucher(s[0], now.Add(voucherLasts).Unix())
}

// Redeem returns the origin in a voucher if that is valid for the client and the path of p, or else "".
func (s Secrets) Redeem(voucher string, p Page, now time.Time) string {
	parts := strings.SplitN(voucher, ".", 3)
	if len(parts) != 3 {
		return ""
	}
	until, _ := strconv.ParseInt(parts[0], 10, 64) // what is malformed fails the comparison
	text, _ := base64.RawURLEncoding.DecodeString(parts[1])
	p.Origin = string(text)
	for _, secret := range s {
		if secret != "" && now.Unix() < until && hmac.Equal([]byte(voucher), []byte(p.voucher(secret, until))) {
			return p.Origin
		}
	}
	return ""
}

func (p Page) voucher(secret string, until int64) string {
	head := strconv.FormatInt(until, 10) + "." + base64.RawURLEncoding.EncodeToString([]byte(p.Origin))
	return head + "." + sign(secret, "weir page origin 1", head, p.Client.Unmap().String(), p.Path)
}
