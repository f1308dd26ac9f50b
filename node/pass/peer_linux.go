package pass

import (
	"cmp"
	"net"

	"golang.org/x/sys/unix"
)

// peerOf returns the user at the other end of a connection, by the kernel's word.
func peerOf(conn *net.UnixConn) (user int, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var peer *unix.Ucred
	var refused error
	err = raw.Control(func(fd uintptr) { peer, refused = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err := cmp.Or(err, refused); err != nil {
		return 0, err
	}
	return int(peer.Uid), nil
}
