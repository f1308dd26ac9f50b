package logouts

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"sync"
)

// iterations take some 20 ms. Another number would lose the stored logouts.
const iterations = 100_000

// Stretched returns what stands for an admin token in all that nodes send each other. An operator may have chosen the token,
// and each guess at it now costs a listener as much as the first call does here.
func (k *Keeper) Stretched(secret string) string {
	stretch, known := k.stretched.Load(secret)
	if !known {
		stretch, _ = k.stretched.LoadOrStore(secret, sync.OnceValue(func() string {
			// It fails only for a short salt or result in FIPS mode, and these are long enough.
			sum, _ := pbkdf2.Key(sha256.New, secret, []byte("weir logouts of a token"), iterations, sha256.Size)
			return string(sum)
		}))
	}
	return stretch.(func() string)()
}
