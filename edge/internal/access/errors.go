package access

import (
	"errors"
	"net/http"
	"time"

	"weir/internal/transport/web"
	"weir/token"
)

// Forbidden turns the result of a token check into the error that the viewer gets: with the reason code,
// and without anything that the token contains.
func Forbidden(err error) error {
	return &web.Error{Status: http.StatusForbidden, Reason: token.Reason(err), Err: sentinelOf(err)}
}

// sentinelOf returns the plain error of package token that err wraps.
func sentinelOf(err error) error {
	for _, e := range [...]error{token.ErrMissing, token.ErrExpired, token.ErrNotYet, token.ErrPath, token.ErrAddress, token.ErrCountry, token.ErrRevoked, token.ErrStreams, token.ErrRendition, token.ErrTime} {
		if errors.Is(err, e) {
			return e
		}
	}
	return errNotAccepted
}

var errNotAccepted = errors.New("token not accepted")

// Reason codes of refusals for other causes than tokens.
const (
	ReasonAddressRate = "rate_address"
	ReasonTokenRate   = "rate_token"
	ReasonOverload    = "overload" // followed by "_" and the priority
)

func rateLimited(reason, text string, wait time.Duration) error {
	return &web.Error{Status: http.StatusTooManyRequests, Reason: reason, RetryAfter: wait, Err: errors.New(text)}
}
