package token

import (
	"encoding/base64"
	"fmt"
	"strings"
)

// Inspect returns the header and the claims of a token as they are written, for people. It verifies
// nothing. Numbers are json.Number.
func Inspect(raw string) (header, claims map[string]any, err error) {
	if len(raw) > maxLen {
		return nil, nil, ErrTooLong
	}
	if !compact(raw) {
		return nil, nil, fmt.Errorf("%w: not three parts of A-Z a-z 0-9 - _ with dots between them", ErrMalformed)
	}
	parts := strings.Split(raw, ".")
	for i, to := range []*map[string]any{&header, &claims} {
		name := [...]string{"header", "claims"}[i]
		p, err := base64.RawURLEncoding.Strict().DecodeString(parts[i])
		if err != nil {
			return nil, nil, fmt.Errorf("%w: the %s is no base64url", ErrMalformed, name)
		}
		if *to, err = readObject(p); err != nil {
			return nil, nil, fmt.Errorf("%w: the %s is %w", ErrMalformed, name, err)
		}
	}
	return header, claims, nil
}
