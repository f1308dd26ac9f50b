// Package varint reads binary encodings that consist of varints and of strings that follow their length.
//
// It promises that no input makes a [Reader] panic, or return more than the input has and the caller allows. So a
// decoder reads all its fields, and checks for failure once.
package varint

import "encoding/binary"

// AppendString appends the length of s as an unsigned varint, and s.
func AppendString[T string | []byte](dst []byte, s T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// A Reader takes values from the front of its input. It fails at the first that is cut or out of bounds. From then on
// it is empty, and returns zeros.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a Reader of b.
func NewReader(b []byte) Reader { return Reader{rest: b} }

// Failed reports whether a read or a requirement has failed.
func (r *Reader) Failed() bool { return r.failed }

// Done reports whether all the input was read without a failure.
func (r *Reader) Done() bool { return !r.failed && len(r.rest) == 0 }

// Len returns the number of unread bytes.
func (r *Reader) Len() int { return len(r.rest) }

// Require makes the Reader fail unless ok, which it returns.
func (r *Reader) Require(ok bool) bool {
	if !ok {
		r.rest, r.failed = nil, true
	}
	return ok
}

// Uint reads an unsigned varint, which is at most limit.
func (r *Reader) Uint(limit uint64) uint64 {
	n, size := binary.Uvarint(r.rest)
	if !r.Require(size > 0 && n <= limit) {
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

// Int reads a signed varint.
func (r *Reader) Int() int64 {
	n, size := binary.Varint(r.rest)
	if !r.Require(size > 0) {
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

// Count reads the length of a list, which is at most limit. It fails unless the unread bytes can hold that many items
// of itemSize, which is at least 1. So the caller may allocate the list.
func (r *Reader) Count(limit uint64, itemSize int) int {
	n := r.Uint(limit)
	if !r.Require(n <= uint64(len(r.rest)/itemSize)) {
		return 0
	}
	return int(n)
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.Take(1); b != nil {
		return b[0]
	}
	return 0
}

// Take returns the next n bytes without copying them, or nil if it fails.
func (r *Reader) Take(n int) []byte {
	if !r.Require(uint(n) <= uint(len(r.rest))) {
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

// Bytes reads what [AppendString] has written, at most limit bytes, without copying them.
func (r *Reader) Bytes(limit uint64) []byte {
	n, size := binary.Uvarint(r.rest)
	if !r.Require(size > 0 && n <= limit && n <= uint64(len(r.rest)-size)) {
		return nil
	}
	end := size + int(n)
	b := r.rest[size:end:end]
	r.rest = r.rest[end:]
	return b
}

// Text is [Reader.Bytes] as a string.
func (r *Reader) Text(limit uint64) string { return string(r.Bytes(limit)) }
