package listen

import (
	"fmt"
	"net"
	"sync"
)

// Sockets stay open between two nodes of one process. Connections wait in them, and none is refused.
type Sockets struct {
	mu   sync.Mutex
	kept map[socketKey]net.Listener // guarded by mu
}

// A socketKey is a config key with its value.
type socketKey struct{ key, address string }

// Keep duplicates the sockets of those listeners that are not nil.
func Keep(all ...*Listener) (*Sockets, error) {
	s := &Sockets{kept: map[socketKey]net.Listener{}}
	for _, l := range all {
		if l == nil {
			continue
		}
		duplicate, err := l.duplicateSocket()
		if err != nil {
			s.Close()
			return nil, err
		}
		s.kept[socketKey{l.key, l.address}] = duplicate
	}
	return s, nil
}

func (l *Listener) duplicateSocket() (net.Listener, error) {
	f, err := l.socket.File()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", l.key, err)
	}
	defer f.Close()
	duplicate, err := net.FileListener(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", l.key, err)
	}
	return duplicate, nil
}

// take returns the socket of a key and its address; nil: there is none. It closes one that has the port for another
// address. s may be nil.
func (s *Sockets) take(key, address string) net.Listener {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, wanted, _ := net.SplitHostPort(address) // opening it reports a wrong address
	if ln := s.kept[socketKey{key, address}]; ln != nil {
		delete(s.kept, socketKey{key, address})
		return ln
	}
	for at, ln := range s.kept {
		if _, port, _ := net.SplitHostPort(ln.Addr().String()); port == wanted {
			delete(s.kept, at)
			_ = ln.Close()
		}
	}
	return nil
}

// Close closes the sockets that no listener has taken. s may be nil.
func (s *Sockets) Close() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, ln := range s.kept {
		_ = ln.Close()
	}
	clear(s.kept)
}
