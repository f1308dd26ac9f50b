package input

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"strconv"
	"strings"
)

// maxHeader bounds the header of a response, in bytes.
const maxHeader = 64 << 10

// A lenientConn repairs the first response on a connection without TLS. SHOUTcast has the status line ICY 200 OK, and
// small devices send fields that net/http refuses.
type lenientConn struct {
	net.Conn
	rest io.Reader
}

// Read implements io.Reader.
func (c *lenientConn) Read(p []byte) (int, error) {
	if c.rest == nil {
		r := bufio.NewReaderSize(c.Conn, 512)
		start, err := r.Peek(len("ICY"))
		if err != nil {
			return 0, err
		}
		var header []byte
		if string(start) == "ICY" || string(start) == "HTT" {
			if header, err = repairedHeader(r); err != nil {
				return 0, err
			}
		}
		c.rest = io.MultiReader(bytes.NewReader(header), r)
	}
	return c.rest.Read(p)
}

// repairedHeader reads the header of a response, and leaves out its malformed fields.
func repairedHeader(r *bufio.Reader) (header []byte, err error) {
	var line []byte
	hasLength := false
	for range maxHeader {
		b, err := r.ReadByte()
		if err != nil {
			return nil, err
		}
		line = append(line, b)
		if b != '\n' {
			continue
		}
		text := strings.TrimRight(string(line), "\r\n")
		name, value, isField := strings.Cut(text, ":")
		value = strings.TrimSpace(value)
		_, notNumber := strconv.ParseUint(value, 10, 63)
		isLength := strings.EqualFold(name, "Content-Length")
		switch {
		case header == nil && strings.HasPrefix(text, "ICY"):
			header = append([]byte("HTTP/1.0"), line[len("ICY"):]...)
		case header == nil:
			header = line
		case text == "":
			return append(header, line...), nil
		case !isField, !headerName.MatchString(name), strings.ContainsFunc(strings.ReplaceAll(value, "\t", ""), isControl):
		case isLength && (notNumber != nil || hasLength):
		case strings.EqualFold(name, "Transfer-Encoding") && !strings.EqualFold(value, "chunked"):
		default:
			header = append(header, line...)
			hasLength = hasLength || isLength
		}
		line = nil
	}
	return nil, errors.New("the header of the response is too long")
}
