package pair

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// A codec writes the fields that it is given, or reads into them, so one function describes a record for both ends.
// A writer changes no field: parts are shared with published playlists.
type codec struct {
	reads bool
	buf   []byte // what was written, or what is left of the record that is read
	err   error  // the first
}

var errHeadCut = errors.New("a field of its head is cut")

func (c *codec) fail(err error) {
	c.err = cmp.Or(c.err, err)
	if c.reads {
		c.buf = nil
	}
}

// varint writes and returns v, or returns the number that it reads.
func (c *codec) varint(v int64) int64 {
	if !c.reads {
		c.buf = binary.AppendVarint(c.buf, v)
		return v
	}
	v, n := binary.Varint(c.buf)
	if n <= 0 && len(c.buf) > 0 {
		c.fail(errHeadCut)
		return 0
	}
	c.buf = c.buf[n:]
	return v
}

// take reads n bytes, without a copy.
func (c *codec) take(n int64) (p []byte) {
	if n < 0 || n > int64(len(c.buf)) {
		c.fail(errHeadCut)
		return nil
	}
	p, c.buf = c.buf[:n], c.buf[n:]
	return p
}

// bytes writes p, or returns the bytes that it reads.
func (c *codec) bytes(p []byte) []byte {
	if n := c.varint(int64(len(p))); c.reads {
		return c.take(n)
	}
	c.buf = append(c.buf, p...)
	return nil
}

func (c *codec) text(fields ...*string) {
	for _, f := range fields {
		if p := c.bytes([]byte(*f)); c.reads {
			*f = string(p)
		}
	}
}

// flags are the bits of one number.
func (c *codec) flags(fields ...*bool) {
	var bits int64
	for i, f := range fields {
		if *f {
			bits |= 1 << i
		}
	}
	bits = c.varint(bits)
	if c.reads {
		for i, f := range fields {
			*f = bits>>i&1 == 1
		}
	}
}

func (c *codec) date(f *time.Time) {
	zero := time.Time{}.Unix()
	if seconds, nanoseconds := c.varint(f.Unix()-zero), c.varint(int64(f.Nanosecond())); c.reads {
		*f = time.Unix(zero+seconds, nanoseconds).UTC()
	}
}

func numbers[T ~int64 | ~uint64](c *codec, fields ...*T) {
	for _, f := range fields {
		if v := c.varint(int64(*f)); c.reads {
			*f = T(v)
		}
	}
}

// asJSON is for a field that is mostly nil.
func asJSON[T any](c *codec, f **T) {
	var text []byte
	var err error
	if *f != nil {
		text, err = json.Marshal(*f)
	}
	text = c.bytes(text)
	if len(text) > 0 {
		err = json.Unmarshal(text, f)
	}
	if err != nil {
		c.fail(err)
	}
}

// lengthSize is how many bytes the length of a record takes.
const lengthSize = 4

func list[T any](c *codec, f *[]T, most int64, fields func(*codec, *T)) {
	switch n := c.varint(int64(len(*f))); {
	case n < 0 || n > most:
		c.fail(fmt.Errorf("a list in its head has %d items, at most %d are allowed", n, most))
	case c.reads && n*lengthSize > int64(len(c.buf)):
		c.fail(errHeadCut)
	case c.reads && n > 0:
		*f = make([]T, n)
	}
	for i := range *f {
		record(c, &(*f)[i], fields)
	}
}

func record[T any](c *codec, v *T, fields func(*codec, *T)) {
	if !c.reads {
		at := len(c.buf)
		c.buf = binary.BigEndian.AppendUint32(c.buf, 0)
		fields(c, v)
		binary.BigEndian.PutUint32(c.buf[at:], uint32(len(c.buf)-at-lengthSize))
	} else if length := c.take(lengthSize); c.err == nil {
		inner := c.take(int64(binary.BigEndian.Uint32(length)))
		rest := c.buf
		c.buf = inner
		fields(c, v)
		c.buf = rest
	}
}
