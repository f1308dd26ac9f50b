package token

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	maxPaths = 32              // scopes in one token, and networks and countries
	maxText  = 1 << 10         // bytes of one string claim or scope
	maxTime  = 253_402_300_799 // 9999-12-31T23:59:59Z in seconds, to detect milliseconds
)

// earlyBy is how long before nbf a token is accepted: the clock of the signer may be ahead.
// "Implementers MAY provide for some small leeway" (RFC 7519 section 4.1.5).
const earlyBy = 5 * time.Second

// Claims are the claims of a token. Those that [Verifier.Verify] returns are shared and must not be
// changed.
type Claims struct {
	ID        string    // jti, a name for the token; "": none
	Subject   string    // sub, the customer
	Issuer    string    // iss: who gave it
	Audience  []string  // aud; nil: none
	Expires   time.Time // exp, required: the token expires then
	NotBefore time.Time // nbf: the token is not valid before; zero: not set
	IssuedAt  time.Time // iat, for information; zero: not set
	Paths     []string  // path: the subtrees that it allows, 1 to 32 of them, e.g. "/live/news/"; see [Scopes]
	KeyID     string    // ID of the key that signed it; not a claim

	Networks  []netip.Prefix // ip: client networks, at most 32; nil: any
	Countries []string       // country: ISO 3166-1 codes, such as "DE", at most 32; nil: any
	From      time.Time      // from: nothing that was broadcast before; zero: no limit
	Until     time.Time      // until: nothing that is broadcast after; zero: no limit
	Session   string         // sid: identifies a session, over all its tokens; "": not set

	Most    Quality // max_height and max_bitrate: better renditions are removed from playlists and refused
	Streams int     // streams: at how many places the subject may watch at once, up to MaxStreams; 0: no limit

	Signed Signed // claims of RFC 9246; such a token needs no path
	Root   Root   // of a renewed token

	grants [][]string // paths that its key allows, and that of the token it was renewed from

	cleared uint32 // the version of Revocations that did not revoke it; atomic
	memo    uint32 // see Memo
}

// Memo returns a word in which an edge keeps what it derives from the subject. A [Verifier] gives the same claims to many
// requests, so all access has to be atomic.
func (c *Claims) Memo() *uint32 { return &c.memo }

// A Quality is that of a rendition, or the best that a token allows. Zero is not known, or no
// limit.
type Quality struct {
	Height  int   // lines
	Bitrate int64 // bits a second, as in BANDWIDTH (HLSbis 4.4.6.2)
}

// Any reports whether q sets no limit.
func (q Quality) Any() bool { return q == Quality{} }

// Within reports whether q is no better than most, as far as it is known.
func (q Quality) Within(most Quality) bool {
	return (most.Height == 0 || q.Height <= most.Height) && (most.Bitrate == 0 || q.Bitrate <= most.Bitrate)
}

// MaxStreams is the largest limit of streams in a token.
const MaxStreams = 100

// An Ask has the properties of a request that a token may restrict.
type Ask struct {
	Now    time.Time
	Path   string     // decoded, normalised, and without a token
	Client netip.Addr // address of the client, behind trusted proxies; the zero Addr: not known

	// Country is the country of Client, such as "DE"; "": not known. A Verifier with
	// Options.Country looks it up for tokens that need it.
	Country string

	// Host, TLS and Query are the rest of the requested URI, for tokens of RFC 9246 that are
	// restricted to some URIs. The query has no token either.
	Host, Query string
	TLS         bool

	// From and Until are the broadcast times that the response lists, for playlists of live
	// channels. Both are zero for everything else.
	From, Until time.Time

	// AnyPath says that the response is for all who have a valid token, whatever its paths.
	AnyPath bool
}

