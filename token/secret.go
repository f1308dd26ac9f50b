package token

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"weir/internal/format/pemfile"
	"weir/internal/format/textfile"
)

// minSecret is the smallest length of an HS256 secret, in bytes: "A key of the same size as the
// hash output … or larger MUST be used" (RFC 7518 3.2).
const minSecret = 32

// comments are lines beside that of a secret, which may itself begin with a #.
var comments = regexp.MustCompile(`(?m)^[ \t]*#.*\n|\n[ \t]*#.*$`)

// readSecret returns the possible readings of a file as an HS256 secret, at least one. The first
// one signs.
//
// Most libraries sign with the text as it is, others decode it first, and neither the text nor the
// token says which: "openssl rand -hex 32" is valid base64, too. All readings are as hard to guess
// as the file, so accepting any of them is safe. The prefixes raw: and base64: select one.
func readSecret(file []byte) (readings [][]byte, err error) {
	text := textfile.UTF8(file)
	if letters := bytes.ReplaceAll(text, []byte{0}, nil); len(letters) > 0 && 2*len(letters) == len(text) && isText(letters) {
		return nil, errors.New("half of the secret's bytes are zero, as in UTF-16 without a byte order mark: save it as UTF-8")
	}
	s := strings.TrimSpace(string(text))
	if isText(text) {
		s = strings.TrimSpace(comments.ReplaceAllString(s, ""))
	}
	raw, isRaw := strings.CutPrefix(s, "raw:")
	b64, isBase64 := strings.CutPrefix(s, "base64:")
	var may [][]byte
	switch {
	case isRaw:
		may = [][]byte{[]byte(raw)}
	case isBase64:
		may = [][]byte{decode64(b64)}
		if may[0] == nil {
			return nil, errors.New("what follows base64: is no base64")
		}
	case len(s) < minSecret && isText(text): // a line break does not make it longer
		may = [][]byte{[]byte(s)}
	default:
		digits, err := hex.DecodeString(s)
		if err != nil {
			digits = nil // otherwise the digits before the first other letter, which may be no secret
		}
		// Some signers include the line break or the byte order mark.
		may = [][]byte{decode64(s), []byte(s), digits, text, bytes.TrimSpace(file)}
	}
	longest := 0
	for _, secret := range may {
		longest = max(longest, len(secret))
		if isKey(secret) {
			return nil, errors.New("a PEM, JSON or OpenSSH key is no secret")
		}
		if len(secret) >= minSecret && !slices.ContainsFunc(readings, func(r []byte) bool { return bytes.Equal(r, secret) }) {
			readings = append(readings, secret)
		}
	}
	if readings == nil {
		return nil, fmt.Errorf("secret of %d bytes: at least %d", longest, minSecret)
	}
	return readings, nil
}

// isText reports whether b can have been typed.
func isText(b []byte) bool {
	return utf8.Valid(b) && !bytes.ContainsFunc(b, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}

// publicText matches public keys as text, also damaged ones: a member of a JWK, a line of PEM
// without its hyphens, the types of OpenSSH.
var publicText = regexp.MustCompile(`"kty"|(?i)(BEGIN|END) [A-Z0-9 ]*(PUBLIC KEY|CERTIFICATE)|^(sk-)?(ssh|ecdsa)-[a-z0-9-]+(@openssh\.com)? AAAA`)

// isKey reports whether a secret is a key for another algorithm: its public half is public, and
// everybody could sign with that.
func isKey(secret []byte) bool {
	return pemfile.Is(secret) || publicText.Match(secret) || bytes.HasPrefix(secret, []byte("{")) && json.Valid(secret) ||
		isPublic(secret) || isPublic(decode64(string(bytes.Join(bytes.Fields(secret), nil)))) // PEM without its first and last line
}

// isPublic reports whether der is a public key or a certificate.
func isPublic(der []byte) bool {
	_, noKey := x509.ParsePKIXPublicKey(der)
	_, noRSA := x509.ParsePKCS1PublicKey(der)
	_, noCertificate := x509.ParseCertificate(der)
	return noKey == nil || noRSA == nil || noCertificate == nil
}

// decode64 reads base64 of either alphabet, padded or not; nil: it is not valid.
func decode64(s string) []byte {
	s = strings.NewReplacer("-", "+", "_", "/").Replace(strings.TrimRight(s, "="))
	p, err := base64.RawStdEncoding.Strict().DecodeString(s)
	if err != nil {
		return nil
	}
	return p
}
