package web

import (
	"errors"
	"strings"
	"unicode/utf8"
)

// MaxPath is the longest request path that is accepted, in bytes as the client sent it and as it goes upstream.
const MaxPath = 8 << 10

// ErrBadPath says that weir does not serve a request's path.
var ErrBadPath = errors.New("path not acceptable")

// asIs marks, in a path of ParsePath, where its spelling matters. Before two hexadecimal digits it stands for the percent
// sign of an octet that is not equivalent to the plain character ("a%2Bb" and "a+b"). Before anything else it says that
// this came unencoded, where a clean path would be escaped ("(" and "%28") or refused ("//", "/../"). Clean paths never
// contain it.
const asIs = '\x01'

// EmptySegment stands for an empty segment in a path of ParsePath.
const EmptySegment = string(asIs)

// ParsePath normalises a request path for a proxy, which must not change what the path names.
//
// Equivalent paths become the same string (RFC 3986 section 6.2.2: hexadecimal digits in either case, unreserved characters
// encoded or not), and different paths never do. The string is that of CleanPath if [EscapePath] turns it back into the
// path that the client sent; else it contains marks for EscapePath and [PlainPath]. Split at its slashes it has no empty and
// no dot segments. ParsePath refuses what no server can serve: a path that does not begin with "/", a broken encoding,
// control characters, and a path that some server could take for one above its root ("/../a", "/..%2Fa",
// "/a%2Fb/../../c").
//
// Sent is raw if EscapePath returns another spelling of it, else "". It is "" too for a path with a space, which is possible
// in HTTP/2 and would end the path in a request line of HTTP/1.1.
func ParsePath(raw string) (path, sent string, err error) {
	if len(raw) == 0 || raw[0] != '/' || len(raw) > MaxPath {
		return "", "", ErrBadPath
	}
	start := 1
	for i := 1; i < len(raw); i++ {
		for i+8 < len(raw) && plainEight(raw[i:i+8]) { // paths with tokens are long
			i += 8
		}
		kind := pathBytes[raw[i]]
		if kind <= reserved {
			continue
		}
		if kind != separator || i == start || dotted(raw[start:i]) {
			return parseOdd(raw)
		}
		start = i + 1
	}
	if dotted(raw[start:]) {
		return parseOdd(raw)
	}
	return raw, "", nil
}

// plainEight reports whether eight bytes all stand for themselves in a segment.
func plainEight(s string) bool {
	t := &pathBytes
	return t[s[7]]|t[s[6]]|t[s[5]]|t[s[4]]|t[s[3]]|t[s[2]]|t[s[1]]|t[s[0]] <= reserved
}

// dotted reports whether a segment is "." or "..", also with parameters ("..;v=1"), as servers in Java read it.
func dotted(segment string) bool {
	if segment == "" || segment[0] != '.' {
		return false
	}
	rest := strings.TrimPrefix(segment[1:], ".")
	return rest == "" || rest[0] == ';' || strings.HasPrefix(rest, asIsSemicolon)
}

const asIsSemicolon = string(asIs) + "3B"

// parseOdd is ParsePath for paths with encoded characters, and with empty or dot segments.
func parseOdd(raw string) (path, sent string, err error) {
	b := append(make([]byte, 0, len(raw)+8), '/')
	start, text := 1, true
	for i := 1; i < len(raw); i++ {
		c, coded := raw[i], raw[i] == '%'
		if coded {
			if i+2 >= len(raw) || !isHex(raw[i+1]) || !isHex(raw[i+2]) {
				return "", "", ErrBadPath
			}
			c = unhex(raw[i+1])<<4 | unhex(raw[i+2])
			i += 2
		}
		switch kind := pathBytes[c]; {
		case kind == control:
			return "", "", ErrBadPath
		case kind == separator && !coded:
			b = append(closeSegment(b, start), '/')
			start = len(b)
		case (kind == separator || kind == reserved) && coded, c == '\\':
			b = appendMarked(b, c)
		case kind == encoded && !coded:
			b = append(b, asIs, c)
		default:
			b = append(b, c)
			text = text && c < utf8.RuneSelf
		}
	}
	if start < len(b) {
		b = closeSegment(b, start)
	}
	path = string(b)
	if !text {
		path = markBytes(path)
	}
	sent = EscapePath(path)
	if len(sent) > MaxPath {
		return "", "", ErrBadPath
	}
	if !staysBelow(path) {
		return "", "", ErrBadPath
	}
	if sent == raw || strings.IndexByte(raw, ' ') >= 0 {
		return path, "", nil
	}
	return path, raw, nil
}

// closeSegment marks the segment b[start:] if it is an empty or a dot segment.
func closeSegment(b []byte, start int) []byte {
	switch segment := string(b[start:]); {
	case segment == "":
		return append(b, asIs)
	case dotted(segment):
		return append(append(b[:start], asIs), segment...)
	}
	return b
}

// markBytes marks the bytes of a path that are not UTF-8.
func markBytes(p string) string {
	if utf8.ValidString(p) {
		return p
	}
	var b []byte
	for i := 0; i < len(p); {
		r, n := utf8.DecodeRuneInString(p[i:])
		if r == utf8.RuneError && n == 1 {
			b = appendMarked(b, p[i])
		} else {
			b = append(b, p[i:i+n]...)
		}
		i += n
	}
	return string(b)
}

func appendMarked(b []byte, c byte) []byte {
	return append(b, asIs, hexDigits[c>>4], hexDigits[c&15])
}

