// Package textfile turns the bytes of a file into UTF-8.
//
// It promises that a file means the same whether Notepad, PowerShell or a Unix tool saved it, that UTF-8 stays as it
// is, and that it guesses an encoding only where its caller allows that.
package textfile

import (
	"bytes"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	wide "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"golang.org/x/text/unicode/norm"

	"weir/internal/format/bom"
)

// Options say how to read text that is neither UTF-8 nor UTF-16. With the zero value, the declaration of an XML
// document decides, or else ICU's detector.
type Options struct {
	Encoding encoding.Encoding // of such text; nil: it is unknown
	Language string            // a BCP 47 tag, which decides where the text fits several encodings; "": it is unknown
}

// Western reads such text as Windows-1252. It suits names that identify something, and so must not depend on a guess.
var Western = Options{Encoding: charmap.Windows1252}

// Decode returns a file in UTF-8, without byte order marks.
func Decode(file []byte, o Options) []byte {
	file, _, _ = transform.Bytes(fromUnicode(file), file)              // it replaces what is invalid
	file = bytes.ReplaceAll(file, []byte("\n"+bom.Mark), []byte("\n")) // each of several joined files may have a mark
	if o.Encoding == encoding.Nop || utf8.Valid(file) {
		return file
	}
	if o.Encoding != nil {
		return decodeAs(o.Encoding, file)
	}
	if declared, err := htmlindex.Get(declaredIn(file)); err == nil {
		return decodeAs(declared, file)
	}
	return decodeAs(detect(sampleOf(nil, file), o.Language), file)
}

// UTF8 is [Decode] for a file that may hold a key or a password, which a wrong guess would change. It returns the
// bytes of another encoding as they are, and also random bytes that only begin like UTF-16.
func UTF8(file []byte) []byte {
	text := Decode(file, Options{Encoding: encoding.Nop})
	if !utf8.Valid(file) && utf8.Valid(text) && bytes.ContainsFunc(text, isBinary) {
		return file
	}
	return text
}

func isBinary(r rune) bool {
	return r == utf8.RuneError || !unicode.IsPrint(r) && !unicode.IsSpace(r) && !unicode.Is(unicode.Cf, r)
}

var (
	// UTF-16 without a byte order mark shows by the zeros in its first characters (XML 1.0, appendix F.1).
	littleEndian = regexp.MustCompile(`^([\x01-\x7f]\x00){4}`)
	bigEndian    = regexp.MustCompile(`^(\x00[\x01-\x7f]){4}`)

	declaration = regexp.MustCompile(`^\s*<\?xml[^>]*\sencoding\s*=\s*["']([^"']+)`)
)

// fromUnicode returns a decoder that removes a byte order mark, converts UTF-16, and passes on all else.
func fromUnicode(head []byte) transform.Transformer {
	switch {
	case littleEndian.Match(head):
		return wide.UTF16(wide.LittleEndian, wide.IgnoreBOM).NewDecoder()
	case bigEndian.Match(head):
		return wide.UTF16(wide.BigEndian, wide.IgnoreBOM).NewDecoder()
	}
	return wide.BOMOverride(transform.Nop)
}

// declaredIn returns the encoding that an XML document declares, or "". It leaves out UTF-8, which many programs
// declare whatever they write, and UTF-16, in which the declaration would not be ASCII.
func declaredIn(head []byte) string {
	m := declaration.FindSubmatch(head)
	if m == nil || strings.HasPrefix(strings.ToLower(string(m[1])), "utf") {
		return ""
	}
	return string(m[1])
}

// decodeAs also composes the accents that Windows-1258 has apart.
func decodeAs(e encoding.Encoding, text []byte) []byte {
	text, _ = e.NewDecoder().Bytes(text) // it replaces what is invalid
	return norm.NFC.Bytes(text)
}
