// Package gzipjoin makes one gzip member (RFC 1952) of parts that were compressed by themselves, without reading them
// again. The RFC allows several members, but the decoders of many apps stop after the first.
//
// A member is [Header], any number of parts, a last block and a trailer. A part is DEFLATE blocks (RFC 1951) that refer
// to nothing before them, end with a whole byte, and include no last block.
package gzipjoin

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"math"
	"sync"
)

const (
	// Header is that of RFC 1952 section 2.3: DEFLATE, no name, no time, an unknown system.
	Header = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"
	// LastBlock is an empty block that ends the parts.
	LastBlock = "\x03\x00"
	// TrailerSize is how many bytes [AppendTrailer] appends.
	TrailerSize = 8
	// StoredOverhead is how many bytes [AppendStored] adds to each 64 KiB of text.
	StoredOverhead = 5
)

// AppendTrailer appends the CRC-32 of the whole text, and its size "modulo 2^32" (RFC 1952 section 2.3.1).
func AppendTrailer(dst []byte, crc uint32, size int64) []byte {
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(dst, crc), uint32(size))
}

// AppendStored appends text as a part that is not compressed (RFC 1951 section 3.2.4). If it is last, it takes the place
// of [LastBlock].
func AppendStored(dst, text []byte, last bool) []byte {
	for len(text) > math.MaxUint16 {
		dst, text = AppendStored(dst, text[:math.MaxUint16], false), text[math.MaxUint16:]
	}
	var final byte
	if last {
		final = 1
	}
	n := len(text)
	return append(append(dst, final, byte(n), byte(n>>8), byte(^n), byte(^n>>8)), text...)
}

type compressor struct {
	writer *flate.Writer
	out    bytes.Buffer
}

// compressors is a pool because they are large.
var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.DefaultCompression) // the level is valid
	return &compressor{writer: w}
}}

// Deflate returns text as a compressed part.
func Deflate(text []byte) []byte {
	c := compressors.Get().(*compressor)
	defer compressors.Put(c)
	c.out.Reset()
	c.writer.Reset(&c.out)
	_, _ = c.writer.Write(text) // a bytes.Buffer does not fail
	_ = c.writer.Flush()        // unlike Close, it writes no last block
	return bytes.Clone(c.out.Bytes())
}
