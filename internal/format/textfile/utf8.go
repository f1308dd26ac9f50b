// Package textfile reads text as editors, shells and mail programs leave it.
//
// It promises that a file means the same whether Notepad, PowerShell or a Unix tool saved it,
// and that bytes that are no text, as a random secret, stay as they are.
package textfile

import (
	"bytes"
	"encoding/binary"
	"unicode"
	"unicode/utf16"
)

// mark is the byte order mark (Unicode 23.8).
const mark = "\uFEFF"

// UTF8 returns text in UTF-8 without a byte order mark. It reads UTF-16 with one, as
// PowerShell's > writes it, and without one where every other byte is zero. Of files that were
// joined, as certificates are, each may have brought its mark.
func UTF8(text []byte) []byte {
	switch {
	case bytes.HasPrefix(text, []byte{0xff, 0xfe}):
		return wide(text, binary.LittleEndian)
	case bytes.HasPrefix(text, []byte{0xfe, 0xff}):
		return wide(text, binary.BigEndian)
	case zeros(text, 1):
		return wide(text, binary.LittleEndian)
	case zeros(text, 0):
		return wide(text, binary.BigEndian)
	}
	text = bytes.TrimPrefix(text, []byte(mark))
	return bytes.ReplaceAll(text, []byte("\n"+mark), []byte("\n"))
}

// zeros reports whether every other byte is zero, and none between them, from the one at first on.
func zeros(text []byte, first int) bool {
	for i, c := range text {
		if (c == 0) != (i%2 == first) {
			return false
		}
	}
	return len(text) >= 4 && len(text)%2 == 0
}

// wide reads UTF-16. What no editor writes is no text, and comes back as it is.
func wide(text []byte, order binary.ByteOrder) []byte {
	if len(text)%2 != 0 {
		return text
	}
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = order.Uint16(text[2*i:])
	}
	runes := utf16.Decode(units)
	for _, r := range runes {
		if r == unicode.ReplacementChar || !unicode.IsPrint(r) && !unicode.IsSpace(r) && !unicode.Is(unicode.Cf, r) {
			return text
		}
	}
	return bytes.ReplaceAll([]byte(string(runes)), []byte(mark), nil)
}
