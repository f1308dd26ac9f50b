//go:build !linux

package s3server

import (
	"net"
	"syscall"
)

// reservePort returns an address that is free now.
func reservePort() (address string, release func(), err error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	return ln.Addr().String(), func() {}, ln.Close()
}

func hasAttributes(string) bool { return false }

func endsWithTest() *syscall.SysProcAttr { return nil }
