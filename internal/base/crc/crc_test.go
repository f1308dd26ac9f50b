package crc

import (
	"bytes"
	"hash/crc32"
	"testing"
)

// An app's decoder accepts the checksum of a stream that was joined from parts.
func TestTheCRCOfTwoTextsFollowsFromTheirs(t *testing.T) {
	text, squares := bytes.Repeat([]byte("<programme/>\n"), 10_000), NewSquares()
	for _, n := range []int{0, 1, 255, 65_536, len(text)} {
		first, second := crc32.ChecksumIEEE(text[:len(text)-n]), crc32.ChecksumIEEE(text[len(text)-n:])
		if got, want := Multiply(first, squares.Power(8*uint64(n)))^second, crc32.ChecksumIEEE(text); got != want {
			t.Errorf("with %d bytes in the second: %08x, want %08x", n, got, want)
		}
	}
}
