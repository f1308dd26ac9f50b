package reach

import (
	"crypto/hmac"
	"slices"
	"strconv"
	"strings"
	"time"
)

// SignedSegment begins the query of a segment's URL at an autoscaled edge. The expiry in Unix seconds, a dot and the code
// follow.
const SignedSegment = "weir_sig="

// SignSegment returns the query that opens one path at one edge until a time.
func SignSegment(secret, edge, path string, expires time.Time) string {
	until := strconv.FormatInt(expires.Unix(), 10)
	return SignedSegment + until + "." + segmentCode(secret, edge, path, until)
}

// OpensSegment reports whether a query opens a path at an edge now. Players may have added parameters behind it. Anybody
// could sign with the empty secret, so that opens nothing.
func (s Secrets) OpensSegment(query, edge, path string, now time.Time) bool {
	value, _, _ := strings.Cut(strings.TrimPrefix(query, SignedSegment), "&")
	until, code, _ := strings.Cut(value, ".")
	expires, err := strconv.ParseInt(until, 10, 64)
	if err != nil || now.Unix() >= expires {
		return false
	}
	return slices.ContainsFunc(s, func(secret string) bool {
		return secret != "" && hmac.Equal([]byte(code), []byte(segmentCode(secret, edge, path, until)))
	})
}

func segmentCode(secret, edge, path, until string) string {
	return sign(secret, "weir segment 1", edge, path, until)
}
