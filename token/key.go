package token

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"github.com/golang-jwt/jwt/v5"

	"weir/internal/format/pemfile"
)

// An Alg is a signature algorithm, by its name in RFC 7518 and RFC 8037.
type Alg string

// The algorithms accepted.
const (
	HS256 Alg = "HS256" // HMAC with SHA-256: verifiers can also sign
	ES256 Alg = "ES256" // ECDSA over P-256 with SHA-256
	EdDSA Alg = "EdDSA" // Ed25519
	RS256 Alg = "RS256" // RSASSA-PKCS1-v1_5 with SHA-256: for old systems
	PS256 Alg = "PS256" // RSASSA-PSS with SHA-256
)

// algNames lists the algorithms for messages.
const algNames = "ES256, EdDSA, HS256, RS256 or PS256"

// Sizes of RSA keys in bits: "A key of size 2048 bits or larger MUST be used" (RFC 7518 sections
// 3.3 and 3.5), and above 4096 each new viewer takes too much time.
const (
	minRSA = 2048
	maxRSA = 4096
)

// A Key is one key for one algorithm. It comes from [ParseKey]; the zero Key
// verifies nothing.
type Key struct {
	ID     string // kid of its tokens; "": a sole key, which is used whatever the kid
	Alg    Alg
	Issuer string // its tokens must have this iss; "": any

	// Paths limits what its tokens allow, whatever their claims; nil: no limit.
	Paths []string

	verify any // []byte, *ecdsa.PublicKey, ed25519.PublicKey or *rsa.PublicKey, as golang-jwt wants it; nil: empty
	sign   any // []byte, *ecdsa.PrivateKey, ed25519.PrivateKey or *rsa.PrivateKey; nil: it can only verify

	others [][]byte // other readings of the text of a secret
	beside []Key    // whose signatures count as its own

	sum [sha256.Size]byte // digest of everything above, within a Verifier
}

// String returns the ID and algorithm, never the key.
func (k Key) String() string { return fmt.Sprintf("key %q (%s)", k.ID, k.Alg) }

// GoString keeps %#v from showing the key.
func (k Key) GoString() string { return k.String() }

// Rivals reports whether a token could refer to either of two keys: they have the same ID and not
// each an issuer of its own.
func (k Key) Rivals(o Key) bool {
	return k.ID == o.ID && (k.Issuer == o.Issuer || k.Issuer == "" || o.Issuer == "")
}

// SameAs reports whether both keys verify the same tokens, whatever their IDs and paths.
func (k Key) SameAs(o Key) bool {
	if k.Issuer == "" || o.Issuer == "" {
		k.Issuer, o.Issuer = "", ""
	}
	k.ID, k.Paths, o.ID, o.Paths = "", nil, "", nil
	return sumOf(&k) == sumOf(&o)
}

// signed reports whether the signature is by this key, in any of its readings.
func (k *Key) signed(text string, signature []byte) bool {
	method := jwt.GetSigningMethod(string(k.Alg)) // ours
	return method.Verify(text, signature, k.verify) == nil ||
		slices.ContainsFunc(k.beside, func(other Key) bool { return other.signed(text, signature) }) ||
		slices.ContainsFunc(k.others, func(secret []byte) bool { return method.Verify(text, signature, secret) == nil })
}

// Beside returns a key that signs as k does, and also accepts what the other keys of its algorithm have signed. It is for the
// time in which one key replaces another under the same ID.
func (k Key) Beside(others ...Key) Key {
	k.beside = slices.DeleteFunc(slices.Clone(others), func(other Key) bool { return other.Alg != k.Alg })
	return k
}

// Renewing returns the key that signs the token which follows raw: the one beside k that has signed raw, or else k. So no
// token outlasts its key by being renewed.
func (k Key) Renewing(raw string) Key {
	if !compact(raw) {
		return k
	}
	for _, other := range k.beside {
		if text, signature, _, err := parts(raw); err == nil && other.CanSign() && other.signed(text, signature) {
			return other
		}
	}
	return k
}

// PEM returns the halves of a key pair as [GenerateKey] does. private is nil if the key cannot sign, and both are for a secret.
func (k Key) PEM() (private, public []byte) {
	if der, err := x509.MarshalPKCS8PrivateKey(k.sign); err == nil {
		private = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	}
	if der, err := x509.MarshalPKIXPublicKey(k.verify); err == nil {
		public = pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
	}
	return private, public
}

// CanSign reports whether the key has its private part.
func (k Key) CanSign() bool { return k.sign != nil }

// ParseKey reads a key for alg from the text of a file. For all but HS256 that is one PEM block,
// public (PKIX) or private (PKCS #8, or SEC 1 for ES256 and PKCS #1 for RSA).
//
// For HS256 text is a secret of at least 32 bytes: unchanged after "raw:", in base64 after
// "base64:". Without a prefix signatures are accepted by the text itself, with or without its line
// break, and by what it is in base64 or hexadecimal; [Sign] uses the base64, if it is valid and
// long enough. A PEM block, a public key in DER or a JWK is refused as a secret: anybody who has
// the public key could sign with it.
func ParseKey(id string, alg Alg, text []byte) (Key, error) {
	if err := checkID(id); err != nil {
		return Key{}, err
	}
	k := Key{ID: id, Alg: alg}
	var err error
	switch alg {
	case HS256:
		var secrets [][]byte
		if secrets, err = readSecret(text); err == nil {
			k.verify, k.sign, k.others = secrets[0], secrets[0], secrets[1:]
		}
	case ES256, EdDSA, RS256, PS256:
		err = k.parsePEM(text)
	default:
		err = errors.New("alg is " + algNames)
	}
	if err != nil {
		return Key{}, fmt.Errorf("token key %q for %q: %w", id, alg, err)
	}
	return k, nil
}

