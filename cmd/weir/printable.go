package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// isControl reports whether a terminal would obey a character, or let it reorder or break a line.
func isControl(r rune) bool {
	return unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// printable quotes another's text if it has control characters, so that it also stays within its line and its column.
func printable(s string) string {
	if !utf8.ValidString(s) || strings.ContainsFunc(s, isControl) {
		return strconv.Quote(s)
	}
	return s
}

// An escaper is the output of every command. It passes no control characters but line feeds and tabs, since viewers,
// partners and encoders choose much of what commands print. JSON keeps its meaning: it has those only within strings,
// where the escapes stand for the same.
type escaper struct{ to io.Writer }

// Write implements [io.Writer].
func (e escaper) Write(p []byte) (int, error) {
	out := make([]byte, 0, len(p))
	for rest := p; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		switch {
		case r == utf8.RuneError && size == 1:
			out = fmt.Appendf(out, `\x%02x`, rest[0])
		case r != '\n' && r != '\t' && isControl(r):
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = append(out, rest[:size]...)
		}
		rest = rest[size:]
	}
	if _, err := e.to.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}

// exact returns w without its escaper: for CSV and YAML, for logs, and for what a command does with the terminal itself.
func exact(w io.Writer) io.Writer {
	if e, ok := w.(escaper); ok {
		return e.to
	}
	return w
}

// redraw writes a text between two sequences that control the terminal, all at once.
func redraw(w io.Writer, before, text, after string) error {
	var b strings.Builder
	b.WriteString(before)
	_, _ = io.WriteString(escaper{&b}, text) // a Builder does not fail
	b.WriteString(after)
	_, err := io.WriteString(exact(w), b.String())
	return err
}
