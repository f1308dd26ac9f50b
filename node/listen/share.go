package listen

import (
	"errors"
	"net"
	"syscall"
)

// errNotShared is returned by a kernel without SO_REUSEPORT.
var errNotShared = errors.New("this kernel does not distribute the connections to one port among processes: delete share_port")

// socketConfig returns how to open a listening socket. With share other processes may listen on the
// same port.
func socketConfig(share bool) *net.ListenConfig {
	if !share {
		return &net.ListenConfig{}
	}
	return &net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var err error
		return errors.Join(c.Control(func(fd uintptr) { err = sharePort(int(fd)) }), err)
	}}
}
