package eventloop

import (
	"bytes"
	"crypto/tls"
	"reflect"
	"runtime"
	"strings"
)

// This file is the only one that knows how to reach the private fields of crypto/tls.

// reviewed reports whether this program has the major release of Go whose crypto/tls was read for what dropBuffers
// and the sealer rely on. With another one both do nothing. A test compares that code in each minor release.
func reviewed() bool { return strings.HasPrefix(runtime.Version(), "go1.26.") }

// dropBuffers gives back the read buffers of c, if they are empty. They keep the size of the largest record
// that ever came, which is the ClientHello at least: more than all the rest of an idle connection.
//
// crypto/tls has no method for it (golang/go#43563), so the fields are found by name and type. No key, counter
// or unread byte is touched. No other goroutine may use c meanwhile.
func dropBuffers(c *tls.Conn) {
	raw, hand, input := fieldOf[bytes.Buffer](c, "rawInput"), fieldOf[bytes.Buffer](c, "hand"), fieldOf[bytes.Reader](c, "input")
	if !reviewed() || raw == nil || hand == nil || input == nil || input.Len() > 0 { // input points into rawInput
		return
	}
	*input = bytes.Reader{}
	for _, b := range [...]*bytes.Buffer{raw, hand} {
		if b.Len() == 0 {
			*b = bytes.Buffer{}
		}
	}
}

// fieldOf returns the field of c that has the path and the type, or nil.
func fieldOf[T any](c *tls.Conn, path ...string) *T {
	f := reflect.ValueOf(c).Elem()
	for _, name := range path {
		if f.Kind() != reflect.Struct {
			return nil
		}
		f = f.FieldByName(name)
	}
	if !f.IsValid() || f.Type() != reflect.TypeFor[T]() {
		return nil
	}
	return (*T)(f.Addr().UnsafePointer())
}
