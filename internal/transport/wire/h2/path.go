package h2

import (
	"bytes"
	"strings"
	"sync"

	"golang.org/x/net/http2/hpack"
)

// A pathPrefix remembers how a client's paths begin. Clients do not index :path, so a viewer's token comes in
// Huffman code with every request, and decoding it would take as long as the cache hit does.
//
// The prefix ends where a symbol ends with a byte. What follows it is then Huffman code of its own.
type pathPrefix struct {
	code, text string
	recent     *recentPaths // paths that began with this prefix; nil: none yet
}

// recentPaths are the last ones of a client, the latest first. Every other request of a player is for one of its two
// playlists.
type recentPaths [4]struct{ code, text string } // the code behind the prefix, and the whole text

// leastToken is how long a segment of a path must be to be worth remembering, and mostPrefix how long a prefix may be.
const leastToken, mostPrefix = 32, 2 << 10

// cutPath finds a :path in Huffman code that is not indexed and follows nothing but indexed fields
// (RFC 7541 sections 6.1, 6.2.2 and 6.2.3), as browsers send it. It returns the code, and what is around the field.
func cutPath(block []byte) (before, code, after []byte, ok bool) {
	i := 0
	for i < len(block) && 0x80 < block[i] && block[i] < 0xff {
		i++
	}
	if i+1 >= len(block) || block[i]&^0x11 != 0x04 || block[i+1]&0x80 == 0 { // the static entries 4 and 5 are paths
		return nil, nil, nil, false
	}
	n, rest, ok := cutInt(block[i+1:], 7)
	if !ok || int(n) > len(rest) {
		return nil, nil, nil, false
	}
	return block[:i], rest[:n], rest[n:], true
}

// decode returns the path that code stands for. Buf is scratch space.
func (p *pathPrefix) decode(code []byte, buf *bytes.Buffer) (string, error) {
	if p.code == "" || len(code) < len(p.code) || string(code[:len(p.code)]) != p.code {
		path, err := decodeBehind("", code, buf)
		if err == nil {
			p.learn(code, path)
		}
		return path, err
	}
	if p.recent == nil {
		p.recent = new(recentPaths)
	}
	rest, r, i := code[len(p.code):], p.recent, 0
	for i < len(r)-1 && (r[i].text == "" || r[i].code != string(rest)) {
		i++
	}
	found := r[i]
	if found.text == "" || found.code != string(rest) {
		path, err := decodeBehind(p.text, rest, buf)
		if err != nil || len(path) > mostPrefix {
			return path, err
		}
		found.code, found.text = string(rest), path
	}
	copy(r[1:], r[:i])
	r[0] = found
	return found.text, nil
}

func decodeBehind(prefix string, code []byte, buf *bytes.Buffer) (string, error) {
	buf.Reset()
	buf.WriteString(prefix)
	if _, err := hpack.HuffmanDecode(buf, code); err != nil {
		return "", err
	}
	return buf.String(), nil
}

// learn remembers a path up to about the end of its longest segment.
func (p *pathPrefix) learn(code []byte, path string) {
	end, longest, at := 0, leastToken-1, 0
	for segment := range strings.SplitSeq(path[:min(len(path), mostPrefix)], "/") {
		at += len(segment) + 1
		if len(segment) > longest {
			end, longest = at-1, len(segment)
		}
	}
	lengths, bits, symbols, size := codeLengths(), 0, 0, 0
	for i := range end {
		bits += int(lengths[path[i]])
		if bits%8 == 0 {
			symbols, size = i+1, bits/8
		}
	}
	if symbols > 0 {
		*p = pathPrefix{code: string(code[:size]), text: strings.Clone(path[:symbols])}
	}
}

// codeLengths returns how many bits each symbol has in Huffman code: as many as eight of them have bytes.
var codeLengths = sync.OnceValue(func() *[256]uint8 {
	lengths := new([256]uint8)
	for c := range lengths {
		lengths[c] = uint8(hpack.HuffmanEncodeLength(string(bytes.Repeat([]byte{byte(c)}, 8))))
	}
	return lengths
})
