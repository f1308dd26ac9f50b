// Package proxied reads the header by which a load balancer tells whose a connection is: the PROXY protocol,
// versions 1 and 2.
//
// It promises to read no byte beyond the header, so that the socket can be handed on as if it had just been accepted.
package proxied

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"

	"github.com/pires/go-proxyproto"
)

// ErrNoHeader is the cause of all errors about what a connection begins with.
var ErrNoHeader = errors.New("no valid header of the PROXY protocol")

// How the versions begin (sections 2.1 and 2.2 of the specification).
const (
	SignatureV1 = "PROXY "
	SignatureV2 = "\r\n\r\n\x00\r\nQUIT\n"
)

const (
	shortestV1 = len("PROXY UNKNOWN\r\n")
	longestV1  = 107
	fixedV2    = 16 // the signature, the command, the family, and the length of the rest
	longestV2  = fixedV2 + 4096
)

// readHeader reads a header, and returns the client's address. That is zero if the balancer speaks for itself, as in
// a health check, or names no address of TCP. The error is r's own if r fails before the first byte.
func readHeader(r io.Reader) (netip.AddrPort, error) {
	text := make([]byte, 0, longestV1)
	for {
		n, err := missing(text)
		if err != nil {
			return netip.AddrPort{}, fmt.Errorf("%w: %w", ErrNoHeader, err)
		} else if n == 0 {
			break
		}
		text = slices.Grow(text, n)
		n, err = r.Read(text[len(text) : len(text)+n])
		text = text[:len(text)+n]
		if n > 0 {
			continue
		}
		if err != nil && len(text) > 0 {
			return netip.AddrPort{}, fmt.Errorf("%w: it ends after %d bytes: %w", ErrNoHeader, len(text), err)
		} else if err != nil {
			return netip.AddrPort{}, err
		}
	}
	h, err := proxyproto.Read(bufio.NewReaderSize(bytes.NewReader(text), len(text)))
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("%w: %w", ErrNoHeader, err)
	}
	client, ok := h.SourceAddr.(*net.TCPAddr)
	if !ok || h.Command.IsLocal() {
		return netip.AddrPort{}, nil
	}
	return netip.AddrPortFrom(client.AddrPort().Addr().Unmap(), uint16(client.Port)), nil
}

// missing returns how many more bytes a header that begins with text has at least. 0: it is complete.
func missing(text []byte) (int, error) {
	switch n := len(text); {
	case !mayBegin(text, SignatureV1) && !mayBegin(text, SignatureV2):
		return 0, errors.New("the connection begins with something else")
	case n < shortestV1:
		return shortestV1 - n, nil
	case text[0] == SignatureV2[0] && n < fixedV2:
		return fixedV2 - n, nil
	case text[0] == SignatureV2[0]:
		length := fixedV2 + int(binary.BigEndian.Uint16(text[fixedV2-2:]))
		if length > longestV2 {
			return 0, fmt.Errorf("it has %d bytes, and %d is the limit", length, longestV2)
		}
		return length - n, nil
	case bytes.IndexByte(text, '\n') == n-1:
		return 0, nil
	case n >= longestV1 || slices.Contains(text, '\n'):
		return 0, fmt.Errorf("it is not one line of at most %d bytes that ends with CR LF", longestV1)
	case text[n-1] == '\r':
		return 1, nil
	}
	return 2, nil
}

// mayBegin reports whether text begins with a signature, as far as it goes.
func mayBegin(text []byte, signature string) bool {
	n := min(len(text), len(signature))
	return string(text[:n]) == signature[:n]
}
