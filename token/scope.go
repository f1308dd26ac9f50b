package token

import (
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"
)

// Readings returns the possible meanings of paths that people type or copy: names as they are ("/my
// film/"), or as a URL library encodes them ("/my%20film/"). If all can be such encodings each also
// stands for its decoded form, once. A claim has one reading, the name as it is: where users choose
// names "/ann%20lee/" must not allow "/ann lee/".
func Readings(paths []string) []string {
	if !slices.ContainsFunc(paths, func(p string) bool { return strings.IndexByte(p, '%') >= 0 }) {
		return paths
	}
	all := slices.Clone(paths)
	for _, p := range paths {
		decoded, ok := decodePath(p)
		if !ok {
			return paths
		}
		if !slices.Contains(all, decoded) {
			all = append(all, decoded)
		}
	}
	return all
}

// decodePath decodes a path if a URL library can have encoded it, and if the result is unambiguous.
// Libraries do not encode letters (RFC 3986 section 2.3), and do not leave blanks: such a path is a
// name with a percent sign in it.
func decodePath(p string) (decoded string, ok bool) {
	decoded, err := url.PathUnescape(p)
	if err != nil || !plain(decoded) || strings.Count(decoded, "/") != strings.Count(p, "/") {
		return "", false
	}
	for i, at := 0, 0; i < len(p); i, at = i+1, at+1 {
		switch c := p[i]; {
		case c == '%' && isTokenByte(decoded[at]):
			return "", false
		case c == '%':
			i += 2
		case c <= ' ' || c >= 0x7f || strings.IndexByte("\"<>`{}?#", c) >= 0:
			return "", false
		}
	}
	return decoded, true
}

// Covers reports whether any of scopes covers path, as in [Claims.Allows].
func Covers(scopes []string, path string) bool {
	if !plain(path) {
		return false
	}
	for _, scope := range scopes {
		if covers(scope, path) {
			return true
		}
	}
	return false
}

func covers(scope, path string) bool {
	scope = strings.TrimSuffix(scope, "/")
	return strings.HasPrefix(path, scope) && (len(path) == len(scope) || path[len(scope)] == '/')
}

// plain reports whether p is unambiguous: it begins with a slash and has neither empty segments
// (but for a trailing slash) nor dot segments, control characters, backslashes or invalid UTF-8.
func plain(p string) bool {
	if p == "" || p[0] != '/' {
		return false
	}
	start, ascii := 1, true
	for i := 1; i < len(p); i++ {
		switch c := p[i]; {
		case c > '/' && c < 0x7f && c != '\\': // nearly all
		case c == '/':
			if i == start || isDots(p[start:i]) {
				return false
			}
			start = i + 1
		case c < ' ', c == 0x7f, c == '\\':
			return false
		case c >= utf8.RuneSelf:
			ascii = false
		}
	}
	return !isDots(p[start:]) && (ascii || utf8.ValidString(p))
}

func isDots(segment string) bool { return segment == "." || segment == ".." }
