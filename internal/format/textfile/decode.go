// Package textfile turns the bytes of a file into UTF-8.
//
// It promises that a file means the same whether Notepad, PowerShell or a Unix tool saved it, that a line in UTF-8 stays
// as it is beside lines in another encoding, and that it reports each guess.
package textfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/japanese"
	wide "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"golang.org/x/text/unicode/norm"

	"weir/internal/format/bom"
)

// Western is the encoding for names that identify something, and so must not depend on a guess.
const Western = "windows-1252"

// EncodingName returns the standard name of an encoding that an operator has given: windows-1251 for CP1251. The empty
// name, which leaves the encoding to a guess, stays empty.
func EncodingName(given string) (string, error) {
	if given == "" {
		return "", nil
	}
	e := lookup(given)
	if e == nil {
		return "", fmt.Errorf("%.40q is not a known encoding: allowed are names such as utf-8, windows-1251, iso-8859-2 and gbk", given)
	}
	return htmlindex.Name(e)
}

// lookup returns the encoding that has a label in the WHATWG Encoding Standard, or nil.
func lookup(label string) encoding.Encoding {
	e, err := htmlindex.Get(label)
	if err != nil || e == encoding.Replacement || e == charmap.XUserDefined {
		return nil
	}
	return e
}

// Decode returns a file in UTF-8, without byte order marks. The lines that are not UTF-8 are in the given encoding, or
// else in the one that an XML document declares, or else in the one that it guesses. given is as [EncodingName] takes it.
func Decode(file []byte, given string) ([]byte, Guess) {
	d := &decoder{given: lookup(given)}
	file = d.unmark(file)
	if utf8.Valid(file) {
		return file, Guess{}
	}
	text := d.append(make([]byte, 0, len(file)), file)
	return text, d.guess
}

// UTF8 is [Decode] for a file that may hold a key or a password, which a wrong guess would change. It returns the
// bytes of another encoding as they are, and also random bytes that only begin like UTF-16.
func UTF8(file []byte) []byte {
	text := new(decoder).unmark(file)
	if !utf8.Valid(file) && utf8.Valid(text) && bytes.ContainsFunc(text, isBinary) {
		return file
	}
	return text
}

// ErrZeros is the reason for refusing a text that has zero bytes.
var ErrZeros = errors.New("it has zero bytes, as UTF-16 without a byte order mark does: save it as UTF-8")

func isBinary(r rune) bool {
	return r == utf8.RuneError || !unicode.IsPrint(r) && !unicode.IsSpace(r) && !unicode.Is(unicode.Cf, r)
}

// A decoder converts the parts of one file, in order.
type decoder struct {
	given     encoding.Encoding // by the operator; nil: none
	declared  encoding.Encoding // by the XML document that is being read; nil: none
	detected  encoding.Encoding // nil: the detector has not been needed yet
	applied   encoding.Encoding // to the last line that was not UTF-8, if it is given or declared
	isUnicode bool              // by the file's first bytes, so an editor has left any declaration behind
	guess     Guess
	overruled encoding.Encoding // one that is declared for a line in UTF-8; nil: none

	feeds, returns int // the line ends before the first line that is not UTF-8
}

// start returns what removes the byte order mark of a file that begins with head, and converts the encodings whose
// lines could be taken for UTF-8.
func (d *decoder) start(head []byte) transform.Transformer {
	begins := func(s string) bool { return bytes.HasPrefix(head, []byte(s)) }
	var whole encoding.Encoding
	switch {
	case bom.Has(head), begins("\xff\xfe"), begins("\xfe\xff"):
		d.isUnicode = true
		return wide.BOMOverride(transform.Nop)
	case d.given == utf16LE, d.given == utf16BE, d.given == japanese.ISO2022JP:
		whole = d.given
	case d.given == nil && lookup(declaredIn(head)) == japanese.ISO2022JP:
		whole = japanese.ISO2022JP
	case begins("<\x00?\x00"): // a declaration in UTF-16 (XML 1.0, appendix F.1)
		whole = utf16LE
	case begins("\x00<\x00?"):
		whole = utf16BE
	default:
		return transform.Nop
	}
	d.isUnicode = true
	return whole.NewDecoder()
}

var (
	utf16LE = wide.UTF16(wide.LittleEndian, wide.IgnoreBOM)
	utf16BE = wide.UTF16(wide.BigEndian, wide.IgnoreBOM)
)

// unmark applies start to a whole file.
func (d *decoder) unmark(file []byte) []byte {
	file, _, _ = transform.Bytes(d.start(file), file)                  // it replaces what is invalid
	return bytes.ReplaceAll(file, []byte("\n"+bom.Mark), []byte("\n")) // each of several joined files may have a mark
}

const declarationStart = "<?xml"

var declaration = regexp.MustCompile(`^<\?xml[^>]*\sencoding\s*=\s*["']([^"']+)`)

// declaredIn returns the encoding that an XML document declares, or "". It leaves out UTF-8, which many programs
// declare whatever they write, and UTF-16, in which the declaration would not be ASCII.
func declaredIn(document []byte) string {
	m := declaration.FindSubmatch(document[:min(len(document), headSize)])
	if m == nil || strings.HasPrefix(strings.ToLower(string(m[1])), "utf") {
		return ""
	}
	return string(m[1])
}

