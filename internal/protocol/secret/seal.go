package secret

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
)

// Sealed has a text once for each secret that may open it. So it passes caches and proxies, and outlasts a replacement.
type Sealed [][]byte

// Seal encrypts a text for those who have one of the secrets. A use names what it is, and is never changed.
func Seal(use string, text []byte, secrets []string) Sealed {
	sealed := Sealed{}
	for _, secret := range secrets {
		sealed = append(sealed, cipherOf(use, secret).Seal(nil, nil, text, nil))
	}
	return sealed
}

// Open returns the text, if it was sealed for that use and for one of the secrets.
func (s Sealed) Open(use string, secrets []string) (text []byte, ok bool) {
	for _, secret := range secrets {
		c := cipherOf(use, secret)
		for _, one := range s {
			if text, err := c.Open(nil, nil, one, nil); err == nil {
				return text, true
			}
		}
	}
	return nil, false
}

// cipherOf returns AES-256-GCM with a key of its own.
func cipherOf(use, secret string) cipher.AEAD {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte("weir sealed " + use + "\n"))
	block, _ := aes.NewCipher(h.Sum(nil))          // it takes 32 bytes
	aead, _ := cipher.NewGCMWithRandomNonce(block) // it takes AES
	return aead
}
