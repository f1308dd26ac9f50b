package token

import (
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Sign returns c as a token signed with k, which needs its private part. It refuses claims that
// [Verifier.Verify] would refuse: Expires and Paths are required. Times are truncated to whole
// seconds; Claims.KeyID is not used. It is for tests, scripts, support, and operators without a
// service that signs tokens.
func Sign(k Key, c Claims) (string, error) {
	if !k.CanSign() {
		return "", fmt.Errorf("sign with %s: %w: it has no private part", k, ErrKey)
	}
	if k.Issuer != "" && c.Issuer != k.Issuer {
		return "", fmt.Errorf("sign with %s: %w: it belongs to %q", k, ErrIssuer, k.Issuer)
	}
	if err := c.valid(); err != nil {
		return "", fmt.Errorf("sign with %s: %w", k, err)
	}
	m := jwt.MapClaims{}
	if c.Paths != nil {
		m["path"] = c.Paths
	}
	if s := c.Signed; s.Container != "" {
		m["cdniuc"] = s.Container
		if s.Renew > 0 || s.Transport > 0 {
			m["cdniets"], m["cdnistt"], m["cdnistd"] = int64(s.Renew/time.Second), s.Transport, s.Depth
		}
	}
	for name, v := range map[string]string{"jti": c.ID, "sub": c.Subject, "iss": c.Issuer, "sid": c.Session} {
		if v != "" {
			m[name] = v
		}
	}
	for name, t := range map[string]time.Time{"exp": c.Expires, "nbf": c.NotBefore, "iat": c.IssuedAt, "from": c.From, "until": c.Until} {
		if t.IsZero() {
			continue
		}
		if t.Unix() < 0 || t.Unix() > maxTime {
			return "", fmt.Errorf("sign with %s: %w: %s is before 1970 or after 9999", k, ErrClaims, name)
		}
		m[name] = t.Unix()
	}
	if len(c.Audience) > 0 {
		m["aud"] = c.Audience
	}
	if c.Root != (Root{}) {
		m[rootClaim] = c.Root.claim()
	}
	if c.Most.Height > 0 {
		m["max_height"] = c.Most.Height
	}
	if c.Most.Bitrate > 0 {
		m["max_bitrate"] = c.Most.Bitrate
	}
	if c.Streams > 0 {
		m["streams"] = c.Streams
	}
	if c.Countries != nil {
		m["country"] = c.Countries
	}
	if c.Networks != nil {
		m["ip"] = c.Networks
	}
	t := jwt.NewWithClaims(jwt.GetSigningMethod(string(k.Alg)), m)
	t.Header["typ"] = ownType
	if k.ID != "" {
		t.Header["kid"] = k.ID
	}
	raw, err := t.SignedString(k.sign)
	if err != nil {
		return "", fmt.Errorf("sign with %s: %w", k, err)
	}
	if len(raw) > maxLen {
		return "", fmt.Errorf("sign with %s: %w: %d bytes, at most %d", k, ErrTooLong, len(raw), maxLen)
	}
	return raw, nil
}
