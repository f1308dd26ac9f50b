package postgres

import (
	"cmp"
	"fmt"
	"net"
	"os/user"
	"syscall"
)

// checkPeer fails unless the server of a socket runs as the user of that name.
func checkPeer(socket *net.UnixConn, name string) error {
	want, err := user.Lookup(name)
	if err != nil {
		return err
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	var peer *syscall.Ucred
	var refused error
	err = raw.Control(func(fd uintptr) {
		peer, refused = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	})
	if err := cmp.Or(err, refused); err != nil {
		return err
	}
	if fmt.Sprint(peer.Uid) != want.Uid {
		return fmt.Errorf("the server runs as user %d, not as %s", peer.Uid, name)
	}
	return nil
}
