// Package token verifies viewers' tokens (JWT), and decides what they allow until when.
//
// No claim is used before its signature was verified with the one algorithm of its key (RFC 8725
// section 3.1), and whatever is ambiguous is refused. A token that was seen before costs a hash and
// a look-up: the result of its verification is cached, while time and path are checked for every
// request.
package token

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// maxLen is the largest length of a token, in bytes. Longer ones are refused unread.
const maxLen = 4 << 10

// MaxKeys is the largest number of keys of a Verifier.
const MaxKeys = 64

// DefaultMemo is the default of Options.Memo.
const DefaultMemo = 64 << 10

// Options configures a [Verifier].
type Options struct {
	// Keys verify signatures: at most MaxKeys. With more than one each needs an ID, and tokens must
	// name theirs as kid. Only keys of different issuers may have the same ID. Without keys every
	// token is refused (ErrKey), for example because key sets could not be fetched yet.
	Keys []Key
	// Issuers are the accepted values of iss. Empty: any, also none.
	Issuers []string
	// Audience must be one of the values of aud. Empty: the token must not have an aud at all,
	// since it would be for another service (RFC 7519 section 4.1.3).
	Audience string
	// Memo is how many accepted tokens are cached, with 2 KiB each as the limit of memory. A usual
	// one takes 1 KiB, so there is room for more. It should be the number of viewers: beyond that
	// requests need signature checks. 0: DefaultMemo. Refused tokens have a cache of their own, a
	// sixteenth of that, so that forgeries cannot displace viewers.
	Memo int
	// Former is the Verifier that this one replaces; nil: none. Its cached results stay valid if
	// the keys that the token may refer to, and all rules, are the same. Otherwise a change of keys
	// would need a signature check for each viewer at once.
	Former *Verifier
	// AddressKey decrypts the addresses in tokens of RFC 9246 (cdniip): an HS256 key of 32 or 64
	// bytes. Empty: such tokens are refused.
	AddressKey Key
	// Revoked are the revoked tokens; nil: none.
	Revoked *Revocations
	// Country returns the country of an address, such as "DE"; "": not known. It is called for
	// tokens that are restricted to countries, for each request. nil: Ask.Country is used.
	Country func(netip.Addr) string
	// Registerer registers the metrics; nil: nothing does. Several Verifiers may share it, as they
	// do when keys are read again: they count together.
	Registerer prometheus.Registerer
}

// A Verifier verifies tokens with a fixed set of keys. It never changes: for other keys, make a new
// one and store it in the [Source]. It is safe for concurrent use.
type Verifier struct {
	keys      map[string][]Key // by ID
	sole      *Key             // the only key, if there is one
	issuers   []string
	audience  string
	addresses Key
	revoked   *Revocations
	country   func(netip.Addr) string
	rules     [sha256.Size]byte // digest of issuers, audience and address key
	good      *memo             // shared with the Verifiers that it replaces
	bad       *memo
	most      int    // number of results there is room for in good
	number    uint32 // identifies it among those that share good
	metrics   *metrics
}

// New returns a Verifier, or an error that names the invalid option.
func New(opts Options) (*Verifier, error) {
	if len(opts.Keys) > MaxKeys {
		return nil, fmt.Errorf("token keys: %d given, at most %d are possible", len(opts.Keys), MaxKeys)
	}
	if k := opts.AddressKey; k.verify != nil && len(k.addressSecrets()) == 0 {
		return nil, errors.New("token address key: neither 32 nor 64 bytes")
	}
	if opts.Memo < 0 {
		return nil, fmt.Errorf("token memo: %d is negative", opts.Memo)
	}
	opts.Memo = cmp.Or(opts.Memo, DefaultMemo)
	v := &Verifier{
		keys:      make(map[string][]Key, len(opts.Keys)),
		issuers:   slices.Clone(opts.Issuers),
		audience:  opts.Audience,
		addresses: opts.AddressKey,
		revoked:   opts.Revoked,
		country:   opts.Country,
		good:      new(memo),
		bad:       new(memo),
		most:      opts.Memo,
		metrics:   newMetrics(opts.Registerer),
	}
	if f := opts.Former; f != nil && f.revoked == v.revoked { // claims note when they were last checked for revocations
		v.good = f.good
	}
	v.number = v.good.users.Add(1)
	address := sumOf(&v.addresses)
	v.rules = sha256.Sum256(fmt.Appendf(nil, "%q %q %x", v.issuers, v.audience, address))
	for _, k := range opts.Keys {
		if k.verify == nil {
			return nil, fmt.Errorf("token key %q: empty; make it with ParseKey", k.ID)
		}
		if k.ID == "" && len(opts.Keys) > 1 {
			return nil, fmt.Errorf("token keys: a key without an id; with more than one key each needs one")
		}
		if slices.ContainsFunc(v.keys[k.ID], k.Rivals) {
			return nil, fmt.Errorf("token keys: id %q is given twice", k.ID)
		}
		k.sum = sumOf(&k)
		v.keys[k.ID] = append(v.keys[k.ID], k)
	}
	if len(opts.Keys) == 1 {
		v.sole = &v.keys[opts.Keys[0].ID][0]
	}
	v.metrics.size.Set(float64(v.good.size.Load()))
	v.metrics.badSize.Set(0)
	return v, nil
}

