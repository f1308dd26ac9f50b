package h2

import (
	"cmp"
	"errors"

	"golang.org/x/net/http2/hpack"
)

const (
	// tableSize is how much of its headers a client may have the server remember, in bytes: the initial
	// value of SETTINGS_HEADER_TABLE_SIZE.
	tableSize = 4096
	// staticEntries is the length of the static table (RFC 7541 appendix A).
	staticEntries = 61
)

// A table decodes the headers of one connection. With a browser's fields a decoder takes some 3 KB, so an
// idle connection keeps only the block from which it is made again.
type table struct {
	decoder *hpack.Decoder // nil: it is packed
	packed  string         // the entries, oldest first, as fields that a decoder adds to its table
	path    pathPrefix
	size    uint32 // the bound that the client has set
}

var errTableSize = errors.New("bad size of the dynamic table")

// decode adds the fields of a block to the server's list.
func (t *table) decode(block []byte, s *Server) error {
	if t.decoder == nil {
		t.decoder = hpack.NewDecoder(tableSize, func(hpack.HeaderField) {})
		t.decoder.SetMaxDynamicTableSize(t.size)
		if err := t.write([]byte(t.packed)); err != nil {
			return err
		}
		t.decoder.SetEmitFunc(s.emit)
		t.packed = ""
	}
	// The decoder does not tell the size, and refuses the second of two updates, which RFC 7541 section 4.2 allows.
	for len(block) > 0 && block[0]&0xe0 == 0x20 {
		size, rest, ok := cutInt(block, 5)
		if !ok || size > tableSize {
			return errTableSize
		}
		block, t.size = rest, size
		t.decoder.SetMaxDynamicTableSize(size)
	}
	if before, code, after, ok := cutPath(block); ok {
		if _, err := t.decoder.Write(before); err != nil {
			return err
		}
		path, err := t.path.decode(code, &s.scratch)
		if err != nil || len(after) > 0 && after[0]&0xe0 == 0x20 { // the decoder has not seen that a field precedes it
			return cmp.Or(err, errTableSize)
		}
		s.fields.add(hpack.HeaderField{Name: ":path", Value: path})
		block = after
	}
	return t.write(block)
}

func (t *table) write(block []byte) error {
	if _, err := t.decoder.Write(block); err != nil {
		return err
	}
	return t.decoder.Close()
}

// pack lets the decoder go. It reads the entries by asking for each index until there is none.
func (t *table) pack() {
	if t.decoder == nil {
		return
	}
	var entries []hpack.HeaderField // newest first
	t.decoder.SetEmitFunc(func(f hpack.HeaderField) { entries = append(entries, f) })
	var block []byte
	for i := staticEntries + 1; ; i++ {
		block = appendInt(block[:0], 0x80, 7, i)
		if t.write(block) != nil {
			break
		}
	}
	block = block[:0]
	for i := len(entries) - 1; i >= 0; i-- { // RFC 7541 section 6.2.1
		block = appendRaw(appendRaw(append(block, 0x40), entries[i].Name), entries[i].Value)
	}
	t.decoder, t.packed, t.path = nil, string(block), pathPrefix{}
}

// cutInt reads a number below 2^28 that begins in the low bits of b[0] (RFC 7541 section 5.1).
func cutInt(b []byte, bits uint) (n uint32, rest []byte, ok bool) {
	n = uint32(b[0]) & (1<<bits - 1)
	if n < 1<<bits-1 {
		return n, b[1:], true
	}
	for i := 1; i < min(len(b), 5); i++ {
		n += uint32(b[i]&0x7f) << (7 * (i - 1))
		if b[i] < 0x80 {
			return n, b[i+1:], true
		}
	}
	return 0, nil, false
}

// appendInt appends a number that begins in the low bits of a byte whose other bits are those of kind.
func appendInt(b []byte, kind byte, bits uint, n int) []byte {
	full := 1<<bits - 1
	if n < full {
		return append(b, kind|byte(n))
	}
	b = append(b, kind|byte(full))
	for n -= full; n >= 0x80; n >>= 7 {
		b = append(b, 0x80|byte(n))
	}
	return append(b, byte(n))
}

// appendRaw appends a string without Huffman coding (RFC 7541 section 5.2).
func appendRaw(b []byte, s string) []byte { return append(appendInt(b, 0, 7, len(s)), s...) }
