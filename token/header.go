package token

import (
	"encoding/base64"
	"fmt"
	"strings"
)

// ownType is the type of tokens that weir signs (RFC 8725 section 3.11: use explicit typing).
const ownType = "weir+jwt"

// isType reports whether typ is that of a token that may allow something: weir's own, any JWT, or
// an access token of login services (RFC 9068). It may be missing. Others, such as logout+jwt, were
// signed for another purpose.
func isType(typ string) bool {
	s := mediaType(typ)
	return s == ownType || s == "jwt" || s == "at+jwt"
}

// mediaType normalises a typ: case does not matter, nor the prefix "application/" (RFC 7515 section
// 4.1.9).
func mediaType(typ string) string { return strings.TrimPrefix(strings.ToLower(typ), "application/") }

// maxKid is the longest key id, in bytes.
const maxKid = 128

// header has the fields of a JOSE header that a verifier needs.
type header struct {
	alg, kid, typ string
	hasKid        bool
}

// alphabet has the bytes that may occur in a compact token. There are no line breaks and no
// padding: Go's base64 decoder skips CR and LF even if it is strict, and one token would have many
// spellings.
var alphabet = func() (t [256]bool) {
	for _, c := range []byte("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_") {
		t[c] = true
	}
	return t
}()

// compact reports whether raw consists of three non-empty base64url parts joined by dots (RFC 7515
// section 7.1), by its letters alone.
func compact(raw string) bool {
	dots, start := 0, 0
	for i := 0; i < len(raw); i++ {
		switch c := raw[i]; {
		case c == '.':
			if i == start {
				return false
			}
			dots, start = dots+1, i+1
		case !alphabet[c]:
			return false
		}
	}
	return dots == 2 && start < len(raw)
}

// readHeader reads the header of a compact token. Members that contain or locate keys (jwk, jku,
// x5c, x5u) are ignored: keys come from the operator.
func readHeader(raw string) (header, error) {
	part, _, _ := strings.Cut(raw, ".")
	p, err := base64.RawURLEncoding.Strict().DecodeString(part)
	if err != nil {
		return header{}, fmt.Errorf("%w: header is no base64url", ErrMalformed)
	}
	m, err := readObject(p)
	if err != nil {
		return header{}, fmt.Errorf("%w: header: %w", ErrMalformed, err)
	}
	// "If any of the listed extension Header Parameters are not understood and supported by the
	// recipient, then the JWS is invalid" (RFC 7515 section 4.1.11). No extension is supported,
	// including b64 (RFC 7797).
	for _, name := range []string{"crit", "b64"} {
		if _, has := m[name]; has {
			return header{}, fmt.Errorf("%w: header %s", ErrCritical, name)
		}
	}
	var h header
	h.alg, _ = m["alg"].(string)
	if h.alg == "" {
		return header{}, fmt.Errorf("%w: alg is missing or no string", ErrAlgorithm)
	}
	h.typ, _ = m["typ"].(string)
	if _, has := m["typ"]; has && !isType(h.typ) {
		return header{}, fmt.Errorf("%w: typ is neither JWT, at+jwt nor %s: a token of another kind", ErrMalformed, ownType)
	}
	if _, has := m["cty"]; has {
		return header{}, fmt.Errorf("%w: a token within a token (cty)", ErrMalformed)
	}
	if k, has := m["kid"]; has {
		h.kid, h.hasKid = k.(string)
		if !h.hasKid || h.kid == "" || len(h.kid) > maxKid {
			return header{}, fmt.Errorf("%w: kid is no string of 1 to %d bytes", ErrKey, maxKid)
		}
	}
	return h, nil
}

// parts splits a compact token: the signed text, the signature, and the claims, which must not be
// read before the signature is verified. The library's own parser would read claims and header once
// more, accept several spellings of one signature, and ignore extensions.
func parts(raw string) (signed string, signature, claims []byte, err error) {
	at := strings.LastIndexByte(raw, '.')
	signed = raw[:at]
	_, middle, _ := strings.Cut(signed, ".")
	signature, err = base64.RawURLEncoding.Strict().DecodeString(raw[at+1:])
	if err == nil {
		claims, err = base64.RawURLEncoding.Strict().DecodeString(middle)
	}
	if err != nil {
		err = fmt.Errorf("%w: a part is no base64url", ErrMalformed)
	}
	return signed, signature, claims, err
}
