//go:build !linux

package backup

import (
	"os"

	"golang.org/x/sys/unix"
)

func syncFileSystem(f *os.File) error {
	unix.Sync()
	return f.Sync() // on darwin it also empties the drive's cache
}
