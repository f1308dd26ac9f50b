package crowd

import (
	"slices"
	"strings"
)

// browserFields are what a browser sends with a player's request to another origin, beside method,
// authority, scheme and path.
var browserFields = [][2]string{
	{"sec-ch-ua-platform", `"Windows"`},
	{"user-agent", "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"},
	{"sec-ch-ua", `"Chromium";v="140", "Not=A?Brand";v="24", "Google Chrome";v="140"`},
	{"sec-ch-ua-mobile", "?0"},
	{"accept", "*/*"},
	{"origin", "https://www.example.com"},
	{"sec-fetch-site", "cross-site"},
	{"sec-fetch-mode", "cors"},
	{"sec-fetch-dest", "empty"},
	{"referer", "https://www.example.com/"},
	{"accept-encoding", "gzip, deflate, br, zstd"},
	{"accept-language", "en-US,en;q=0.9"},
	{"priority", "u=1, i"},
}

// A header is all of a request but its path. The viewers of a process share it, so that none needs
// an HPACK encoder: each connection's dynamic table is filled by its first request and then stays as it
// is, since browsers do not index the path.
type header struct {
	text    string // for HTTP/1.1: what follows the path
	first   []byte // puts the fields into the dynamic table
	indexed []byte // names them there
	literal []byte // for a server whose table is too small
	size    int    // of the table with all fields in it
}

func newHeader(authority string, fields [][2]string) *header {
	const get, https = 0x82, 0x87 // in the static table
	h := &header{text: " HTTP/1.1\r\nHost: " + authority + "\r\n"}
	for _, f := range fields {
		h.text += f[0] + ": " + f[1] + "\r\n"
	}
	h.text += "\r\n"
	h.first, h.indexed, h.literal = []byte{get, https}, []byte{get, https}, []byte{get, https}
	fields = slices.Insert(slices.Clone(fields), 0, [2]string{":authority", authority})
	for i, f := range fields {
		h.first = appendString(appendString(append(h.first, 0x40), f[0]), f[1])
		h.literal = appendString(appendString(append(h.literal, 0x00), f[0]), f[1])
		h.indexed = appendInteger(h.indexed, 0x80, 7, 61+len(fields)-i) // the newest entry is 62
		h.size += len(f[0]) + len(f[1]) + 32                            // RFC 7541, 4.1
	}
	return h
}

// appendInteger appends n with a prefix of so many bits, behind the bits of kind (RFC 7541, 5.1).
func appendInteger(b []byte, kind byte, prefix, n int) []byte {
	full := 1<<prefix - 1
	if n < full {
		return append(b, kind|byte(n))
	}
	b = append(b, kind|byte(full))
	for n -= full; n >= 128; n >>= 7 {
		b = append(b, byte(n)|128)
	}
	return append(b, byte(n))
}

// A code is the Huffman code of a character; of length 0 where [huffman] has none.
type code struct{ bits, length uint16 }

// huffman has the codes of up to 11 bits of RFC 7541, appendix B. The code is canonical, so the
// characters of each length in their order define it.
var huffman = func() (codes [256]code) {
	next := uint16(0)
	for length, chars := range strings.Split("\n\n\n\n\n012aceiost\n %-./3456789=A_bdfghlmnpru\n:BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz\n&*,;XZ\n\n!\"()?\n'+|", "\n") {
		next <<= 1
		for _, c := range []byte(chars) {
			codes[c] = code{next, uint16(length)}
			next++
		}
	}
	return codes
}()

// appendString appends s in Huffman's code, as browsers do, or as it is if it has a rare character
// (RFC 7541, 5.2).
func appendString(b []byte, s string) []byte {
	total := 0
	for i := range len(s) {
		if huffman[s[i]].length == 0 {
			return append(appendInteger(b, 0, 7, len(s)), s...)
		}
		total += int(huffman[s[i]].length)
	}
	b = appendInteger(b, 0x80, 7, (total+7)/8)
	var bits uint64
	var have uint16
	for i := range len(s) {
		c := huffman[s[i]]
		bits = bits<<c.length | uint64(c.bits)
		for have += c.length; have >= 8; have -= 8 {
			b = append(b, byte(bits>>(have-8)))
		}
	}
	if have > 0 {
		b = append(b, byte(bits<<(8-have))|0xff>>have)
	}
	return b
}