// Allows returns nil if the token allows a request, else ErrExpired, ErrNotYet, ErrPath,
// ErrAddress, ErrCountry or ErrTime. There is no leeway at exp (RFC 7519 section 4.1.4: "on or
// after"), and 5 seconds before nbf.
//
// A scope covers itself and everything below it, by whole segments: "/live/news" and "/live/news/"
// both cover "/live/news" and "/live/news/hd/1.m4s", and neither covers "/live/news10". No scope
// covers a path that is not normalised.
func (c *Claims) Allows(a Ask) error {
	if !a.Now.Before(c.Expires) {
		return ErrExpired
	}
	if !c.NotBefore.IsZero() && a.Now.Before(c.NotBefore.Add(-earlyBy)) {
		return ErrNotYet
	}
	if !c.opens(&a) && !a.AnyPath {
		return ErrPath
	}
	if c.Networks != nil && !within(c.Networks, a.Client) {
		return ErrAddress
	}
	if c.Countries != nil && !slices.Contains(c.Countries, a.Country) {
		return ErrCountry
	}
	if !a.Until.IsZero() && (a.From.Before(c.From) || !c.Until.IsZero() && a.Until.After(c.Until)) {
		return ErrTime
	}
	return nil
}

// Opens reports whether the paths of the token, and those of its key, cover the URI of a request.
// It checks nothing else.
func (c *Claims) Opens(a Ask) bool { return c.opens(&a) }

// Reach returns a text that is equal for two tokens only if [Claims.Opens] gives the same results for both.
func (c *Claims) Reach() string {
	return fmt.Sprintf("%q %q %q", c.Paths, c.Signed.Container, c.grants)
}

func (c *Claims) opens(a *Ask) bool {
	if (c.Paths != nil || c.Signed.Container == "") && !Covers(c.Paths, a.Path) {
		return false
	}
	if c.Signed.Container != "" && (!plain(a.Path) || !c.Signed.covers(*a)) {
		return false
	}
	for _, paths := range c.grants {
		if !Covers(paths, a.Path) {
			return false
		}
	}
	return true
}

func within(networks []netip.Prefix, a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	for _, n := range networks {
		if n.Contains(a) {
			return true
		}
	}
	return false
}

// readClaims reads a payload whose signature is valid. Unknown claims are ignored (RFC 7519 section
// 4), except those that extensions of RFC 9246 might define, which restrict: ignoring them would
// allow more than the signer intended.
func readClaims(p []byte) (*Claims, error) {
	m, err := readObject(p)
	if errors.Is(err, errNotJSON) { // such as a nested token
		return nil, fmt.Errorf("%w: the claims are %w", ErrMalformed, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrClaims, err)
	}
	// Signers write null for unknown values. Where ignoring it would allow more than they may have
	// intended, as for an unknown address, it is an error.
	for _, name := range [...]string{"nbf", "iat", "jti", "sub", "iss", "sid", "aud"} {
		if v, has := m[name]; has && v == nil {
			delete(m, name)
		}
	}
	for _, name := range [...]string{"jti", "sub", "iss", "sid", "aud"} {
		if v, has := m[name]; has {
			m[name] = named(v)
		}
	}
	c := new(Claims)
	if c.Signed, err = readSigned(m); err != nil {
		return nil, err
	}
	if c.Root, err = readRoot(m); err != nil {
		return nil, err
	}
	for _, f := range [...]struct { // a map would take most of the time of a first verification, beside the signature
		name string
		to   *string
	}{{"jti", &c.ID}, {"sub", &c.Subject}, {"iss", &c.Issuer}, {"sid", &c.Session}} {
		if *f.to, err = text(m, f.name); err != nil {
			return nil, err
		}
	}
	for _, f := range [...]struct {
		name string
		to   *time.Time
	}{{"exp", &c.Expires}, {"nbf", &c.NotBefore}, {"iat", &c.IssuedAt}, {"from", &c.From}, {"until", &c.Until}} {
		if *f.to, err = moment(m, f.name); err != nil {
			return nil, err
		}
	}
	for _, name := range []string{"aud", "ip", "country"} {
		if one, isText := m[name].(string); isText { // "In the special case when the JWT has one audience" (4.1.3)
			m[name] = []any{one}
		}
	}
	if c.Audience, err = texts(m, "aud"); err != nil {
		return nil, err
	}
	if c.Paths, err = texts(m, "path"); err != nil {
		return nil, err
	}
	if c.Countries, err = texts(m, "country"); err != nil {
		return nil, err
	}
	var height, streams int64
	for name, to := range map[string]*int64{"streams": &streams, "max_height": &height, "max_bitrate": &c.Most.Bitrate} {
		if n, has := m[name]; has {
			if *to, err = whole(n); err != nil || *to < 1 {
				return nil, fmt.Errorf("%w: %s is no whole number above 0", ErrClaims, name)
			}
		}
	}
	c.Streams, c.Most.Height = int(streams), int(height)
	ips, err := texts(m, "ip")
	if err != nil {
		return nil, err
	}
	if c.Networks, err = ParseNetworks(ips); err != nil {
		return nil, err
	}
	return c, c.valid()
}