// EscapePath returns a path as it is sent.
func EscapePath(p string) string {
	i := 0
	for i < len(p) && pathBytes[p[i]] <= separator {
		i++
	}
	if i == len(p) {
		return p
	}
	b := append(make([]byte, 0, len(p)+16), p[:i]...)
	for ; i < len(p); i++ {
		switch c := p[i]; {
		case pathBytes[c] <= separator:
			b = append(b, c)
		case c == asIs && i+2 < len(p) && isHex(p[i+1]) && isHex(p[i+2]):
			b = append(b, '%')
		case c == asIs && i+1 < len(p):
			i++
			b = append(b, p[i])
		default:
			b = append(b, '%', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return string(b)
}

// CleanPath decodes a request path for handlers that serve what it names, or decide who may have that. It decodes
// percent-encoding once and refuses what two servers could read differently: a path that does not begin with "/", empty and dot
// segments ("//", "/./", "/.."), encoded separators (%2F, %5C), NUL and other
// control characters, backslashes, invalid UTF-8 and broken encodings. One
// trailing slash is kept.
func CleanPath(raw string) (string, error) {
	p, _, err := ParsePath(raw)
	if err != nil {
		return "", err
	}
	return PlainPath(p)
}

// PlainPath returns a path of [ParsePath] as CleanPath does.
func PlainPath(p string) (string, error) {
	if IsPlain(p) {
		return p, nil
	}
	b := make([]byte, 0, len(p))
	for i := 0; i < len(p); i++ {
		c := p[i]
		if c == asIs {
			var coded bool
			c, coded, i = unmark(p, i)
			if c == '/' || c == '\\' || c >= 0x80 || c == '.' && !coded {
				return "", ErrBadPath
			}
		}
		b = append(b, c)
	}
	return string(b), nil
}

// IsPlain reports whether a path of [ParsePath] is also that of CleanPath, and [EscapePath] turns it back into an
// equivalent one.
func IsPlain(p string) bool { return strings.IndexByte(p, asIs) < 0 }

// unmark returns the character behind the mark at p[i], whether it is encoded, and where it ends.
func unmark(p string, i int) (c byte, coded bool, end int) {
	switch {
	case i+2 < len(p) && isHex(p[i+1]) && isHex(p[i+2]):
		return unhex(p[i+1])<<4 | unhex(p[i+2]), true, i + 2
	case i+1 < len(p):
		return p[i+1], false, i + 1
	}
	return '/', false, i // ParsePath never ends with a mark
}

// WidePath returns a path of [ParsePath] as the most lenient server reads it: all is decoded, "\" is "/", empty and dot
// segments are resolved. A purge of an object reaches it under each of its spellings by that.
func WidePath(p string) string {
	if IsPlain(p) {
		return p
	}
	segments := strings.Split(strings.ReplaceAll(decode(p)[1:], `\`, "/"), "/")
	last, kept := segments[len(segments)-1], segments[:0]
	for _, s := range segments {
		switch leads(s) {
		case up:
			kept = kept[:max(0, len(kept)-1)]
		case down:
			kept = append(kept, s)
		}
	}
	if len(kept) == 0 {
		return "/"
	}
	if last == "" || dotted(last) {
		kept = append(kept, "")
	}
	return "/" + strings.Join(kept, "/")
}

// staysBelow reports whether a path stays below its root on every server that resolves its dot segments. To some servers
// "a%2Fb" and "a\b" are one segment and to others two, and "a//b" has two or three: the smallest depth counts.
func staysBelow(p string) bool {
	if IsPlain(p) {
		return true
	}
	depth := 0
	for segment := range strings.SplitSeq(decode(p)[1:], "/") {
		named := false
		for s := range strings.SplitSeq(segment, `\`) {
			switch way := leads(s); {
			case way == up:
				depth--
				if depth < 0 {
					return false
				}
				named = false
			case way == down && !named:
				depth++
				named = true
			}
		}
	}
	return true
}

// How a decoded segment changes the depth.
const (
	up = iota - 1
	nowhere
	down
)

func leads(segment string) int {
	switch {
	case segment == "":
		return nowhere
	case !dotted(segment):
		return down
	case strings.HasPrefix(segment, ".."):
		return up
	}
	return nowhere
}

// decode returns a path without percent-encoding, with "\" for encoded slashes.
func decode(p string) string {
	b := make([]byte, 0, len(p))
	for i := 0; i < len(p); i++ {
		c := p[i]
		if c == asIs {
			var coded bool
			c, coded, i = unmark(p, i)
			switch {
			case c >= 0x80: // not UTF-8: it stays encoded
				b = append(b, '%', hexDigits[c>>4], hexDigits[c&15])
				continue
			case c == '/' && coded:
				c = '\\'
			}
		}
		b = append(b, c)
	}
	return string(b)
}

const hexDigits = "0123456789ABCDEF"

func isHex(c byte) bool {
	return '0' <= c && c <= '9' || 'A' <= c && c <= 'F' || 'a' <= c && c <= 'f'
}

func unhex(c byte) byte {
	if c <= '9' {
		return c - '0'
	}
	return c&^0x20 - 'A' + 10
}

// Kinds of bytes in a path. EscapePath leaves those up to separator as they are. The characters from reserved to encoded
// are not equivalent to their percent-encoding.
const (
	unreserved uint8 = iota
	reserved
	separator
	encoded // reserved too, but escaped as net/url does: cache keys of other edges and of disks depend on it
	foreign // not allowed in a URI
	control
)

var pathBytes = func() (t [256]uint8) {
	for c := range t {
		switch {
		case c < ' ' || c == 0x7f:
			t[c] = control
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', strings.IndexByte("-._~", byte(c)) >= 0:
			t[c] = unreserved
		case strings.IndexByte("$&+,:;=@", byte(c)) >= 0:
			t[c] = reserved
		case strings.IndexByte("!'()*[]", byte(c)) >= 0:
			t[c] = encoded
		default:
			t[c] = foreign
		}
	}
	t['/'] = separator
	return t
}()
