package disk

import (
	"cmp"
	"os"

	"golang.org/x/sys/unix"
)

// sync leaves out what only fsync writes, the times: half the disk's work.
func (s syncer) sync(f *os.File) error {
	r, err := s.get()
	if err != nil {
		return s.block(f)
	}
	defer s.put(r) // also after an error: a disk that fails must not use up the descriptors
	var did error
	if err := within(f, func(fd int) { did = r.begin(fd) }); err != nil || did != nil {
		return s.block(f)
	}
	if err := r.wait(); err != nil {
		return failed(f, err)
	}
	return nil
}

// block is sync where the kernel has no rings, or a sandbox forbids them.
func (s syncer) block(f *os.File) error {
	var did error
	err := s.blocking.run(func() error {
		return within(f, func(fd int) {
			did = again(func() error { return unix.Fdatasync(fd) })
		})
	})
	if err = cmp.Or(err, did); err != nil {
		return failed(f, err)
	}
	return nil
}

// within calls do with the file's descriptor, which meanwhile cannot be closed and given to
// another file.
func within(f *os.File, do func(fd int)) error {
	conn, err := f.SyscallConn()
	if err == nil {
		err = conn.Control(func(fd uintptr) { do(int(fd)) })
	}
	if err != nil {
		return os.ErrClosed // all that it is refused for
	}
	return nil
}

func failed(f *os.File, err error) error {
	return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
}
