// Package lowlatency tells the requests of players in low latency from those of others, by their URLs alone.
//
// It allocates nothing, and is meant for every request. A client can pose as either kind, so nothing may be granted by it.
package lowlatency

import "strings"

// IsPart reports whether a path is that of a part, as in "n0p8-17.p3.m4s".
func IsPart(path string) bool {
	_, rest, _ := strings.Cut(fileOf(path), ".p")
	return rest != "" && '0' <= rest[0] && rest[0] <= '9'
}

// IsRequest reports whether a request is for a part, or is a blocking playlist reload (HLSbis 6.2.5.2). The steady form
// and MPEG-TS have blocking reloads too, but their players are several segments behind.
func IsRequest(path, query string) bool {
	if strings.Contains(query, "_HLS_msn=") {
		file := fileOf(path)
		return file != "steady.m3u8" && file != "ts.m3u8"
	}
	return IsPart(path)
}

func fileOf(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }
