package records

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// readUncached reads the start of a file from the disk itself.
func readUncached(name string) error {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_DIRECT, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	aligned, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return err
	}
	_, err = f.Read(aligned)
	return errors.Join(err, unix.Munmap(aligned))
}
