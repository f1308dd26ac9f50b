package eventloop

import (
	"bytes"
	"strings"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// A plain request is what players send: GET, HEAD or OPTIONS without a body, spelt in the one
// way in which everybody spells it. Whoever reads these reads nothing else: what is unusual,
// be it right or wrong, is for fasthttp, which is asked about it with the same bytes.

// reading is what was found out about the bytes of a connection.
type reading uint8

const (
	partial reading = iota // more has to come
	plain                  // a plain request
	unusual                // anything else
)

// A plainHead is a plain request as it lies in a buffer.
type plainHead struct {
	method string
	target []byte
	fields []byte // all lines of the header, and the empty one
	length int    // bytes, from the request line to the empty line
}

var (
	headEnd = []byte("\r\n\r\n")
	version = []byte(" HTTP/1.1\r\n")
)

// readPlain looks at the request that b begins with. It checks the request line; the fields
// are for [plainFields].
func readPlain(b []byte) (h plainHead, is reading) {
	for _, m := range [...]string{"GET ", "HEAD ", "OPTIONS "} {
		if len(b) >= len(m) && string(b[:len(m)]) == m {
			h.method = m[:len(m)-1]
			break
		}
		if len(b) < len(m) && string(b) == m[:len(b)] {
			return h, partial
		}
	}
	if h.method == "" {
		return h, unusual
	}
	end := bytes.Index(b, headEnd)
	if end < 0 {
		return h, partial
	}
	h.length = end + len(headEnd)
	rest := b[len(h.method)+1 : h.length]
	line := bytes.IndexByte(rest, '\n') + 1
	target, ok := bytes.CutSuffix(rest[:line], version)
	if !ok || len(target) == 0 || target[0] != '/' {
		return h, unusual
	}
	if bytes.IndexByte(target, ' ') >= 0 || bytes.IndexByte(target, '#') >= 0 {
		return h, unusual
	}
	if i := bytes.IndexByte(target, '?'); i >= 0 { // the path is for web.CleanPath
		for _, c := range target[i:] {
			if c <= ' ' || c >= 0x7f {
				return h, unusual
			}
		}
	}
	h.target, h.fields = target, rest[line:]
	return h, plain
}

// plainFields are the fields of a plain request. They never change: all who send the same share them.
type plainFields struct {
	host   string
	header web.Header
	closes bool // the client wants the connection to end after the answer
}

// parsePlain reads the lines of a header, up to the empty one, or returns nil where one of them
// is unusual: a body is announced, the connection is to be used for something else, or a line
// could be read in two ways.
func parsePlain(lines []byte) *plainFields {
	f, hosts := &plainFields{}, 0
	raw := string(lines)
	for rest := raw; rest != "\r\n"; {
		var line string
		line, rest, _ = strings.Cut(rest, "\r\n")
		name, value, ok := strings.Cut(line, ":")
		if !ok || !web.IsToken(name) || !isPlainValue(value) {
			return nil
		}
		value = strings.Trim(value, " \t")
		switch len(name) {
		case len("Host"):
			if strings.EqualFold(name, "Host") {
				hosts++
				if !adapter.IsPlainHost(value) {
					return nil
				}
			}
		case len("Expect"):
			if strings.EqualFold(name, "Expect") {
				return nil
			}
		case len("Upgrade"):
			if strings.EqualFold(name, "Upgrade") || strings.EqualFold(name, "Trailer") {
				return nil
			}
		case len("Connection"):
			if !strings.EqualFold(name, "Connection") {
				break
			}
			switch {
			case strings.EqualFold(value, "close"):
				f.closes = true
			case !strings.EqualFold(value, "keep-alive"):
				return nil
			}
		case len("Content-Length"):
			if strings.EqualFold(name, "Content-Length") {
				return nil
			}
		case len("Transfer-Encoding"):
			if strings.EqualFold(name, "Transfer-Encoding") {
				return nil
			}
		}
	}
	req := &web.Request{}
	if hosts != 1 || adapter.ParseFields(raw, req) != nil {
		return nil
	}
	req.Header.Clip()
	f.host, f.header = req.Host, req.Header
	return f
}

// isPlainValue reports whether s is printable ASCII, with spaces and tabs.
func isPlainValue(s string) bool {
	for i := 0; i < len(s); i++ {
		if c := s[i]; c < ' ' && c != '\t' || c >= 0x7f {
			return false
		}
	}
	return true
}

// A fieldBook remembers headers by their bytes: a player sends the same one with every
// request, and players of one make do among each other.
type fieldBook struct{ known map[string]*plainFields }

const (
	maxKnownFields = 1024    // headers
	maxKnownBytes  = 1 << 10 // of one header
)

// of returns the fields that lines say, nil if they are unusual.
func (b *fieldBook) of(lines []byte) *plainFields {
	if f := b.known[string(lines)]; f != nil {
		return f
	}
	f := parsePlain(lines)
	if f == nil || len(lines) > maxKnownBytes {
		return f
	}
	if b.known == nil || len(b.known) >= maxKnownFields {
		b.known = make(map[string]*plainFields)
	}
	b.known[string(lines)] = f
	return f
}
