package crowd

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Frame types, flags and settings (RFC 9113, 6).
const (
	frameData         = 0
	frameHeaders      = 1
	frameReset        = 3
	frameSettings     = 4
	framePing         = 6
	frameGoAway       = 7
	frameWindowUpdate = 8

	flagEndStream  = 1
	flagAck        = 1
	flagEndHeaders = 4
	flagPadded     = 8
	flagPriority   = 32

	settingTableSize = 1
)

const (
	defaultTable = 4096
	window       = 15 << 20 // of the connection
	maxFrame     = 16 << 10
	maxBody      = 64 << 10 // that is kept
	stampSize    = 8        // what is kept of a part: its end
)

// preface is the beginning of a connection, with a browser's settings: a header table of 64 KiB, no
// push, 6 MiB for a stream's window and 256 KiB for a header.
const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + "\x00\x00\x18\x04\x00\x00\x00\x00\x00" +
	"\x00\x01\x00\x01\x00\x00" + "\x00\x02\x00\x00\x00\x00" + "\x00\x04\x00\x60\x00\x00" + "\x00\x06\x00\x04\x00\x00"

// An http2 is as much of a client as GET requests take. One goroutine uses it. Of a response's header
// it reads only whether the status is 200, which needs no dynamic table.
type http2 struct {
	header *header
	w      io.Writer
	r      *bufio.Reader
	out    []byte   // frames to be sent
	open   []stream // behind its length are ended streams, whose buffers are used again
	nextID uint32
	table  int // the size that the server allows
	unpaid int // bytes of DATA that no WINDOW_UPDATE has made up for
}

// A stream is a request and its response.
type stream struct {
	id     uint32
	media  bool // only the last stampSize bytes of body are right
	headed bool
	ok     bool // the status is 200
	body   []byte
}

func newHTTP2(rw io.ReadWriter, h *header) *http2 {
	c := &http2{header: h, w: rw, r: bufio.NewReaderSize(rw, 2048), out: []byte(preface), nextID: 1, table: defaultTable}
	c.grant(window - 65535)
	return c
}

func (c *http2) frame(kind, flags byte, id uint32, payload []byte) {
	c.out = append(c.out, 0, byte(len(payload)>>8), byte(len(payload)), kind, flags)
	c.out = append(binary.BigEndian.AppendUint32(c.out, id), payload...)
}

func (c *http2) grant(n int) {
	c.frame(frameWindowUpdate, 0, 0, binary.BigEndian.AppendUint32(nil, uint32(n)))
}

// get queues a request.
func (c *http2) get(path string, media bool) {
	at := len(c.out)
	c.frame(frameHeaders, flagEndStream|flagEndHeaders, c.nextID, nil)
	if c.table < defaultTable {
		c.out = appendInteger(c.out, 0x20, 5, c.table) // RFC 7541, 6.3
	}
	c.out = appendString(append(c.out, 0x04), path) // :path, without indexing
	switch {
	case c.table < c.header.size:
		c.out = append(c.out, c.header.literal...)
	case c.nextID == 1:
		c.out = append(c.out, c.header.first...)
	default:
		c.out = append(c.out, c.header.indexed...)
	}
	binary.BigEndian.PutUint16(c.out[at+1:], uint16(len(c.out)-at-9))
	c.open = slices.Grow(c.open, 1)[:len(c.open)+1]
	s := &c.open[len(c.open)-1]
	*s = stream{id: c.nextID, media: media, body: s.body[:0]}
	c.nextID += 2
}

// flush sends what is queued.
func (c *http2) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	_, err := c.w.Write(c.out)
	c.out = c.out[:0]
	return err
}

// next sends what is queued and returns the next stream that ends, which is valid until the next call
// of a method.
func (c *http2) next() (*stream, error) {
	if err := c.flush(); err != nil {
		return nil, err
	}
	for {
		h, err := c.r.Peek(9)
		if err != nil {
			return nil, err
		}
		size, kind, flags, id := int(binary.BigEndian.Uint32(h)>>8), h[3], h[4], binary.BigEndian.Uint32(h[5:])
		_, _ = c.r.Discard(9)
		if size > maxFrame {
			return nil, fmt.Errorf("a frame of %d bytes", size)
		}
		if kind != frameData && kind != frameHeaders {
			if err := c.control(kind, flags, size); err != nil {
				return nil, err
			}
			continue
		}
		i := slices.IndexFunc(c.open, func(s stream) bool { return s.id == id })
		switch {
		case i < 0:
			err = fmt.Errorf("a frame on stream %d, which is not open", id)
		case flags&(flagPadded|flagPriority) != 0:
			err = errors.New("a frame with padding or a priority, which this client does not read")
		case kind == frameHeaders:
			err = c.status(&c.open[i], size)
		default:
			err = c.data(&c.open[i], size)
		}
		if err != nil {
			return nil, err
		}
		if flags&flagEndStream != 0 {
			last := len(c.open) - 1
			c.open[i], c.open[last] = c.open[last], c.open[i]
			s := &c.open[last]
			c.open = c.open[:last]
			return s, nil
		}
	}
}

func (c *http2) status(s *stream, size int) error {
	b, err := c.r.Peek(min(size, 16))
	if err != nil {
		return err
	}
	for len(b) > 0 && b[0]&0xe0 == 0x20 { // updates of the table's size come first
		more := b[0] == 0x3f
		for b = b[1:]; more && len(b) > 0; b = b[1:] {
			more = b[0] >= 128
		}
	}
	if !s.headed {
		s.headed, s.ok = true, len(b) > 0 && b[0] == 0x88 // :status 200 in the static table
	}
	_, err = c.r.Discard(size)
	return err
}

func (c *http2) data(s *stream, size int) error {
	c.unpaid += size
	if c.unpaid > window/2 {
		c.grant(c.unpaid)
		c.unpaid = 0
	}
	if s.media && s.ok && size > stampSize {
		if _, err := c.r.Discard(size - stampSize); err != nil {
			return err
		}
		size, s.body = stampSize, s.body[:0]
	}
	have := len(s.body)
	if have+size > maxBody {
		return errLarge
	}
	s.body = slices.Grow(s.body, size)[:have+size]
	_, err := io.ReadFull(c.r, s.body[have:])
	return err
}

// control reads a frame that is no part of a response. Its acknowledgement goes out with the next flush.
func (c *http2) control(kind, flags byte, size int) error {
	p := make([]byte, size)
	if _, err := io.ReadFull(c.r, p); err != nil {
		return err
	}
	switch {
	case kind == frameSettings && flags&flagAck == 0:
		for ; len(p) >= 6; p = p[6:] {
			if binary.BigEndian.Uint16(p) == settingTableSize {
				c.table = int(min(uint32(c.table), binary.BigEndian.Uint32(p[2:])))
			}
		}
		c.frame(frameSettings, flagAck, 0, nil)
	case kind == framePing && flags&flagAck == 0:
		c.frame(framePing, flagAck, 0, p)
	case kind == frameReset && size == 4:
		return fmt.Errorf("RST_STREAM with error code %d", binary.BigEndian.Uint32(p))
	case kind == frameGoAway && size >= 8:
		return fmt.Errorf("GOAWAY with error code %d %q", binary.BigEndian.Uint32(p[4:]), p[8:])
	}
	return nil
}

// err returns an error for a response that is not 200.
func (s *stream) err() error {
	if s.ok {
		return nil
	}
	return fmt.Errorf("answered with another status than 200: %.100q", s.body)
}
