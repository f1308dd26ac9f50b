package listen

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"

	"weir/internal/transport/fdstore"
)

// Sockets opens the listening sockets of a node, and keeps a duplicate of each in a store. So they stay open through a
// restart or a crash, and connections wait in them for the next node. A nil Sockets only opens them.
type Sockets struct {
	store     *fdstore.Store
	log       *slog.Logger
	inherited bool

	mu        sync.Mutex // guards what follows
	unclaimed []*socket  // inherited, in the order in which they were opened
	open      []*socket
	sharing   bool // the store follows open
	kept      bool // the store is as the next node will find it
	forsaken  bool // no node follows that could serve them
	carried   map[string]func() []byte
}

// socketItem is the name of a socket in the store.
const socketItem = "socket"

// A socketID says which socket a config asks for. It is the state of a socket in the store, which other releases read.
type socketID struct {
	Network string `json:"network"`
	Key     string `json:"key"`
	Address string `json:"address"` // as it is configured
	Shared  bool   `json:"shared,omitempty"`
}

type socket struct {
	id   socketID
	file *os.File
}

// Inherit takes the sockets that the node before has left in store. It returns nil if store is nil.
func Inherit(store *fdstore.Store, log *slog.Logger) *Sockets {
	if store == nil {
		return nil
	}
	s := &Sockets{store: store, log: log, carried: map[string]func() []byte{}}
	for _, item := range store.Take(socketItem) {
		one := &socket{file: item.File}
		if err := json.Unmarshal(item.State, &one.id); err != nil {
			log.Warn("an inherited socket is not understood, and is closed", "error", err)
			_ = item.File.Close()
			continue
		}
		s.unclaimed = append(s.unclaimed, one)
	}
	s.inherited = len(s.unclaimed) > 0
	return s
}

// Inherited reports whether the node before has left any socket, in which connections may wait.
func (s *Sockets) Inherited() bool { return s != nil && s.inherited }

// Listen returns the TCP socket for the address of a config key. Closing it closes the port.
func (s *Sockets) Listen(key, address string) (net.Listener, error) {
	ln, release, err := s.listenTCP(socketID{Network: "tcp", Key: key, Address: address})
	if err != nil {
		return nil, err
	}
	return releasing{ln, release}, nil
}

type releasing struct {
	net.Listener
	release func()
}

func (l releasing) Close() error {
	l.release()
	return l.Listener.Close()
}

func (s *Sockets) listenTCP(id socketID) (_ *net.TCPListener, release func(), _ error) {
	return openSocket[*net.TCPListener](s, id, net.FileListener, func() (net.Listener, error) {
		return socketConfig(id.Shared).Listen(context.Background(), id.Network, id.Address)
	})
}

// ListenUDP returns the UDP socket for the address of a config key. The port closes with the socket and a call of release.
func (s *Sockets) ListenUDP(key, address string) (_ *net.UDPConn, release func(), _ error) {
	return openSocket[*net.UDPConn](s, socketID{Network: "udp", Key: key, Address: address}, net.FilePacketConn, func() (net.PacketConn, error) {
		return net.ListenPacket("udp", address)
	})
}

// A filer is a socket of package net.
type filer interface {
	File() (*os.File, error)
	Close() error
}

// openSocket returns the inherited socket of id, or else a new one.
func openSocket[S filer, I any](s *Sockets, id socketID, adopt func(*os.File) (I, error), bind func() (I, error)) (own S, release func(), err error) {
	var opened I
	if f := s.claim(id); f != nil {
		opened, err = adopt(f)
		_ = f.Close()
	} else {
		opened, err = bind()
	}
	if err != nil {
		return own, nil, err
	}
	own = any(opened).(S)
	if s == nil {
		return own, func() {}, nil
	}
	f, err := own.File()
	if err != nil {
		return own, nil, errors.Join(err, own.Close())
	}
	return own, s.add(&socket{id, f}), nil
}

