package s3server

import (
	"errors"
	"fmt"
	"syscall"
)

// reservePort returns a free address that the system gives to no other process until release, also while the
// server is dead. A socket that is bound and does not listen lets the server bind too, and refuses connections.
func reservePort() (address string, release func(), err error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return "", nil, err
	}
	err = errors.Join(syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1),
		syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	bound, errName := syscall.Getsockname(fd)
	if err != nil || errName != nil {
		return "", nil, errors.Join(err, errName, syscall.Close(fd))
	}
	return fmt.Sprintf("127.0.0.1:%d", bound.(*syscall.SockaddrInet4).Port), func() { _ = syscall.Close(fd) }, nil
}

// hasAttributes reports whether versitygw can keep its metadata in extended attributes below dir.
func hasAttributes(dir string) bool { return syscall.Setxattr(dir, "user.weir", []byte{1}, 0) == nil }

func endsWithTest() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
