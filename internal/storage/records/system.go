package records

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// identityOf returns what names a directory by whichever path or mount it is reached.
func identityOf(dir string) (string, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return "", err
	}
	stat := info.Sys().(*syscall.Stat_t)
	return fmt.Sprintf("%d/%d", stat.Dev, stat.Ino), nil
}

// lockByte takes a shared lock on one byte of a file or directory, until that is closed.
func lockByte(f *os.File, at int64) error {
	return unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK, Start: at, Len: 1})
}

// isByteLocked reports whether another open file has a lock on a byte.
func isByteLocked(f *os.File, at int64) bool {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: at, Len: 1}
	return unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}

// unmappedUser is what the kernel reports for every user whom this namespace does not know.
const unmappedUser = 65534

// isTrusted reports whether the other end of a connection is root, this process's user or the owner of a file.
func isTrusted(conn *net.UnixConn, file string) bool {
	raw, err := conn.SyscallConn()
	if err != nil {
		return false
	}
	var peer *unix.Ucred
	var refused error
	err = raw.Control(func(fd uintptr) { peer, refused = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	return cmp.Or(err, refused) == nil && isTrustedUser(peer.Uid, file)
}

func isTrustedUser(user uint32, file string) bool {
	switch {
	case user == unmappedUser && !knowsAllUsers():
		return false
	case user == 0, int(user) == os.Geteuid():
		return true
	}
	info, err := os.Stat(file)
	return err == nil && info.Sys().(*syscall.Stat_t).Uid == user
}

// knowsAllUsers reports whether this process's user namespace maps every user, as the first one does.
func knowsAllUsers() bool {
	text, err := os.ReadFile("/proc/self/uid_map")
	if err != nil {
		return false
	}
	var inside, outside, count uint32
	_, err = fmt.Sscan(string(text), &inside, &outside, &count)
	return err == nil && count == math.MaxUint32
}

// spareAddresses returns how many bytes of address space a file may take beyond its size. They cost no memory.
func spareAddresses() int64 {
	var limit unix.Rlimit
	if bits.UintSize < 64 || unix.Getrlimit(unix.RLIMIT_AS, &limit) != nil || limit.Cur != unix.RLIM_INFINITY {
		return 0
	}
	return 8 << 30
}
