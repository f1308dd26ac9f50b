package fdstore

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// fdName is the name of the store in LISTEN_FDNAMES. The package's units know it too.
const fdName = "weir"

// firstFD is SD_LISTEN_FDS_START of sd_listen_fds(3).
const firstFD = 3

// execFD names the store's descriptor after Exec. LISTEN_FDS cannot, since a running process has given 3 to another file.
const execFD = "WEIR_STORE_FD"

// Open returns the store of this process, with all that the process before it has put. A process calls it once, before
// it starts any other.
func Open() (*Store, error) {
	s, err := New()
	if err != nil {
		return nil, err
	}
	for _, fd := range passed() {
		err = errors.Join(err, s.inherit(fd), unix.Close(fd))
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// passed returns the stores that the environment names, and deletes them from it.
func passed() (fds []int) {
	if fd, err := strconv.Atoi(os.Getenv(execFD)); err == nil {
		fds = append(fds, fd)
	}
	if os.Getenv("LISTEN_PID") == strconv.Itoa(os.Getpid()) {
		for i, name := range strings.Split(os.Getenv("LISTEN_FDNAMES"), ":") {
			if name == fdName {
				fds = append(fds, firstFD+i)
			}
		}
	}
	for _, name := range []string{execFD, "LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"} {
		_ = os.Unsetenv(name)
	}
	return fds
}

// Exec replaces this process by the program at path, which inherits what was put. It returns only if that fails.
func (s *Store) Exec(path string, args []string) error {
	syscall.ForkLock.Lock() // no child may start while the descriptor can be inherited
	defer syscall.ForkLock.Unlock()
	fd, err := unix.Dup(s.out)
	if err != nil {
		return fmt.Errorf("start %s: %w", path, err)
	}
	defer unix.Close(fd)
	env := slices.Concat(os.Environ(), []string{execFD + "=" + strconv.Itoa(fd)})
	return fmt.Errorf("start %s: %w", path, syscall.Exec(path, args, env))
}
