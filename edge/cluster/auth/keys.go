package auth

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// MaxKeys is how many secrets a cluster may have at a time, while one replaces another.
const MaxKeys = 4

const minSecret = 16 // bytes

// A Fingerprint identifies a key without revealing it. It is not 0.
type Fingerprint uint32

func (k Fingerprint) String() string { return fmt.Sprintf("%08x", uint32(k)) }

// Keys are derived from the secrets of a cluster. They never change.
type Keys struct {
	Gossip [][]byte // keys that encrypt gossip; the first is used, the others are accepted
	Marks  [MaxKeys]Fingerprint

	secrets  [][]byte
	requests [][]byte // keys that sign requests, in the same order
}

// NewKeys derives keys from secrets, of which the first is used and the others are accepted.
// Without secrets it returns nil.
func NewKeys(secrets [][]byte, label string) (*Keys, error) {
	if len(secrets) == 0 {
		return nil, nil
	}
	if len(secrets) > MaxKeys {
		return nil, fmt.Errorf("%d secrets: at most %d at a time", len(secrets), MaxKeys)
	}
	k := &Keys{}
	for i, secret := range secrets {
		if len(secret) < minSecret {
			return nil, fmt.Errorf("secret of %d bytes: at least %d", len(secret), minSecret)
		}
		if slices.ContainsFunc(secrets[:i], func(b []byte) bool { return bytes.Equal(b, secret) }) {
			return nil, errors.New("secret given twice: which is used first, and which is accepted, would not be clear")
		}
		gossip, err := derive(secret, label, "gossip")
		request, requestErr := derive(secret, label, "peer")
		mark, markErr := derive(secret, label, "mark")
		if err := errors.Join(err, requestErr, markErr); err != nil {
			return nil, err
		}
		k.secrets = append(k.secrets, bytes.Clone(secret))
		k.Gossip, k.requests = append(k.Gossip, gossip), append(k.requests, request)
		k.Marks[i] = Fingerprint(max(binary.BigEndian.Uint32(mark), 1))
	}
	return k, nil
}

// derive derives a key from a secret (RFC 5869). Gossip and requests have different keys, and
// so have clusters that share a secret but not a label.
func derive(secret []byte, label, use string) ([]byte, error) {
	return hkdf.Key(sha256.New, secret, []byte(label), "weir "+use+" v1", 32)
}

// Len returns the number of secrets.
func (k *Keys) Len() int { return len(k.secrets) }

// Equal reports whether both come from the same secrets in the same order.
func (k *Keys) Equal(other *Keys) bool {
	return slices.EqualFunc(k.secrets, other.secrets, bytes.Equal)
}
