package guide

import (
	"bufio"
	"bytes"
	"html"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// maxPiece is the most bytes of a tag. A longer text is read in pieces.
const maxPiece = 1 << 20

// A scanner cuts XML into tags and texts. Unlike encoding/xml it continues after a mistake: a < that begins no proper
// tag is text, and no tag reaches beyond the next <.
type scanner struct {
	in     *bufio.Scanner
	line   int    // on which the token begins
	lines  int    // within the token
	within string // what ends the comment or CDATA section that is open
	nested bool   // the parser is within a channel or programme, whose end also ends those

	// The token is a tag, if it has a name, and the text that follows.
	name       []byte
	ends       bool // </name>
	empty      bool // <name/>
	attributes [][2][]byte
	verbatim   []byte // of a CDATA section, before text
	text       []byte

	value []byte // a buffer for attribute
}

func newScanner(r io.Reader) *scanner {
	s := &scanner{in: bufio.NewScanner(r), line: 1}
	s.in.Buffer(make([]byte, 64<<10), 2*maxPiece)
	s.in.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		if len(data) == 0 {
			return 0, nil, nil
		}
		n := 1 + bytes.IndexByte(data[1:], '<')
		switch {
		case n > 0:
		case atEOF, len(data) >= maxPiece:
			n = len(data)
		default:
			return 0, nil, nil
		}
		return n, data[:n], nil
	})
	return s
}

// next reads a token, which is valid until the next call.
func (s *scanner) next() bool {
	s.line, s.lines = s.line+s.lines, 0
	if !s.in.Scan() {
		return false
	}
	piece := s.in.Bytes()
	s.lines, s.name, s.verbatim, s.text = bytes.Count(piece, []byte{'\n'}), nil, nil, piece
	begins := func(prefix string) bool { return len(piece) >= len(prefix) && string(piece[:len(prefix)]) == prefix }
	switch {
	case s.within != "" && !(s.nested && (begins("</programme>") || begins("</channel>"))):
	case begins("<!--"):
		s.within, piece = "-->", piece[len("<!--"):]
	case begins("<![CDATA["):
		s.within, piece = "]]>", piece[len("<![CDATA["):]
	default:
		s.within = ""
		s.tag(piece)
		return true
	}
	inside, after, ended := bytes.Cut(piece, []byte(s.within))
	s.text = after
	if s.within == "]]>" {
		s.verbatim = inside
	}
	if ended {
		s.within = ""
	}
	return true
}

// tag reads the tag that a piece begins with, if it is a proper one.
func (s *scanner) tag(piece []byte) {
	rest, ok := bytes.CutPrefix(piece, []byte("<"))
	rest, s.ends = bytes.CutPrefix(rest, []byte("/"))
	name, rest := cutName(rest)
	for s.attributes = s.attributes[:0]; ok && len(name) > 0; {
		rest, s.empty = bytes.CutPrefix(skipSpace(rest), []byte("/"))
		if len(rest) > 0 && rest[0] == '>' {
			s.name, s.text = name, rest[1:]
			return
		}
		var key, value []byte
		key, rest = cutName(rest)
		rest, ok = bytes.CutPrefix(skipSpace(rest), []byte("="))
		rest = skipSpace(rest)
		if !ok || len(key) == 0 || len(rest) == 0 {
			return
		}
		if value, rest, ok = cutValue(rest); ok {
			s.attributes = append(s.attributes, [2][]byte{key, value})
		}
	}
}

// cutValue cuts an attribute's value from a tag. It may lack its quotes, or have quotes within it.
func cutValue(b []byte) (value, rest []byte, ok bool) {
	if b[0] != '"' && b[0] != '\'' {
		n := bytes.IndexFunc(b, func(r rune) bool { return r <= ' ' || r == '>' })
		return b[:max(n, 0)], b[max(n, 0):], n > 0
	}
	for i := 1; i < len(b); i++ {
		if b[i] == b[0] {
			name, after := cutName(skipSpace(b[i+1:]))
			after = skipSpace(after)
			if len(after) > 0 && (after[0] == '=' || len(name) == 0 && (after[0] == '>' || after[0] == '/')) {
				return b[1:i], b[i+1:], true
			}
		}
	}
	return nil, nil, false
}

func skipSpace(b []byte) []byte {
	for len(b) > 0 && b[0] <= ' ' {
		b = b[1:]
	}
	return b
}

func cutName(b []byte) (name, rest []byte) {
	n := 0
	for ; n < len(b); n++ {
		if c := b[n]; (c|0x20 < 'a' || c|0x20 > 'z') && (n == 0 || (c < '0' || c > '9') && c != '-' && c != '_' && c != ':' && c != '.') {
			break
		}
	}
	return b[:n], b[n:]
}

// attribute returns the value of one of the tag's attributes, or "".
func (s *scanner) attribute(name string) string {
	for _, a := range s.attributes {
		if string(a[0]) == name {
			s.value = appendUnescaped(s.value[:0], a[1])
			return plain(s.value)
		}
	}
	return ""
}

// appendUnescaped appends a text with characters in the place of its references, which may be those of HTML. An & that
// begins none stays.
func appendUnescaped(to, text []byte) []byte {
	for {
		before, after, found := bytes.Cut(text, []byte("&"))
		to = append(to, before...)
		if !found {
			return to
		}
		name, rest := cutReference(after)
		if high := numberOf(name); utf16.IsSurrogate(high) && len(rest) > 0 && rest[0] == '&' { // Java writes an emoji as two
			low, rest := cutReference(rest[1:])
			if r := utf16.DecodeRune(high, numberOf(low)); r != utf8.RuneError {
				to, text = utf8.AppendRune(to, r), rest
				continue
			}
		}
		if known := html.UnescapeString("&" + name + ";"); name != "" && utf8.RuneCountInString(known) <= 2 && !strings.HasSuffix(known[1:], ";") {
			to, text = append(to, known...), rest
		} else {
			to, text = append(to, '&'), after
		}
	}
}

// cutReference returns what stands between an & and its semicolon, or "".
func cutReference(b []byte) (name string, rest []byte) {
	if n := bytes.IndexByte(b[:min(len(b), 32)], ';'); n > 0 {
		return string(b[:n]), b[n+1:]
	}
	return "", b
}

// numberOf returns the character that a reference such as #233 or #xE9 names, or 0.
func numberOf(name string) rune {
	digits, ok := strings.CutPrefix(name, "#")
	base := 10
	if !ok {
		return 0
	} else if hex := strings.TrimLeft(digits, "xX"); hex != digits {
		digits, base = hex, 16
	}
	n, _ := strconv.ParseInt(digits, base, 32) // 0 if it is no number
	return rune(n)
}

// plain returns a text with single spaces between its words, and without what XML forbids. It overwrites text.
func plain(text []byte) string {
	out := text[:0]
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == 0xef && i+2 < len(text) && text[i+1] == 0xbf && text[i+2]|1 == 0xbf { // U+FFFE and U+FFFF
			c, i = ' ', i+2
		}
		if c > ' ' {
			out = append(out, c)
		} else if len(out) > 0 && out[len(out)-1] != ' ' {
			out = append(out, ' ')
		}
	}
	s := string(bytes.TrimSuffix(out, []byte(" ")))
	if !utf8.ValidString(s) { // a long text was cut
		return strings.TrimSpace(strings.ToValidUTF8(s, ""))
	}
	return s
}
