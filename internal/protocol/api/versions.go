package api

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"
)

// RepeatField is the header field by which a client marks a change and its repeats, so that it applies once.
const RepeatField = "Idempotency-Key"

// RepeatsWithin is how long a node remembers its response to a change that has a [RepeatField].
const RepeatsWithin = 10 * time.Minute

// VersionFrom returns the version of something that has no record of its own, from all that a change can set. The
// values must be no pointers, and no secrets.
func VersionFrom(values ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%#v", values))
	return hex.EncodeToString(sum[:8])
}

// CheckVersion returns [Changed] if a request names another version than the present one. Without any it passes.
func CheckVersion(what, named, present string) error {
	if named != "" && named != present {
		return Changed(what)
	}
	return nil
}
