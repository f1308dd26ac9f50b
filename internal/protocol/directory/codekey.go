package directory

import (
	"time"

	"weir/internal/protocol/secret"
	"weir/internal/protocol/watermark"
)

const codeKeyUse = "key for watermarks"

// A SealedCodeKey is the key of the viewers' codes on its way to edges.
type SealedCodeKey struct {
	ID     string        `json:"id"`
	Made   time.Time     `json:"made"` // edges take the newest that any of their origins has
	Sealed secret.Sealed `json:"sealed"`
}

// SealCodeKey returns the codes of a key for the edges that have one of the secrets.
func SealCodeKey(k watermark.Key, secrets []string) *SealedCodeKey {
	return &SealedCodeKey{ID: k.Codes.ID(), Made: k.Made, Sealed: secret.Seal(codeKeyUse, k.Codes[:], secrets)}
}

// Open returns the key; nil: it is for none of the secrets.
func (s *SealedCodeKey) Open(secrets []string) *watermark.CodeKey {
	text, _ := s.Sealed.Open(codeKeyUse, secrets)
	if len(text) != len(watermark.CodeKey{}) {
		return nil
	}
	return new(watermark.CodeKey(text))
}
