package records

import (
	"os"

	"golang.org/x/sys/unix"
)

// namelessFile returns a file in memory: a container may have no directory to write to.
func namelessFile() (*os.File, error) {
	fd, err := unix.MemfdCreate("records", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	return os.NewFile(uintptr(fd), "records"), nil
}
