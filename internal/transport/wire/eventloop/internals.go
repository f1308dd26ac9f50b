package eventloop

import (
	"bytes"
	"cmp"
	"crypto/cipher"
	"crypto/tls"
	"fmt"
	"runtime"
	"strings"

	"weir/internal/base/unexported"
)

// This file is the only one that knows the private fields of crypto/tls. Its functions take a *tls.Conn as any, so that
// tests can pass what another release of Go might have.

// reviewedRelease is the major release of Go whose crypto/tls was read for what dropBuffers and the sealer rely on. A test
// compares that code in each minor release.
const reviewedRelease = "go1.27"

func reviewed(version string) bool { return strings.HasPrefix(version, reviewedRelease+".") }

// CheckShortcuts returns why sessions do without [Session.Shortcuts], or without one of them. Only a connection that has
// made a handshake of TLS 1.3 shows whether the cipher fits; the zero Conn shows all else.
func CheckShortcuts(c *tls.Conn) error { return checkShortcuts(runtime.Version(), c) }

func checkShortcuts(version string, c any) error {
	if !reviewed(version) {
		return fmt.Errorf("weir was built with %s, and knows crypto/tls only of %s", version, reviewedRelease)
	}
	_, noBuffers := readBuffersOf(c)
	_, noSealer := sealerOf(c)
	return cmp.Or(noBuffers, noSealer)
}

// readBuffers are those of a connection.
type readBuffers struct {
	raw, handshake *bytes.Buffer
	input          *bytes.Reader // points into raw
}

func readBuffersOf(c any) (readBuffers, error) {
	raw, err1 := unexported.Field[bytes.Buffer](c, "rawInput")
	handshake, err2 := unexported.Field[bytes.Buffer](c, "hand")
	input, err3 := unexported.Field[bytes.Reader](c, "input")
	return readBuffers{raw, handshake, input}, cmp.Or(err1, err2, err3)
}

// dropBuffers gives back the read buffers of c, if they are empty. They keep the size of the largest record
// that ever came, which is the ClientHello at least: more than all the rest of an idle connection.
//
// crypto/tls has no method for it (golang/go#43563), so the fields are found by name and type. No key, counter
// or unread byte is touched. No other goroutine may use c meanwhile.
func dropBuffers(c *tls.Conn) {
	buffers, err := readBuffersOf(c) // CheckShortcuts reports the error
	if err != nil || !reviewed(runtime.Version()) || buffers.input.Len() > 0 {
		return
	}
	*buffers.input = bytes.Reader{}
	for _, b := range [...]*bytes.Buffer{buffers.raw, buffers.handshake} {
		if b.Len() == 0 {
			*b = bytes.Buffer{}
		}
	}
}

// newSealer returns the sealer of a connection whose handshake is done, or nil if crypto/tls has to make its records.
func newSealer(c *tls.Conn) *sealer {
	if !reviewed(runtime.Version()) {
		return nil
	}
	s, _ := sealerOf(c) // CheckShortcuts reports the error
	return s
}

// sealerOf returns the sealer of a connection. It is nil without an error if the connection does not speak TLS 1.3.
func sealerOf(c any) (*sealer, error) {
	version, err1 := unexported.Field[uint16](c, "out", "version")
	key, err2 := unexported.Field[any](c, "out", "cipher")
	seq, err3 := unexported.Field[[8]byte](c, "out", "seq")
	failure, err4 := unexported.Field[error](c, "out", "err")
	closed, err5 := unexported.Field[bool](c, "closeNotifySent")
	if err := cmp.Or(err1, err2, err3, err4, err5); err != nil || *version != tls.VersionTLS13 {
		return nil, err
	}
	if aead, ok := (*key).(cipher.AEAD); !ok || aead.NonceSize() != len(seq) || aead.Overhead() != recordTail-1 {
		return nil, fmt.Errorf("the cipher of TLS 1.3 is a %T, which takes no sequence number as its nonce or has another tag", *key)
	}
	return &sealer{cipher: key, seq: seq, err: failure, closed: closed}, nil
}
