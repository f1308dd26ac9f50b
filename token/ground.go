package token

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"unique"
)

// A ground is everything beside the token that a successful verification depends on: the keys that
// the token may refer to, with their issuers and paths, and the rules for all tokens. Verifiers
// with the same ground for a token come to the same result.
type ground struct {
	unique.Handle[[sha256.Size]byte]
}

// groundOf returns the ground for a token with the header h. Root is the ID of the key that signed
// the token it was renewed from.
func (v *Verifier) groundOf(h header, root string) (g ground, err error) {
	keys, err := v.keysFor(h)
	if err != nil {
		return g, err
	}
	var few [8 * sha256.Size]byte // enough for most tokens, without an allocation
	all := append(few[:0], v.rules[:]...)
	for _, k := range keys {
		all = append(all, k.sum[:]...)
	}
	all = append(all, byte(len(keys)))
	if root != "" {
		for _, k := range v.keys[root] {
			all = append(all, k.sum[:]...)
		}
	}
	return ground{unique.Make(sha256.Sum256(all))}, nil
}

// standsBy reports whether the claims that another Verifier accepted are valid for this one, too.
func (v *Verifier) standsBy(raw string, c *Claims) bool {
	h, err := readHeader(raw)
	if err != nil {
		return false
	}
	g, err := v.groundOf(h, c.Root.KeyID)
	return err == nil && v.good.renew(raw, c, g, v.number)
}

// sumOf returns a digest of all properties of a key.
func sumOf(k *Key) (sum [sha256.Size]byte) {
	var half []byte
	switch pub := k.verify.(type) {
	case nil:
	case []byte:
		half = pub
	case ed25519.PublicKey:
		half = pub
	default:
		var err error
		if half, err = x509.MarshalPKIXPublicKey(pub); err != nil {
			panic("BUG: " + err.Error()) // adopt has checked it
		}
	}
	text := fmt.Appendf(nil, "%q %q %q %t %q %x %x", k.ID, k.Alg, k.Issuer, k.Paths != nil, k.Paths, half, k.others)
	for i := range k.beside {
		text = fmt.Appendf(text, " %x", sumOf(&k.beside[i]))
	}
	return sha256.Sum256(text)
}