// append appends a part in UTF-8. Each of several joined XML documents has its own declaration.
func (d *decoder) append(out, part []byte) []byte {
	for len(part) > 0 {
		n := len(part)
		if i := bytes.Index(part[1:], []byte(declarationStart)); i >= 0 {
			n = 1 + i
		}
		if bytes.HasPrefix(part, []byte(declarationStart)) && !d.isUnicode {
			d.declared, d.applied = lookup(declaredIn(part[:n])), nil
		}
		out, part = d.appendDocument(out, part[:n]), part[n:]
	}
	return out
}

func (d *decoder) appendDocument(out, text []byte) []byte {
	// Short texts in Chinese, Japanese and Korean are often valid UTF-8 by chance, so their declaration holds for all lines.
	if _, isSingleByte := d.declared.(*charmap.Charmap); d.given == nil && d.declared != nil && !isSingleByte {
		d.countLines(text)
		return appendAs(out, d.declared, text)
	}
	n := validLines(text)
	d.countLines(text[:n])
	e := d.applied
	if n < len(text) {
		e = d.encodingOf(text[n:])
		d.countLines(text[n:])
	}
	if e == nil {
		return d.appendUTF8(out, text)
	}
	for line := range lines(text) {
		if utf8.Valid(line) && !d.isUTF8ByChance(line) {
			out = d.appendUTF8(out, line)
		} else {
			out = appendAs(out, e, line)
		}
	}
	return out
}

// appendUTF8 appends lines that stay as they are.
func (d *decoder) appendUTF8(out, text []byte) []byte {
	if d.given == nil && d.declared != nil && d.overruled == nil && !isASCII(text) {
		d.overruled = d.declared
	}
	return append(out, text...)
}

// maxChanceWord is the most letters of a word that is UTF-8 by chance. Longer ones hardly ever are.
const maxChanceWord = 3

// isUTF8ByChance reports whether a line that is valid UTF-8 is rather in the stated encoding, as 什么 in GBK and Ні in
// Windows-1251 are. Each of its words beyond ASCII is then a short one of that encoding's own letters. A guess never
// overrules UTF-8, and neither does [Western], in which names must not depend on other lines.
func (d *decoder) isUTF8ByChance(line []byte) bool {
	if d.applied == nil || d.applied == charmap.Windows1252 || d.isUnicode || isASCII(line) {
		return false
	}
	table, isSingleByte := d.applied.(*charmap.Charmap)
	isMeant := func(r rune) bool {
		if isSingleByte {
			_, has := table.EncodeRune(r)
			if has {
				return true
			}
		}
		return r < utf8.RuneSelf || utf8.RuneLen(r) > 2 // chance gives characters of two bytes
	}
	for word := range bytes.FieldsFuncSeq(line, func(r rune) bool { return r < utf8.RuneSelf && !unicode.IsLetter(r) }) {
		if isASCII(word) {
			continue
		}
		if bytes.ContainsFunc(word, isMeant) {
			return false
		}
		letters := bytes.TrimSuffix(appendAs(nil, d.applied, word), []byte("…"))
		if utf8.RuneCount(letters) > maxChanceWord || bytes.ContainsFunc(letters, func(r rune) bool { return !unicode.IsLetter(r) }) {
			return false
		}
	}
	return true
}

// isASCII reports whether valid UTF-8 is ASCII.
func isASCII(text []byte) bool { return utf8.RuneCount(text) == len(text) }

// encodingOf returns the encoding for a text whose first line is not UTF-8.
func (d *decoder) encodingOf(text []byte) encoding.Encoding {
	d.applied = cmp.Or(d.given, d.declared)
	if e := cmp.Or(d.applied, d.detected); e != nil {
		return e
	}
	if d.guess.Line == 0 {
		d.guess.Line = 1 + max(d.feeds, d.returns)
	}
	if isDamagedUTF8(text) { // that says nothing of the next part
		d.guess.Encoding = damaged
		return wide.UTF8
	}
	d.guess.Encoding = detect(text)
	d.detected = lookup(d.guess.Encoding)
	return d.detected
}

func (d *decoder) countLines(text []byte) {
	if d.guess.Line == 0 {
		d.feeds += bytes.Count(text, []byte("\n"))
		d.returns += bytes.Count(text, []byte("\r"))
	}
}

// appendAs also composes the accents that Windows-1258 has apart.
func appendAs(out []byte, e encoding.Encoding, text []byte) []byte {
	text, _ = e.NewDecoder().Bytes(text) // it replaces what is invalid
	return append(out, norm.NFC.Bytes(text)...)
}

// beginsLine reports whether a text has a line break, an XML tag or the end of a JSON key at its start. Programs write
// whole documents without a line break, so each of these begins a line. In no encoding is one within a character.
func beginsLine(text []byte) bool {
	c := text[0]
	return c == '\n' || c == '\r' || c == '<' || c == '"' && len(text) > 1 && text[1] == ':'
}

// lines cuts a text by beginsLine. A line break is a line of its own.
func lines(text []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		from := 0
		for i := 1; i <= len(text); i++ {
			if i == len(text) || beginsLine(text[i:]) || text[i-1] == '\n' || text[i-1] == '\r' {
				if !yield(text[from:i]) {
					return
				}
				from = i
			}
		}
	}
}

// validLines returns how many bytes a text has before its first line that is not UTF-8.
func validLines(text []byte) (n int) {
	if utf8.Valid(text) {
		return len(text)
	}
	for line := range lines(text) {
		if !utf8.Valid(line) {
			break
		}
		n += len(line)
	}
	return n
}
