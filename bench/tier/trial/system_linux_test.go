package trial

import (
	"errors"
	"syscall"
)

// dropPackets has the kernel drop all packets that come for a socket, or deliver them again. It
// takes no privilege.
func dropPackets(c syscall.Conn, drop bool) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	keep := ^uint32(0) // bytes of each packet
	if drop {
		keep = 0
	}
	var refused error
	err = raw.Control(func(fd uintptr) {
		//lint:ignore SA1019 one instruction needs no assembler
		refused = syscall.AttachLsf(int(fd), []syscall.SockFilter{{Code: syscall.BPF_RET | syscall.BPF_K, K: keep}})
	})
	return errors.Join(err, refused)
}
