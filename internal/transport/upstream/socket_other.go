//go:build !linux && !darwin

package upstream

import (
	"net"
	"syscall"
)

// rawConn returns nil: this system does not tell whether a socket has data.
func rawConn(net.Conn) syscall.RawConn { return nil }

func hasData(int) bool { return false }
