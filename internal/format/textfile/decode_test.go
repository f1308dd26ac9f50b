package textfile

import (
	"encoding/binary"
	"testing"
	"unicode/utf16"
)

func encode(s string, order binary.AppendByteOrder) (out []byte) {
	for _, u := range utf16.Encode([]rune(s)) {
		out = order.AppendUint16(out, u)
	}
	return out
}

// A key file works whichever editor saved it.
func TestTextIsReadAsEditorsSaveIt(t *testing.T) {
	f := func(saved []byte, want string) {
		t.Helper()
		if got := string(UTF8(saved)); got != want {
			t.Errorf("%q read as %q, want %q", saved, got, want)
		}
	}
	const text = "# Schlüssel 𝄞\r\nshop 4f1c\r\n"
	f(nil, "")
	f([]byte(text), text)
	f([]byte("\uFEFF"+text), text)
	f([]byte("\uFEFFone\n\uFEFFtwo\n"), "one\ntwo\n") // cat one two
	f(encode("\uFEFF"+text, binary.LittleEndian), text)
	f(encode("\uFEFF"+text, binary.BigEndian), text)
}

// A secret of random bytes that begins like text is none.
func TestBytesThatAreNoTextStayAsTheyAre(t *testing.T) {
	f := func(s string) {
		t.Helper()
		if got := string(UTF8([]byte(s))); got != s {
			t.Errorf("%q became %q", s, got)
		}
	}
	f("\xff\xfe\x00")                         // half a unit
	f("\xff\xfe\x01\x00\x02\x00")             // control characters
	f("\xff\xfe\x00\xd8\x41\x00")             // half a pair
	f("\x00\x00\x00\x00")                     // zeros
	f("\x30\x82\x01\x0a\x02\x82\x01\x01\x00") // DER
}
