package listen

import (
	"errors"
	"net"
	"syscall"
)

// errNotShared is returned on systems without SO_REUSEPORT as Linux has it.
var errNotShared = errors.New("this system does not distribute the connections to one port among processes, as Linux does: delete share_port")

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
