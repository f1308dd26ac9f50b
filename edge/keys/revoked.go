package keys

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"weir/token"
)

// Revoked reports whether a revocation in an edge's files reaches a token. It only reads, and may be called while
// the edge writes them.
func Revoked(o RevocationsOptions, c *token.Claims, now time.Time) (bool, error) {
	files := o.sources()
	if len(files) == 0 {
		return false, errors.New("the config has no tokens.revoked_file, and its directories have no revocations")
	}
	r := Revocations{o: o, log: slog.New(slog.DiscardHandler)}
	for _, file := range files {
		if _, err := r.load(file); err != nil {
			return false, fmt.Errorf("tokens.revoked_file: %s: %w", file, err)
		}
	}
	return r.Set.Reaches(c, now), nil
}
