package request

import "strings"

// Loop writes and reads CDN-Loop (RFC 8586). Each edge that forwards a request adds its cluster and
// its name, and refuses a request that already has both. So a request may pass two edges of a
// cluster, but no edge twice.
type Loop struct{ Cluster, Node string }

// maxLoop is the longest CDN-Loop field that is forwarded, in bytes.
const maxLoop = 512

// Add returns field with this node appended.
func (l Loop) Add(field string) string {
	own := l.Cluster + "; node=" + l.Node
	if field == "" {
		return own
	}
	return field + ", " + own
}

// CameThroughEdge reports whether field names an edge of any cluster.
func CameThroughEdge(field string) bool { return strings.Contains(field, "; node=") }

// Contains reports whether field says that the request has passed this node. Text in quotes is a
// parameter's value and names no node. In a field with an unterminated quote, quotes are ignored:
// it could otherwise hide the nodes that were added after it.
func (l Loop) Contains(field string) bool {
	quotes := QuotesBalanced(field)
	for field != "" {
		var info string
		info, field = CutUnquoted(field, ',', quotes)
		id, params := CutUnquoted(info, ';', quotes)
		if !strings.EqualFold(strings.Trim(id, " \t"), l.Cluster) {
			continue
		}
		for params != "" {
			var param string
			param, params = CutUnquoted(params, ';', quotes)
			name, value, _ := strings.Cut(strings.Trim(param, " \t"), "=")
			if strings.EqualFold(strings.TrimRight(name, " \t"), "node") && strings.Trim(value, "\" \t") == l.Node {
				return true
			}
		}
	}
	return false
}

// sanitize returns the part of a request's CDN-Loop that is forwarded: "a CDN MUST NOT modify or
// remove" it (RFC 8586 section 2), but a malformed field, or one longer than any real path, is
// dropped.
func (l Loop) sanitize(field string) string {
	if len(field) > maxLoop || !QuotesBalanced(field) {
		return ""
	}
	return field
}

// CutUnquoted cuts s at the first sep outside of quoted strings (RFC 9110 section 5.6.4), or at the
// first sep if quotes is false.
func CutUnquoted(s string, sep byte, quotes bool) (before, after string) {
	for i := 0; i < len(s); i++ {
		switch {
		case s[i] == sep:
			return s[:i], s[i+1:]
		case s[i] == '"' && quotes:
			i = endOfQuoted(s, i)
		}
	}
	return s, ""
}

// endOfQuoted returns where the quoted string that begins at i ends, or len(s).
func endOfQuoted(s string, i int) int {
	for i++; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case '"':
			return i
		}
	}
	return len(s)
}

// QuotesBalanced reports whether every quoted string in s is terminated.
func QuotesBalanced(s string) bool {
	for i := 0; i < len(s); i++ {
		if s[i] == '"' {
			i = endOfQuoted(s, i)
			if i >= len(s) {
				return false
			}
		}
	}
	return true
}
