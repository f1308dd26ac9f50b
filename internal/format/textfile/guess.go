package textfile

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// A Guess says how the lines of a file were read that are not UTF-8, and whose encoding nobody has stated. It is zero
// if there are none.
type Guess struct {
	Encoding string // its standard name; utf-8 if the lines only have damaged bytes
	Line     int    // the first of those lines, from 1
}

// damaged is the [Guess.Encoding] of UTF-8 with damaged bytes.
const damaged = "utf-8"

// String returns the guess as a clause for the operator.
func (g Guess) String() string {
	if g.Encoding == damaged {
		return fmt.Sprintf("line %d is not UTF-8, and weir assumes utf-8 with damaged bytes", g.Line)
	}
	return fmt.Sprintf("line %d is not UTF-8, and weir assumes %s for all such lines", g.Line, g.Encoding)
}

// oldEncodings are those in which a stored text may have been read, the more common ones first.
const oldEncodings = "windows-1252 windows-1250 windows-1251 windows-1253 windows-1254 windows-1255 windows-1256 windows-1257 " +
	"windows-1258 windows-874 iso-8859-2 iso-8859-4 iso-8859-5 iso-8859-6 iso-8859-7 iso-8859-8 iso-8859-13 iso-8859-15 iso-8859-16 " +
	"koi8-r koi8-u ibm866 gb18030 big5 shift_jis euc-jp euc-kr"

// Respelled tells a text whose letters the guess changes from one that its author has changed. was is a text of an
// earlier reading. If isNow accepts another text that the same bytes give now, Respelled returns that, and an encoding in
// which they gave was. Otherwise it returns two empty strings.
func (g Guess) Respelled(was string, isNow func(string) bool) (now, former string) {
	guessed := lookup(g.Encoding)
	if guessed == nil || utf8.RuneCountInString(was) == len(was) {
		return "", ""
	}
	for name := range strings.FieldsSeq(oldEncodings) {
		text, err := lookup(name).NewEncoder().Bytes([]byte(was))
		if err != nil { // the encoding lacks a letter
			continue
		}
		if !utf8.Valid(text) {
			text = appendAs(nil, guessed, text)
		}
		if now := collapse(string(text)); now != collapse(was) && isNow(now) {
			return now, name
		}
	}
	return "", ""
}

// Respells is [Guess.Respelled] for one new text. It returns the former encoding, or "".
func (g Guess) Respells(was, now string) string {
	if was == now {
		return ""
	}
	now = collapse(now)
	_, former := g.Respelled(was, func(text string) bool { return text == now })
	return former
}

// collapse joins spaces as the readers of titles do. A wrong encoding makes no-break spaces of letters.
func collapse(text string) string { return strings.Join(strings.Fields(text), " ") }
