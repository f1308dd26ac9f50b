// Package fdstore passes open files, each with some state, from a process to the one that replaces it.
//
// The files wait as messages in a Unix socket, which systemd holds in its file descriptor store, or which survives an
// exec. The next process finds that socket by LISTEN_FDS (sd_listen_fds(3)).
//
// It promises that a file leaves the store when a process reads it, so that a process that fails to start closes all
// that it has inherited, and that no child process inherits any of them.
package fdstore

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"golang.org/x/sys/unix"
)

// An Item is a file, or some state, or both.
type Item struct {
	Name  string   // says who takes it; many items may have one name
	File  *os.File // nil: there is only State
	State []byte   // the next release must understand it, or close File
}

// A Store holds what this process has inherited, and what it leaves to the next one. A nil Store has inherited nothing.
type Store struct {
	in, out int // the ends of the socket: Put writes to in, and the next process reads from out

	mu        sync.Mutex
	inherited map[string][]Item // guarded by mu
}

// New returns an empty store, which only this process knows.
func New() (*Store, error) {
	// A datagram socket does not hang up when its other end closes, at which systemd would drop it.
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open the store of sockets: %w", err)
	}
	return &Store{in: ends[0], out: ends[1], inherited: map[string][]Item{}}, nil
}

// Put leaves items to the next process. The caller still closes its files, and must not shut their sockets down. The
// store has room for about 250 calls, and a call counts once for each 252 items.
func (s *Store) Put(items ...Item) error {
	for batch := range slices.Chunk(items, batchSize) {
		if err := send(s.in, batch); err != nil {
			return fmt.Errorf("keep %s for the next process: %w", batch[0].Name, err)
		}
	}
	return nil
}

// Take returns the inherited items of a name, once, in the order in which they were put. The caller closes their files.
func (s *Store) Take(name string) []Item {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	items := s.inherited[name]
	delete(s.inherited, name)
	return items
}

// Reclaim makes this process the heir of all that it has put.
func (s *Store) Reclaim() error { return s.inherit(s.out) }

// inherit empties the socket fd into s.
func (s *Store) inherit(fd int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		items, err := receive(fd)
		if errors.Is(err, unix.EAGAIN) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the store of sockets: %w", err)
		}
		for _, item := range items {
			s.inherited[item.Name] = append(s.inherited[item.Name], item)
		}
	}
}

// Discard closes the inherited files that nobody has taken.
func (s *Store) Discard() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, items := range s.inherited {
		CloseFiles(items)
	}
	clear(s.inherited)
}

// Strip closes all files that were put or inherited and not taken. It leaves the items that have only state to the next
// process, or to Reclaim.
func (s *Store) Strip() error {
	err := s.Reclaim()
	var states []Item
	s.mu.Lock()
	for _, items := range s.inherited {
		CloseFiles(items)
		states = append(states, slices.DeleteFunc(items, func(item Item) bool { return item.File != nil })...)
	}
	clear(s.inherited)
	s.mu.Unlock()
	return errors.Join(err, s.Put(states...))
}

// Has reports whether anything was inherited that nobody has taken.
func (s *Store) Has() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.inherited) > 0
}

// Close frees s. What it has put stays open only if systemd holds the store.
func (s *Store) Close() error {
	s.Discard()
	return errors.Join(unix.Close(s.in), unix.Close(s.out))
}

// CloseFiles closes the files of items.
func CloseFiles(items []Item) {
	for _, item := range items {
		if item.File != nil {
			_ = item.File.Close()
		}
	}
}
