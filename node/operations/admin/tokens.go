package admin

import (
	"net/http"

	"weir/internal/protocol/api"
)

// A TokenSigner signs viewers' tokens for clients that have a key of their own.
type TokenSigner interface {
	Sign(r *http.Request) (api.Token, error) // r has an api.TokenRequest
	KeySet() ([]byte, error)                 // what others verify these tokens by
}

// tokenRoutes returns the API that signs tokens. The signer authenticates the client.
func tokenRoutes(s TokenSigner) []Route {
	sign := func(r *http.Request) (int, any, error) { return okWith(s.Sign(r)) }
	keySet := func(*http.Request) (int, any, error) {
		text, err := s.KeySet()
		return http.StatusOK, document{"application/jwk-set+json", "max-age=300", text}, err
	}
	return []Route{{"signToken", sign}, {"getKeySet", keySet}}
}
