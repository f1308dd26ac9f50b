// Package syntax reads and writes the lines of HLS playlists: tags, attribute lists, numbers and
// URIs (HLSbis sections 4.1 and 4.2). It does not know what a tag means.
package syntax

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"
)

// SplitTag splits "#EXT-X-NAME:value". Comments, which are all other lines that begin with "#",
// have an empty name.
func SplitTag(line string) (name, value string) {
	if !strings.HasPrefix(line, "#EXT") {
		return "", ""
	}
	name, value, _ = strings.Cut(line[1:], ":")
	return name, value
}

// CutLine returns the first line of p, with its line break, and the rest.
func CutLine(p []byte) (line, rest []byte) {
	end := bytes.IndexByte(p, '\n') + 1
	if end == 0 {
		end = len(p)
	}
	return p[:end], p[end:]
}

func IsControl(r rune) bool { return r < 0x20 || r >= 0x7f && r <= 0x9f }

const HexDigits = "0123456789ABCDEF"

// AppendURI appends uri with everything percent-escaped that RFC 3986 does not allow, so that the
// name of a file cannot end a line, close a quote or begin a comment.
func AppendURI(dst []byte, uri string) []byte {
	for i := 0; i < len(uri); i++ {
		if c := uri[i]; IsURIByte(c) && (c != '#' || i > 0) {
			dst = append(dst, c)
		} else {
			dst = append(dst, '%', HexDigits[c>>4], HexDigits[c&15])
		}
	}
	return dst
}

func IsURIByte(c byte) bool {
	switch c {
	case '"', '<', '>', '\\', '^', '`', '{', '|', '}':
		return false
	}
	return c > 0x20 && c < 0x7f
}

// CleanURI returns uri as AppendURI writes it.
func CleanURI(uri string) string {
	for i := 0; i < len(uri); i++ {
		if !IsURIByte(uri[i]) || i == 0 && uri[i] == '#' {
			return string(AppendURI(nil, uri))
		}
	}
	return uri
}

// Literal returns text with a fullwidth dollar sign where a variable reference would start. HLS has
// no escape for one, and a client fails on a variable that is not defined (HLSbis 4.3 and 6.3.1).
func Literal(s string) string { return strings.ReplaceAll(s, "{$", "{\uff04") }

// AppendText appends a title as [Literal] returns it: control characters become spaces, and bytes
// that are not UTF-8 question marks.
func AppendText(dst []byte, s string) []byte {
	s = Literal(s)
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		switch {
		case IsControl(r):
			dst = append(dst, ' ')
		case r == utf8.RuneError && size == 1:
			dst = append(dst, '?')
		default:
			dst = append(dst, s[i:i+size]...)
		}
		i += size
	}
	return dst
}

// AppendQuoted appends ,name="value". Quotes in the value become apostrophes: a quoted string
// cannot contain them.
func AppendQuoted(dst []byte, name, value string) []byte {
	if value == "" {
		return dst
	}
	dst = append(dst, ',')
	dst = append(dst, name...)
	dst = append(dst, '=', '"')
	from := len(dst)
	dst = AppendText(dst, value)
	for i := from; i < len(dst); i++ {
		if dst[i] == '"' {
			dst[i] = '\''
		}
	}
	return append(dst, '"')
}

// maxInteger is the largest number that is read. HLSbis allows up to 2^64-1; this leaves room for
// sums of two in an int64, and 146 billion years of one-second segments.
const maxInteger = 1<<62 - 1

var errInteger = errors.New("not a decimal integer within range")

// ParseInteger reads a number that consists of digits alone.
func ParseInteger(s string) (int64, error) {
	if s == "" || len(s) > 20 {
		return 0, errInteger
	}
	for i := 0; i < len(s); i++ {
		if s[i] < '0' || s[i] > '9' {
			return 0, errInteger
		}
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil || n > maxInteger {
		return 0, errInteger
	}
	return int64(n), nil
}

// IsDecimal reports whether s is a "decimal-floating-point": digits and at most one point.
func IsDecimal(s string) bool {
	whole, fraction, point := strings.Cut(s, ".")
	digits := func(s string) bool { return strings.Trim(s, "0123456789") == "" }
	return len(s) <= 32 && digits(whole) && digits(fraction) && (whole != "" || point && fraction != "")
}
