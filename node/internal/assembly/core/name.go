package core

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// maxName is how long an edge's name may be.
const maxName = 64

// DefaultName returns a name for an edge on a host. The owners of keys are computed from the names of
// edges, so it must not change from version to version. A host name that is too long is cut off, with
// a hash of all of it behind: replicas often differ only at the end.
func DefaultName(host, port string) string {
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '-' {
			return r
		}
		return '-'
	}, host)
	if room := maxName - len("-") - len(port); len(name) > room {
		sum := sha256.Sum256([]byte(host))
		end := "-" + hex.EncodeToString(sum[:4])
		name = name[:room-len(end)] + end
	}
	return name + "-" + port
}
