package secrets

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"
	"unicode"

	"weir/internal/protocol/api"
	"weir/token"
)

// An envelope has one secret for those who have another. So any node can pass it on, and each learns only what replaces
// a secret of its own.
type envelope struct {
	Sealed []byte `json:"sealed"`

	// For edges that have only the public half of a key pair:
	Public string `json:"public,omitempty"`
	Proof  string `json:"proof,omitempty"` // that whoever had the private half has named Public
}

// offer returns the replacement of a secret by a new one.
func offer(kind, old string, made time.Time) (replacement, error) {
	text, err := successor(kind, old)
	if err != nil {
		return replacement{}, err
	}
	r := replacement{Kind: kind, Old: idOf(kind, old), New: idOf(kind, text), Made: made}
	r.Forward, err = r.seal(old, text)
	if err == nil {
		r.Backward, err = r.seal(text, old)
	}
	return r, err
}

// cipher returns one that fits only this replacement, so that its envelopes cannot be made into the opposite one.
func (r *replacement) cipher(secret string) cipher.AEAD {
	key, _ := hkdf.Key(sha256.New, []byte(secret), nil, "weir replacement "+r.name(), 32) // these sizes cannot fail
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// statement returns what a Proof says of a public half.
func (r *replacement) statement(public string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(r.name()+" "+public)))
}

// seal returns an envelope with text for those who have secret.
func (r *replacement) seal(secret, text string) (*envelope, error) {
	e := &envelope{Sealed: r.cipher(secret).Seal(nil, nil, []byte(text), nil)}
	if r.Kind != api.SecretLinks {
		return e, nil
	}
	key, err := keyOf(secret)
	if err != nil {
		return nil, err
	}
	e.Public = publicHalf(text)
	// It has long expired, so it admits no viewer.
	e.Proof, err = token.Sign(key, token.Claims{Subject: r.statement(e.Public), Paths: []string{"/-/"}, Expires: time.Unix(1, 0)})
	return e, err
}

// open returns the secret with an ID from an envelope, which may be nil; "": secret does not open it.
func (r *replacement) open(e *envelope, secret, id string) string {
	if e == nil || secret == "" {
		return ""
	}
	var text string
	if r.Kind != api.SecretLinks || secret != publicHalf(secret) {
		plain, _ := r.cipher(secret).Open(nil, nil, e.Sealed, nil) // nil after an error
		text = string(plain)
	} else if r.proves(e, secret) { // anybody could seal for a public half
		text = publicHalf(e.Public)
	}
	oneWord := r.Kind == api.SecretLinks || !strings.ContainsFunc(text, unicode.IsSpace) // or it would add lines to a file
	if text == "" || !oneWord || idOf(r.Kind, text) != id {
		return ""
	}
	return text
}

func (r *replacement) proves(e *envelope, public string) bool {
	key, err := keyOf(public)
	if err != nil {
		return false
	}
	verifier, err := token.New(token.Options{Keys: []token.Key{key}, Memo: 1})
	if err != nil {
		return false
	}
	claims, err := verifier.Read(e.Proof)
	return err == nil && claims.Subject == r.statement(e.Public)
}
