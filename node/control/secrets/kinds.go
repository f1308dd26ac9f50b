package secrets

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/origin/drm"
	"weir/token"
)

// successor makes the secret of a kind that follows one.
func successor(kind, text string) (string, error) {
	switch kind {
	case api.SecretLinks:
		return nextKeyPair(text)
	case api.SecretSubscribers:
		return subscriber.NewKeys(text).Successor(), nil
	case api.SecretFleet, api.SecretService:
		return seed(), nil
	}
	return rand.Text() + rand.Text(), nil
}

// seed returns 32 random bytes in hexadecimal.
func seed() string {
	var b [32]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}

// KeyID returns the public name of a key pair of links; "": the key is no pair.
func KeyID(k token.Key) string {
	text := textOf(k)
	if text == "" {
		return ""
	}
	return idOf(api.SecretLinks, text)
}

// idOf returns the public name of a secret, which is the one that weir check prints. Both halves of a key pair have the same.
func idOf(kind, text string) string {
	switch kind {
	case api.SecretSubscribers:
		return subscriber.NewKeys(text).ID()
	case api.SecretContent:
		return drm.SecretID(text)
	case api.SecretLinks:
		text = publicHalf(text)
	}
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte("weir "+kind+" id "+text)))
}

// The secret of links is the text that textOf returns: the private half of a key pair or, on an edge that only checks links,
// the public one. A key that is no pair has no text, and cannot be replaced.

func textOf(k token.Key) string {
	private, public := k.PEM()
	if private != nil {
		return string(private)
	}
	return string(public)
}

func keyOf(text string) (token.Key, error) {
	for _, alg := range []token.Alg{token.ES256, token.EdDSA, token.RS256} {
		if k, err := token.ParseKey("", alg, []byte(text)); err == nil {
			return k, nil
		}
	}
	return token.Key{}, errors.New("it is no half of a key pair")
}

func publicHalf(text string) string {
	k, _ := keyOf(text) // the zero key has no halves
	_, public := k.PEM()
	return string(public)
}

func nextKeyPair(text string) (string, error) {
	k, err := keyOf(text)
	if err != nil {
		return "", err
	}
	private, _, err := token.GenerateKey(k.Alg, "")
	return string(private), err
}
