package token

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Signed has the claims of URI Signing (RFC 9246) that other tokens do not have.
type Signed struct {
	// Container restricts the URI (cdniuc, section 2.1.11): "hash:sha-256;" and a digest, or
	// "regex:" and a POSIX expression for the whole URI. "": the token has none of these.
	Container string
	// Renew is how long after an allowed request the next token is valid (cdniets), if Transport is
	// 1 (cdnistt): in a cookie for the first Depth segments of the path (cdnistd), or for all
	// paths.
	Renew     time.Duration
	Transport int
	Depth     int

	sealed string // cdniip, not decrypted yet
}

// Limits for a container, against mistakes of the signer.
const (
	maxContainer   = 1 << 10
	maxExpressions = 4096 // that are kept compiled
	hashForm       = "hash:sha-256;"
	regexForm      = "regex:"
)

// understood are the claims that may be critical (cdnicrit), beyond those of RFC 9246 and RFC 7519.
var understood = []string{"path", "ip", "country", "from", "until", "sid", "streams", "max_height", "max_bitrate"}

// readSigned reads the claims of RFC 9246. Restrictions that cannot be enforced are errors, such as
// a jti, which all edges would have to remember (section 2.1.7).
func readSigned(m map[string]any) (s Signed, err error) {
	numbers := map[string]int64{}
	any := false
	for name, v := range m {
		if !strings.HasPrefix(name, "cdni") {
			continue
		}
		any = true
		switch name {
		case "cdniuc", "cdnicrit", "cdniip":
		case "cdniv", "cdniets", "cdnistt", "cdnistd":
			_, isNumber := v.(json.Number)
			if numbers[name], err = whole(v); !isNumber || err != nil || numbers[name] < 0 {
				return s, fmt.Errorf("%w: %s is no whole number", ErrClaims, name)
			}
		default:
			return s, fmt.Errorf("%w: %.32q is not supported", ErrClaims, name)
		}
	}
	if !any {
		return s, nil
	}
	if s.Container, err = text(m, "cdniuc"); err != nil {
		return s, err
	}
	if _, err = s.matcher(); err != nil {
		return s, err
	}
	if s.sealed, err = text(m, "cdniip"); err != nil || s.sealed == "" && m["cdniip"] != nil {
		return s, fmt.Errorf("%w: cdniip is no text", ErrClaims)
	}
	if v, has := numbers["cdniv"]; has && v != 1 {
		return s, fmt.Errorf("%w: cdniv %d is not supported", ErrClaims, v)
	}
	_, transport := numbers["cdnistt"]
	if _, renew := numbers["cdniets"]; renew != transport || numbers["cdnistt"] > 2 {
		return s, fmt.Errorf("%w: cdnistt is 0, 1 or 2 and goes with cdniets", ErrClaims)
	}
	if m["jti"] != nil {
		return s, fmt.Errorf("%w: a jti makes a token of URI Signing good for one request, which is not supported", ErrClaims)
	}
	s.Renew, s.Transport, s.Depth = time.Duration(numbers["cdniets"])*time.Second, int(numbers["cdnistt"]), int(numbers["cdnistd"])
	return s, critical(m)
}

// critical checks the claims that a token requires to be understood (section 2.1.9).
func critical(m map[string]any) error {
	v, has := m["cdnicrit"]
	if !has {
		return nil
	}
	list, _ := v.(string)
	seen := map[string]bool{}
	for name := range strings.SplitSeq(list, ",") {
		if m[name] == nil || seen[name] || !slices.Contains(understood, name) {
			return fmt.Errorf("%w: cdnicrit names %.32q, which is not there, there twice, or not understood", ErrClaims, name)
		}
		seen[name] = true
	}
	return nil
}

// matcher returns a function that reports whether a URI is in the container.
func (s *Signed) matcher() (func(uri string) bool, error) {
	if hash, ok := strings.CutPrefix(s.Container, hashForm); ok {
		want, err := base64.RawURLEncoding.Strict().DecodeString(hash)
		if err != nil || len(want) != sha256.Size {
			return nil, fmt.Errorf("%w: cdniuc has no SHA-256 behind %s", ErrClaims, hashForm)
		}
		return func(uri string) bool { return sha256.Sum256([]byte(uri)) == [sha256.Size]byte(want) }, nil
	}
	text, ok := strings.CutPrefix(s.Container, regexForm)
	if !ok || len(text) > maxContainer {
		return nil, fmt.Errorf("%w: cdniuc is neither %s nor %s with at most %d bytes", ErrClaims, hashForm, regexForm, maxContainer)
	}
	expr, err := expressions.get(text)
	if err != nil {
		return nil, fmt.Errorf("%w: cdniuc is no POSIX regular expression", ErrClaims)
	}
	return expr.MatchString, nil
}

// covers reports whether the container has the requested URI, "percent-encoded" and without the
// token (section 2.1.15).
func (s *Signed) covers(a Ask) bool {
	match, err := s.matcher()
	return err == nil && match(a.uri())
}

// uri returns the requested URI, absolute and normalised (RFC 3986 sections 6.2.2 and 6.2.3).
func (a *Ask) uri() string {
	scheme, port := "http", ":80"
	if a.TLS {
		scheme, port = "https", ":443"
	}
	uri := scheme + "://" + strings.TrimSuffix(strings.ToLower(a.Host), port) + escaped(a.Path)
	if a.Query != "" {
		uri += "?" + a.Query
	}
	return uri
}