// Verify checks the form and the signature of raw and returns its claims. They are shared with all
// requests that have the same token and must not be changed. Whether the token allows this request
// is up to [Verifier.Allows], or [Verifier.Check] for both.
//
// The result is cached by raw, and then returned without an allocation. Do not use raw as the name
// of a session: anybody can rewrite an ES256 signature (r, s) as (r, n-s), so that one token has
// several spellings; Claims.ID and Claims.Subject have one.
func (v *Verifier) Verify(raw string) (*Claims, error) {
	c, err := v.verify(raw)
	v.metrics.verdicts[resultOf(err)].Inc()
	return c, err
}

// Allows is [Claims.Allows], or ErrRevoked for a revoked token.
func (v *Verifier) Allows(c *Claims, a Ask) error {
	if v.revoked.Reaches(c, a.Now) {
		return ErrRevoked
	}
	if c.Countries != nil && v.country != nil {
		a.Country = v.country(a.Client)
	}
	return c.Allows(a)
}

// Check combines [Verifier.Verify] and [Verifier.Allows], and counts the result. An empty raw is
// ErrMissing.
func (v *Verifier) Check(raw string, a Ask) (*Claims, error) {
	c, err := v.Judge(raw, a)
	v.Count(err)
	return c, err
}

// Count counts the result for a request, which may have needed several calls of Judge.
func (v *Verifier) Count(err error) { v.metrics.verdicts[resultOf(err)].Inc() }

// Judge is Check without counting.
func (v *Verifier) Judge(raw string, a Ask) (*Claims, error) {
	c, err := v.verify(raw)
	if err == nil {
		err = v.Allows(c, a)
	}
	return c, err
}

func (v *Verifier) verify(raw string) (*Claims, error) {
	switch {
	case raw == "":
		return nil, ErrMissing
	case len(raw) > maxLen:
		return nil, ErrTooLong
	}
	if c, _, by, ok := v.good.get(raw); ok && (by == v.number || v.standsBy(raw, c)) {
		v.metrics.hits.Inc()
		return c, nil
	}
	if _, err, _, ok := v.bad.get(raw); ok {
		v.metrics.badHits.Inc()
		return nil, err
	}
	if !compact(raw) {
		return nil, ErrMalformed // checking it again is cheaper than caching it
	}
	c, g, err := v.examine(raw)
	if err != nil {
		v.bad.put(raw, verdict{err: err}, v.most/16)
		v.metrics.badSize.Set(float64(v.bad.size.Load()))
		return nil, err
	}
	v.good.put(raw, verdict{claims: c, ground: g, by: v.number}, v.most)
	v.metrics.size.Set(float64(v.good.size.Load()))
	return c, nil
}

// Forget drops the cached results that were not used since the last call.
func (v *Verifier) Forget() {
	v.good.forget()
	v.bad.forget()
	v.metrics.size.Set(float64(v.good.size.Load()))
	v.metrics.badSize.Set(float64(v.bad.size.Load()))
}

// Read returns the claims of a token with a valid signature, whatever its issuer and audience. It
// is for services that sign tokens, not for admitting viewers. Nothing is cached, and the claims
// are the caller's own.
func (v *Verifier) Read(raw string) (*Claims, error) {
	switch {
	case len(raw) > maxLen:
		return nil, ErrTooLong
	case !compact(raw):
		return nil, ErrMalformed
	}
	h, err := readHeader(raw)
	if err != nil {
		return nil, err
	}
	c, _, err := v.read(raw, h)
	return c, err
}

