package admin

import (
	"net/http"

	"weir/internal/api"
)

// A TokenSigner signs viewers' tokens for clients that have a key of their own.
type TokenSigner interface {
	Sign(r *http.Request) (api.Token, error) // r has an api.TokenRequest
	KeySet() ([]byte, error)                 // what others verify these tokens by
}

// serveTokens signs tokens. The signer authenticates the client: the admin token counts for nothing
// here.
func serveTokens(s TokenSigner) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			methodNotAllowed(w, r, []string{http.MethodPost})
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, api.MaxBody)
		t, err := s.Sign(r)
		if err != nil {
			writeError(w, err)
			return
		}
		writeJSON(w, http.StatusOK, t)
	}
}

func serveKeySet(s TokenSigner) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		text, err := s.KeySet()
		if err != nil {
			writeError(w, err)
			return
		}
		w.Header().Set("Content-Type", "application/jwk-set+json")
		w.Header().Set("Cache-Control", "max-age=300")
		_, _ = w.Write(text)
	}
}
