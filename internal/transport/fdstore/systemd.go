package fdstore

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Supervised reports whether systemd listens to this process.
func Supervised() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// Notify sends a state, such as READY=1, to systemd (sd_notify(3)). Without systemd it does nothing.
func Notify(state string) error { return notify(state) }

// Deposit has systemd hold s instead of the store of the process before. Without systemd it does nothing.
func (s *Store) Deposit() error {
	if err := notify("FDSTOREREMOVE=1\nFDNAME=" + fdName); err != nil {
		return err
	}
	return notify("FDSTORE=1\nFDNAME="+fdName, s.out)
}

func notify(state string, fds ...int) error {
	if !Supervised() {
		return nil
	}
	var rights []byte
	if len(fds) > 0 {
		rights = unix.UnixRights(fds...)
	}
	if err := sendTo(os.Getenv("NOTIFY_SOCKET"), []byte(state), rights); err != nil {
		return fmt.Errorf("notify systemd: %w (check NOTIFY_SOCKET and the unit's Type)", err)
	}
	return nil
}

func sendTo(path string, data, rights []byte) error {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_SNDTIMEO, &unix.Timeval{Sec: 10}); err != nil {
		return err
	}
	return unix.Sendmsg(fd, data, rights, &unix.SockaddrUnix{Name: path}, 0)
}
