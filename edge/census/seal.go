package census

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/hex"
	"errors"
)

// Requests between edges are signed, but only a tunnel encrypts them. So all that has hashes of viewers is sealed with the
// cluster's secret: each response, and each piece of a page.
//
// COMPAT(1.2): such an edge neither asks for that nor does it.

const (
	// sealedMark is the first byte of a sealed response, with which no JSON begins.
	sealedMark   = 0
	sealOverhead = 1 + 12 + 16 // that, the nonce and the tag
)

var errSecret = errors.New("it is sealed with a secret that this edge lacks")

// A sealer has the key of one secret.
type sealer struct {
	cipher.AEAD
	id string // tells nothing of the secret
}

func newSealer(secret string) *sealer {
	derived, _ := hkdf.Key(sha256.New, []byte(secret), nil, "weir census", 32+8) // these sizes cannot fail
	block, _ := aes.NewCipher(derived[:32])
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return &sealer{aead, hex.EncodeToString(derived[32:])}
}

// sealerInUse returns that for the edge's own requests, or nil if the cluster has no secret.
func (c client) sealerInUse() *sealer {
	if all := c.secrets(); len(all) > 0 {
		return newSealer(all[0])
	}
	return nil
}

// sealerOf returns the one that another edge's request names, or nil if it names none.
func (c client) sealerOf(q *request) (*sealer, error) {
	if q.Seal == "" {
		return nil, nil
	}
	for _, secret := range c.secrets() {
		if s := newSealer(secret); s.id == q.Seal {
			return s, nil
		}
	}
	return nil, errSecret
}

// seal returns a text sealed, or as it is if s is nil.
func (s *sealer) seal(text []byte) []byte {
	if s == nil {
		return text
	}
	return s.Seal([]byte{sealedMark}, nil, text, nil)
}

func isSealed(text []byte) bool { return len(text) > 0 && text[0] == sealedMark }

// open is the reverse of seal. s may be nil.
func (s *sealer) open(sealed []byte) ([]byte, error) {
	if s == nil || !isSealed(sealed) {
		return nil, errSecret
	}
	return s.Open(nil, nil, sealed[1:], nil)
}
