package upstream

import (
	"net"
	"syscall"
)

// rawConn returns the descriptor of c for hasData; nil: it has none.
func rawConn(c net.Conn) syscall.RawConn {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return nil
	}
	return raw
}
