package token

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/go-jose/go-jose/v4"

	"weir/internal/format/textfile"
)

// MaxKeySet is the largest key set read, in bytes.
const MaxKeySet = 1 << 20

// ParseKeySet reads a JSON Web Key Set (RFC 7517 section 5). Each key is for one algorithm: the one
// it names, or else the usual one for its type, which is RS256 for RSA.
//
// Keys that cannot verify tokens are ignored, as section 5 requires: those for encryption, without
// a kid, or of an unsupported type or size. So are secrets: everybody who can read the set could
// sign with them. It is an error if none of the keys can be used, or if two have the same kid. An
// empty set is valid: its issuer has withdrawn all keys.
func ParseKeySet(text []byte) ([]Key, error) {
	if len(text) > MaxKeySet {
		return nil, fmt.Errorf("key set of %d bytes: at most %d", len(text), MaxKeySet)
	}
	text = textfile.UTF8(text) // editors and some servers add a byte order mark
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(text, &set); err != nil {
		return nil, errors.New("key set: not JSON, or not with a list of keys")
	}
	if set.Keys == nil {
		return nil, errors.New("key set: without a list of keys")
	}
	keys := []Key{}
	for _, text := range set.Keys {
		k, ok := parseJWK(text)
		if !ok {
			continue
		}
		if slices.ContainsFunc(keys, func(o Key) bool { return o.ID == k.ID }) {
			return nil, fmt.Errorf("key set: kid %q is given twice", k.ID)
		}
		keys = append(keys, k)
	}
	switch {
	case len(keys) == 0 && len(set.Keys) > 0:
		return nil, fmt.Errorf("key set: none of its %d keys has a kid and can verify %s", len(set.Keys), algNames)
	case len(keys) > MaxKeys:
		return nil, fmt.Errorf("key set: %d keys, at most %d", len(keys), MaxKeys)
	}
	return keys, nil
}

// FormatKeySet returns the public half of k as a key set that [ParseKeySet] reads. For a secret
// (HS256) it is empty: everybody who can read the set could sign with it.
func FormatKeySet(k Key) ([]byte, error) {
	set := jose.JSONWebKeySet{Keys: []jose.JSONWebKey{}}
	if k.Alg != HS256 {
		set.Keys = append(set.Keys, jose.JSONWebKey{Key: k.verify, KeyID: k.ID, Algorithm: string(k.Alg), Use: "sig"})
	}
	return json.Marshal(set)
}

// parseJWK reads one key; false: it does not verify tokens here.
func parseJWK(text []byte) (Key, bool) {
	var jwk jose.JSONWebKey
	var more struct {
		Ops []string `json:"key_ops"`
	}
	if jwk.UnmarshalJSON(text) != nil || json.Unmarshal(text, &more) != nil || !jwk.Valid() {
		return Key{}, false
	}
	if jwk.Use != "" && jwk.Use != "sig" || more.Ops != nil && !slices.Contains(more.Ops, "verify") {
		return Key{}, false
	}
	if jwk.KeyID == "" || checkID(jwk.KeyID) != nil || !jwk.IsPublic() { // IsPublic excludes secrets
		return Key{}, false
	}
	algs := []Alg{Alg(jwk.Algorithm)}
	if jwk.Algorithm == "" {
		algs = []Alg{ES256, EdDSA, RS256}
	}
	for _, alg := range algs {
		k := Key{ID: jwk.KeyID, Alg: alg}
		if k.adopt(jwk.Key) == nil {
			return k, true
		}
	}
	return Key{}, false
}