func checkID(id string) error {
	if len(id) > maxKid {
		return fmt.Errorf("token key id of %d bytes: at most %d", len(id), maxKid)
	}
	for i := range len(id) {
		if id[i] <= ' ' || id[i] >= 0x7f || id[i] == '"' || id[i] == '\\' {
			return fmt.Errorf("token key id %q: only visible ASCII without quotes and backslashes", id)
		}
	}
	return nil
}

func (k *Key) parsePEM(text []byte) error {
	text, err := pemfile.Text(text)
	if err != nil {
		return err
	}
	block, rest := pem.Decode(text)
	if block != nil && block.Type == "EC PARAMETERS" { // openssl ecparam writes it before the key
		block, rest = pem.Decode(rest)
	}
	if block == nil {
		return errors.New("the file has EC PARAMETERS and no key")
	}
	if more, _ := pem.Decode(rest); more != nil {
		return errors.New("more than one PEM block: a key file holds one key")
	}
	if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
		return errors.New("the key has a password: openssl pkey -in FILE prints it without")
	}
	var parsed any
	switch block.Type {
	case "PUBLIC KEY":
		parsed, err = x509.ParsePKIXPublicKey(block.Bytes)
	case "PRIVATE KEY":
		parsed, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		parsed, err = x509.ParseECPrivateKey(block.Bytes)
	case "RSA PRIVATE KEY":
		parsed, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	case "CERTIFICATE":
		return errors.New("a certificate: openssl x509 -pubkey -noout -in FILE prints the public key in it")
	default:
		return fmt.Errorf("PEM block %.32q: want PUBLIC KEY, PRIVATE KEY, EC PRIVATE KEY or RSA PRIVATE KEY", block.Type)
	}
	if err != nil {
		return err
	}
	return k.adopt(parsed)
}

// adopt checks that a parsed key fits its algorithm, and sets it.
func (k *Key) adopt(parsed any) error {
	switch p := parsed.(type) {
	case *ecdsa.PrivateKey:
		k.verify, k.sign = &p.PublicKey, p
	case *ecdsa.PublicKey:
		k.verify = p
	case ed25519.PrivateKey:
		k.verify, k.sign = p.Public(), p
	case ed25519.PublicKey:
		k.verify = p
	case *rsa.PrivateKey:
		k.verify, k.sign = &p.PublicKey, p
	case *rsa.PublicKey:
		k.verify = p
	}
	switch pub := k.verify.(type) {
	case *ecdsa.PublicKey:
		if k.Alg == ES256 && pub.Curve == elliptic.P256() {
			return nil
		}
	case ed25519.PublicKey:
		if k.Alg == EdDSA {
			return nil
		}
	case *rsa.PublicKey:
		if n := pub.N.BitLen(); n < minRSA || n > maxRSA {
			return fmt.Errorf("an RSA key of %d bits: from %d to %d are possible", n, minRSA, maxRSA)
		}
		if k.Alg == RS256 || k.Alg == PS256 {
			return nil
		}
	}
	return fmt.Errorf("the key is a %T; ES256 takes ECDSA over P-256, EdDSA takes Ed25519, RS256 and PS256 take RSA", parsed)
}

// GenerateKey returns a new random key in its private and public form as [ParseKey] reads them:
// PEM, or for HS256 "base64:" and 32 bytes, twice the same. The ID is only checked: it is not part
// of either form.
func GenerateKey(alg Alg, id string) (private, public []byte, err error) {
	if err := checkID(id); err != nil {
		return nil, nil, err
	}
	var priv, pub any
	switch alg {
	case HS256:
		secret := make([]byte, minSecret)
		rand.Read(secret) // never fails (crypto/rand)
		text := []byte("base64:" + base64.StdEncoding.EncodeToString(secret) + "\n")
		return text, bytes.Clone(text), nil
	case ES256:
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			return nil, nil, err
		}
		priv, pub = key, &key.PublicKey
	case EdDSA:
		if pub, priv, err = ed25519.GenerateKey(rand.Reader); err != nil {
			return nil, nil, err
		}
	case RS256, PS256:
		key, err := rsa.GenerateKey(rand.Reader, minRSA)
		if err != nil {
			return nil, nil, err
		}
		priv, pub = key, &key.PublicKey
	default:
		return nil, nil, fmt.Errorf("token key for %q: alg is %s", alg, algNames)
	}
	p, err := x509.MarshalPKCS8PrivateKey(priv)
	if err != nil {
		return nil, nil, err
	}
	q, err := x509.MarshalPKIXPublicKey(pub)
	if err != nil {
		return nil, nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: p}),
		pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: q}), nil
}
