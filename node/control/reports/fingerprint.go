package reports

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
)

// A fingerprint is slow to compute, and too short to confirm a guess: one in 16 million of all texts has the same.
// Other values would make the nodes of two releases differ.
const (
	iterations       = 100_000
	fingerprintBytes = 3
)

// Fingerprints computes those of secrets, and keeps each for as long as it is needed. The zero value is ready for use.
type Fingerprints struct {
	now, before map[[2]string]string // of this round and of the last, by key and secret
}

// of returns the fingerprints of the secrets of a config key.
func (f *Fingerprints) of(key string, secrets ...string) (all []string) {
	if f.now == nil {
		f.now = map[[2]string]string{}
	}
	for _, secret := range secrets {
		name := [2]string{key, secret}
		if f.now[name] == "" {
			f.now[name] = f.before[name]
		}
		if f.now[name] == "" {
			// It fails only for a short salt or result in FIPS mode, and these are long enough.
			sum, _ := pbkdf2.Key(sha256.New, secret, []byte("weir fingerprint of "+key), iterations, sha256.Size)
			f.now[name] = hex.EncodeToString(sum[:fingerprintBytes])
		}
		all = append(all, f.now[name])
	}
	return all
}

// sweep forgets the secrets that the last round has not needed.
func (f *Fingerprints) sweep() { f.now, f.before = nil, f.now }