// escaped is a path as RFC 3986 has it (section 3.3): all but pchar and slashes is encoded.
func escaped(path string) string {
	var b strings.Builder
	for i := 0; i < len(path); i++ {
		c := path[i]
		if isTokenByte(c) || strings.IndexByte("/~!$&'()*+,;=:@", c) >= 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

// expressions keeps what was compiled: the tokens of a channel have one between them.
var expressions compiled

type compiled struct {
	mu  sync.Mutex // guards all
	all map[string]*regexp.Regexp
}

func (c *compiled) get(text string) (*regexp.Regexp, error) {
	c.mu.Lock()
	expr := c.all[text]
	c.mu.Unlock()
	if expr != nil {
		return expr, nil
	}
	expr, err := regexp.CompilePOSIX("^(" + text + ")$") // "the regular expression [...] against the requested URI": all of it
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil {
		c.all = map[string]*regexp.Regexp{}
	}
	if len(c.all) >= maxExpressions {
		for some := range c.all { // any
			delete(c.all, some)
			break
		}
	}
	c.all[strings.Clone(text)] = expr
	return expr, nil
}

// Due reports whether the answer to a request at now brings the next token: if the request had
// its token from elsewhere than a cookie, or the cookie's is half over.
func (c *Claims) Due(by Carrier, now time.Time) bool {
	return c.Signed.Transport == 1 && (by != Cookie || c.Expires.Sub(now) < c.Signed.Renew/2)
}

// A Root is what the first token of a row of renewed ones was signed with, and when: without that
// key, or once what it signed is revoked, none of them is good.
type Root struct {
	KeyID, Issuer string
	IssuedAt      time.Time // the zero time: it did not say
}

// rooted returns what a token that follows c says of the first one.
func (c *Claims) rooted() Root {
	if c.Root != (Root{}) {
		return c.Root
	}
	return Root{c.KeyID, c.Issuer, c.IssuedAt}
}

func (r Root) claim() map[string]any {
	m := map[string]any{"kid": r.KeyID, "iss": r.Issuer}
	if !r.IssuedAt.IsZero() {
		m["iat"] = r.IssuedAt.Unix()
		if r.IssuedAt.Nanosecond() > 0 { // else it would seem older than the first one to a revocation
			m["iat"] = float64(r.IssuedAt.UnixMicro()) / 1e6
		}
	}
	return m
}

// Signer is who signed a token, or the first one of its row.
func (c *Claims) Signer() string { return c.rooted().Issuer }

// Refreshed returns the claims of a token that follows c, and says the same.
func (c *Claims) Refreshed() Claims {
	return Claims{Subject: c.Subject, Issuer: c.Issuer, Audience: c.Audience, NotBefore: c.NotBefore, Paths: c.Paths, Networks: c.Networks, Countries: c.Countries,
		From: c.From, Until: c.Until, Session: c.Session, Most: c.Most, Streams: c.Streams, Signed: c.Signed, Root: c.rooted()}
}

func readRoot(m map[string]any) (r Root, err error) {
	v, has := m[rootClaim]
	if !has {
		return r, nil
	}
	root, _ := v.(map[string]any)
	if r.KeyID, err = text(root, "kid"); err == nil {
		r.Issuer, err = text(root, "iss")
	}
	if err == nil {
		r.IssuedAt, err = moment(root, "iat")
	}
	if root == nil && err == nil {
		err = fmt.Errorf("%w: %s is no object", ErrClaims, rootClaim)
	}
	return r, err
}

const rootClaim = "weir_root"

// RenewSigned returns the token that follows raw, which c was read from and which was good at
// now: all that it says, good for c.Signed.Renew from now on (section 3.1), signed with k. A token
// of a key beside k stays with that key, and so ends with it.
func RenewSigned(k Key, raw string, c *Claims, now time.Time) (string, error) {
	if !k.CanSign() {
		return "", fmt.Errorf("renew with %s: %w: it has no private part", k, ErrKey)
	}
	header, claims, err := Inspect(raw)
	if err != nil {
		return "", err
	}
	claims["exp"] = now.Add(c.Signed.Renew).Unix()
	claims[rootClaim] = c.rooted().claim()
	if k.Issuer != "" {
		claims["iss"] = k.Issuer
	}
	t := jwt.NewWithClaims(jwt.GetSigningMethod(string(k.Alg)), jwt.MapClaims(claims))
	if typ, has := header["typ"]; has { // it says how the paths are meant
		t.Header["typ"] = typ
	}
	if k.ID != "" {
		t.Header["kid"] = k.ID
	}
	next, err := t.SignedString(k.Renewing(raw).sign)
	if err == nil && len(next) > maxLen {
		err = fmt.Errorf("renew with %s: %w: %d bytes, at most %d", k, ErrTooLong, len(next), maxLen)
	}
	return next, err
}

// Opens reports whether the token is for a URI, whoever serves it, as far as its container says.
func (s *Signed) Opens(u *url.URL) bool {
	return s.covers(Ask{TLS: u.Scheme == "https", Host: u.Host, Path: u.Path, Query: u.RawQuery})
}