// ParseNetworks reads the values of the claim ip: addresses, such as "192.0.2.7", and networks,
// such as "2001:db8:1:2::/64". For nil it returns nil; an empty list is an error, since the token
// would be valid nowhere.
func ParseNetworks(texts []string) ([]netip.Prefix, error) {
	if texts == nil {
		return nil, nil
	}
	out := make([]netip.Prefix, len(texts))
	for i, s := range texts {
		a, err := netip.ParseAddr(s)
		out[i] = netip.PrefixFrom(a, a.BitLen())
		if err != nil {
			out[i], err = netip.ParsePrefix(s)
		}
		if p := out[i]; err != nil || p != p.Masked() || p.Addr().Is4In6() || a.Zone() != "" {
			return nil, fmt.Errorf("%w: ip %.64q is neither an address, as 192.0.2.7, nor a network, as 192.0.2.0/24", ErrClaims, s)
		}
	}
	if len(out) == 0 || len(out) > maxPaths {
		return nil, fmt.Errorf("%w: ip has %d values, from 1 to %d are possible", ErrClaims, len(out), maxPaths)
	}
	return out, nil
}

// valid checks claims that are read or signed.
func (c *Claims) valid() error {
	if c.Expires.IsZero() {
		return fmt.Errorf("%w: exp is missing", ErrClaims)
	}
	if len(c.Paths) == 0 && c.Signed.Container == "" {
		return fmt.Errorf("%w: path is missing: the token opens nothing", ErrClaims)
	}
	if len(c.Paths) > maxPaths || len(c.Audience) > maxPaths || len(c.Networks) > maxPaths {
		return fmt.Errorf("%w: more than %d values in path, aud or ip", ErrClaims, maxPaths)
	}
	if c.Countries != nil && (len(c.Countries) == 0 || len(c.Countries) > maxPaths || slices.ContainsFunc(c.Countries, noCountry)) {
		return fmt.Errorf("%w: country is from 1 to %d codes of ISO 3166-1 in capitals, as DE", ErrClaims, maxPaths)
	}
	if c.Streams < 0 || c.Streams > MaxStreams || c.Streams > 0 && c.Subject == "" {
		return fmt.Errorf("%w: streams is from 1 to %d, and needs a sub, whose they are", ErrClaims, MaxStreams)
	}
	if c.Most.Height < 0 || c.Most.Bitrate < 0 || c.Most.Bitrate > math.MaxInt32 {
		return fmt.Errorf("%w: max_height or max_bitrate is no number of lines, or of bits a second", ErrClaims)
	}
	if !c.Until.IsZero() && !c.Until.After(c.From) {
		return fmt.Errorf("%w: until is not after from: the token opens nothing", ErrClaims)
	}
	for _, s := range append([]string{c.ID, c.Subject, c.Issuer, c.Session}, c.Audience...) {
		if len(s) > maxText || !utf8.ValidString(s) {
			return fmt.Errorf("%w: jti, sub, iss, sid and aud are UTF-8 of at most %d bytes", ErrClaims, maxText)
		}
	}
	for _, p := range c.Paths {
		if len(p) > maxText || !plain(p) {
			return fmt.Errorf("%w: path %.64q is not a normalised path that begins with a slash", ErrClaims, p)
		}
	}
	return nil
}

