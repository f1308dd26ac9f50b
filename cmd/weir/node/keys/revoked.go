package keys

import (
	"fmt"
	"time"

	"weir/token"
)

// Revoked reports whether a revocation in an edge's tokens.revoked_file reaches a token. It only reads, and may
// be called while the edge writes the file.
func Revoked(file string, c *token.Claims, now time.Time) (bool, error) {
	all, err := readRevocations(file)
	if err != nil {
		return false, fmt.Errorf("tokens.revoked_file: %w", err)
	}
	var set token.Revocations
	for _, x := range all {
		if _, err := set.Add(x, now); err != nil {
			return false, fmt.Errorf("tokens.revoked_file: %s: %w", file, err)
		}
	}
	return set.Reaches(c, now), nil
}
