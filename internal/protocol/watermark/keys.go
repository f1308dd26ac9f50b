package watermark

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"time"
)

// A PictureKey decides what the patterns look like. Encoders have it.
type PictureKey [32]byte

// A CodeKey decides the viewers' codes. Edges have it.
type CodeKey [16]byte

// ID tells one key from another, and may be shown.
func (k *CodeKey) ID() string {
	return fmt.Sprintf("%.4x", sha256.Sum256(append([]byte("weir watermarks id "), k[:]...)))
}

// A Key is one generation of a service's secret for watermarks. A service keeps all of them, since captures rest on them.
// Its halves are independent: an edge may send the patterns of one generation by the codes of another.
type Key struct {
	Pictures PictureKey `json:"pictures"`
	Codes    CodeKey    `json:"codes"`
	Made     time.Time  `json:"made"` // orders the generations; zero: it is from a seed
}

// KeyFromSeed returns the key that release 1.2 has stored as a seed.
func KeyFromSeed(seed []byte) Key {
	derive := func(use string) []byte {
		mac := hmac.New(sha256.New, seed)
		mac.Write([]byte(use))
		return mac.Sum(nil)
	}
	return Key{Pictures: PictureKey(derive("pictures")), Codes: CodeKey(derive("codes"))}
}