// noCountry reports whether s cannot be a country code. It does not know which codes exist.
func noCountry(s string) bool {
	return len(s) != 2 || s[0] < 'A' || s[0] > 'Z' || s[1] < 'A' || s[1] > 'Z'
}

func text(m map[string]any, name string) (string, error) {
	v, has := m[name]
	s, isText := v.(string)
	if has && (!isText || len(s) > maxText) {
		return "", fmt.Errorf("%w: %s is neither a string of at most %d bytes nor a whole number", ErrClaims, name, maxText)
	}
	return s, nil
}

// named returns v, or the digits of a number that is used as a name: many databases number their
// customers, and some libraries write the number as it is. Every digit counts, so exponents are not
// accepted, nor more digits before ".0" than a float64 keeps.
func named(v any) any {
	if list, isList := v.([]any); isList { // of audiences
		for i := range list {
			list[i] = named(list[i])
		}
	}
	n, isNumber := v.(json.Number)
	digits, zeros, isFloat := strings.Cut(n.String(), ".")
	if !isNumber || strings.Trim(strings.TrimPrefix(digits, "-"), "0123456789") != "" || strings.Trim(zeros, "0") != "" || isFloat && len(digits) > 15 {
		return v
	}
	return digits
}

// whole reads a whole number, which libraries without integers write as 720.0 or 7.2e2. A string
// must consist of digits.
func whole(v any) (int64, error) {
	if n, isNumber := v.(json.Number); isNumber {
		if f, err := n.Float64(); err == nil && f == math.Trunc(f) && math.Abs(f) <= math.MaxInt32 {
			return int64(f), nil
		}
	}
	return strconv.ParseInt(fmt.Sprint(v), 10, 32)
}

func texts(m map[string]any, name string) ([]string, error) {
	v, has := m[name]
	if !has {
		return nil, nil
	}
	list, isList := v.([]any)
	if !isList {
		return nil, fmt.Errorf("%w: %s is no list of strings", ErrClaims, name)
	}
	out := make([]string, len(list))
	for i, v := range list {
		s, isText := v.(string)
		if !isText || len(s) > maxText {
			return nil, fmt.Errorf("%w: %s holds something else than strings of at most %d bytes", ErrClaims, name, maxText)
		}
		out[i] = s
	}
	return out, nil
}

// moment reads a NumericDate, "a JSON numeric value representing the number of seconds from
// 1970-01-01T00:00:00Z UTC [...] non-integer values can be represented" (RFC 7519 section 2). Some
// libraries write it as a string.
func moment(m map[string]any, name string) (time.Time, error) {
	v, has := m[name]
	if !has {
		return time.Time{}, nil
	}
	var digits string
	switch v := v.(type) {
	case json.Number:
		digits = v.String()
	case string:
		if strings.Trim(v, "0123456789.") == "" { // neither NaN nor 0x
			digits = v
		}
	}
	if sec, err := strconv.ParseInt(digits, 10, 64); err == nil && sec >= 0 && sec <= maxTime {
		return time.Unix(sec, 0), nil
	}
	sec, err := strconv.ParseFloat(digits, 64)
	if err != nil || sec < 0 || sec > maxTime {
		return time.Time{}, fmt.Errorf("%w: %s is not a time in seconds since 1970", ErrClaims, name)
	}
	whole, part := math.Modf(sec)
	return time.Unix(int64(whole), int64(part*1e9)), nil
}