// examine does all the work for a token that is not cached.
func (v *Verifier) examine(raw string) (c *Claims, g ground, err error) {
	h, err := readHeader(raw)
	if err != nil {
		return nil, g, err
	}
	c, key, err := v.read(raw, h)
	if err == nil {
		err = v.accepts(c, key)
	}
	if err == nil {
		g, err = v.groundOf(h, c.Root.KeyID)
	}
	return c, g, err
}

// read checks header, key, signature and claims in this order: claims are not read before the
// signature is verified.
func (v *Verifier) read(raw string, h header) (c *Claims, key Key, err error) {
	keys, err := v.keysFor(h)
	if err != nil {
		return nil, key, err
	}
	signed, signature, payload, err := parts(raw)
	if err != nil {
		return nil, key, err
	}
	good := slices.IndexFunc(keys, func(k Key) bool { return k.signed(signed, signature) })
	if good < 0 {
		return nil, key, ErrSignature
	}
	key = keys[good]
	if c, err = readClaims(payload); err != nil {
		return nil, key, err
	}
	for _, k := range keys { // two issuers may share a key, as behind one login service
		if key.Issuer != c.Issuer && k.Issuer == c.Issuer && k.signed(signed, signature) {
			key = k
		}
	}
	c.KeyID = key.ID
	if c.Signed.sealed != "" {
		if err := c.openAddress(v.addresses); err != nil {
			return nil, Key{}, err
		}
	}
	return c, key, nil
}

// keysFor returns the keys that a header refers to, one or one for each issuer, and checks that it
// names the algorithm of the key. The kid is only ever compared (RFC 8725 section 3.10).
func (v *Verifier) keysFor(h header) ([]Key, error) {
	keys := v.keys[h.kid]
	if v.sole != nil && (!h.hasKid || v.sole.ID == "") {
		keys = []Key{*v.sole}
	}
	switch {
	case len(keys) == 0 && !h.hasKid:
		return nil, fmt.Errorf("%w: no kid, and there are %d keys", ErrKey, len(v.keys))
	case len(keys) == 0:
		return nil, fmt.Errorf("%w: kid %.64q", ErrKey, h.kid)
	}
	var fit []Key
	for _, k := range keys {
		if h.alg == string(k.Alg) {
			fit = append(fit, k)
		}
	}
	if len(fit) == 0 {
		return nil, fmt.Errorf("%w: alg %.16q, the key is for %s", ErrAlgorithm, h.alg, keys[0].Alg)
	}
	return fit, nil
}

// accepts checks the claims that do not depend on the request.
func (v *Verifier) accepts(c *Claims, key Key) error {
	if key.Paths != nil {
		c.grants = append(c.grants, key.Paths)
	}
	if c.Root != (Root{}) && (key.Issuer != "" || key.Paths != nil) && (c.Root.KeyID != key.ID || c.Root.Issuer != key.Issuer) {
		return fmt.Errorf("%w: its key is for one issuer or some paths alone, and cannot renew what %.64q signed", ErrClaims, c.Root.Issuer)
	}
	if c.Root.KeyID != "" {
		first := slices.IndexFunc(v.keys[c.Root.KeyID], func(k Key) bool { return k.Issuer == "" || k.Issuer == c.Root.Issuer })
		if first < 0 {
			return fmt.Errorf("%w: it was renewed, and the key of the first one, %.64q, was taken away", ErrKey, c.Root.KeyID)
		}
		if paths := v.keys[c.Root.KeyID][first].Paths; paths != nil {
			c.grants = append(c.grants, paths)
		}
	}
	// "... the keys used … belong to the issuer" (RFC 8725 section 3.8).
	if key.Issuer != "" && c.Issuer != key.Issuer {
		return fmt.Errorf("%w: iss %.64q signed with a key of %q", ErrIssuer, c.Issuer, key.Issuer)
	}
	if len(v.issuers) > 0 && !slices.Contains(v.issuers, c.Issuer) {
		return fmt.Errorf("%w: iss %.64q", ErrIssuer, c.Issuer)
	}
	if v.audience == "" && c.Audience != nil {
		return fmt.Errorf("%w: it has an aud and this verifier was given no audience", ErrAudience)
	}
	if v.audience != "" && !slices.Contains(c.Audience, v.audience) {
		return fmt.Errorf("%w: aud does not name %q", ErrAudience, v.audience)
	}
	return nil
}
