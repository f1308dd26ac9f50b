package h2

import (
	"net/http"

	"golang.org/x/net/http2/hpack"
)

// AppendField appends a field of a response, as a literal without indexing (RFC 7541 section 6.2.2). That is the
// same on all connections, so the fields of a cached response can be encoded once for all viewers.
func AppendField(b []byte, name, value string) []byte {
	return appendRaw(appendName(b, 0, 4, name), value)
}

// AppendCompressedField is AppendField with Huffman coding, which is worth its time for fields that many
// responses share.
func AppendCompressedField(b []byte, name, value string) []byte {
	n := int(hpack.HuffmanEncodeLength(value))
	if n >= len(value) {
		return AppendField(b, name, value)
	}
	return hpack.AppendHuffmanString(appendInt(appendName(b, 0, 4, name), 0x80, 7, n), value)
}

// appendName appends the index of a name, or else the name in lower case (RFC 9113 section 8.2). Kind and
// bits are as for appendInt.
func appendName(b []byte, kind byte, bits uint, name string) []byte {
	if i := staticIndex(name); i > 0 {
		return appendInt(b, kind, bits, i)
	}
	b = appendRaw(append(b, kind), name)
	for i := len(b) - len(name); i < len(b); i++ {
		if 'A' <= b[i] && b[i] <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return b
}

// staticIndex returns where the static table has a name that weir sends often (RFC 7541 appendix A), or 0.
func staticIndex(name string) int {
	switch name {
	case "Accept-Ranges":
		return 18
	case "Access-Control-Allow-Origin":
		return 20
	case "Age":
		return 21
	case "Cache-Control":
		return 24
	case "Content-Encoding":
		return 26
	case "Content-Length":
		return 28
	case "Content-Range":
		return 30
	case "Content-Type":
		return 31
	case "Date":
		return 33
	case "ETag", "Etag":
		return 34
	case "Last-Modified":
		return 44
	case "Server":
		return 54
	case "Vary":
		return 59
	case "Via":
		return 60
	}
	return 0
}

func appendStatus(b []byte, status int) []byte {
	const index = 8 // of ":status: 200"
	if status == http.StatusOK {
		return append(b, 0x80|index)
	}
	return append(b, index, 3, byte('0'+status/100), byte('0'+status/10%10), byte('0'+status%10))
}