// claim returns the inherited socket of id. If there is none, it closes those that have the port for another address or key.
func (s *Sockets) claim(id socketID) *os.File {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.unclaimed, func(one *socket) bool { return one.id == id }); i >= 0 {
		f := s.unclaimed[i].file
		s.unclaimed = slices.Delete(s.unclaimed, i, i+1)
		return f
	}
	s.unclaimed = slices.DeleteFunc(s.unclaimed, func(one *socket) bool {
		inTheWay := one.id.Network == id.Network && id.port() != "0" && one.id.port() == id.port()
		if inTheWay {
			_ = one.file.Close()
		}
		return inTheWay
	})
	return nil
}

func (id socketID) port() string {
	_, port, _ := net.SplitHostPort(id.Address) // opening it reports a wrong address
	return port
}

func (s *Sockets) add(one *socket) (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = append(s.open, one)
	s.follow()
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.open = slices.DeleteFunc(s.open, func(other *socket) bool { return other == one })
		_ = one.file.Close()
		s.follow()
	})
}

// follow brings the store up to date. The caller holds s.mu.
func (s *Sockets) follow() {
	if !s.sharing {
		return
	}
	if err := s.put(); err != nil {
		s.log.Warn("the ports would close at a crash", "error", err)
	}
}

// put replaces the sockets in the store by the open ones. The caller holds s.mu.
func (s *Sockets) put() error {
	if err := s.store.Reclaim(); err != nil {
		return err
	}
	fdstore.CloseFiles(s.store.Take(socketItem))
	if s.forsaken {
		return nil
	}
	var items []fdstore.Item
	for _, one := range slices.Concat(s.open, s.unclaimed) {
		state, err := json.Marshal(one.id)
		if err != nil {
			return err
		}
		items = append(items, fdstore.Item{Name: socketItem, File: one.file, State: state})
	}
	return s.store.Put(items...)
}

// Share has the store hold all sockets from now on, until each is closed. A node calls it only when it serves, so that one
// which cannot start refuses connections, and clients go elsewhere. After Keep it does nothing.
func (s *Sockets) Share() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sharing = !s.kept && !s.forsaken
	s.follow()
}

// Keep leaves all sockets in the store for the next node, also when this one closes them. After Forsake it leaves only
// what is carried.
func (s *Sockets) Keep() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sharing, s.kept = false, true
	if err := s.put(); err != nil {
		return err
	}
	var items []fdstore.Item
	for name, state := range s.carried {
		items = append(items, fdstore.Item{Name: name, State: state()})
	}
	return s.store.Put(items...)
}

// Forsake takes all sockets out of the store for good, so that each port closes with its listener. It is for a node
// whose successor could not serve them.
func (s *Sockets) Forsake() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sharing, s.forsaken = false, true
	return s.put()
}

// Forsaken reports whether Forsake or Refuse was called.
func (s *Sockets) Forsaken() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.forsaken
}

// Refuse is Forsake, and has the ports refuse connections at once, while a node that hangs still holds their sockets.
// Its listeners then fail.
func (s *Sockets) Refuse() error {
	err := s.Forsake()
	s.CloseUnclaimed()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.open {
		if raw, closed := one.file.SyscallConn(); closed == nil && one.id.Network == "tcp" {
			// On Linux this ends the listening of all duplicates. It fails only if that has ended before.
			err = errors.Join(err, raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RD) }))
		}
	}
	return err
}

// Carry has Keep pass some state to the next node, and returns what the node before has passed under that name.
func (s *Sockets) Carry(name string, state func() []byte) (former []byte) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.carried[name] = state
	for _, item := range s.store.Take(name) {
		former = item.State
	}
	return former
}

// CloseUnclaimed closes the inherited sockets that the config no longer asks for.
func (s *Sockets) CloseUnclaimed() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.unclaimed {
		_ = one.file.Close()
	}
	s.unclaimed = nil
	s.follow()
}
