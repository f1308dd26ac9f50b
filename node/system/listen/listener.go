// Package listen keeps listeners open while a reload replaces the server or
// the certificates behind them, and while a restart replaces the process.
//
// It promises that no connection is refused or lost between two servers, that a
// request ends with the server it started with, and that all that can fail fails
// before anything changes.
package listen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"sync"
)

// Options configures a listener. Key and Address must be given.
type Options struct {
	Key       string // config key of the address, for errors and the log
	Address   string
	SharePort bool         // other processes may listen on the same port
	Closed    bool         // a [Port] never opens its socket
	Sockets   *Sockets     // may have the socket already, and keeps it; nil: it ends with the listener
	Log       *slog.Logger // nil: discard
}

// A Server accepts connections until it is shut down, as an http.Server does.
type Server interface {
	Serve(net.Listener) error
	Shutdown(context.Context) error
}

// A Listener keeps a TCP address open while the server behind it is replaced:
// each server accepts from a duplicate of the one listening socket, so that no
// connection is refused or lost between the old and the new.
type Listener struct {
	key     string
	log     *slog.Logger
	socket  *net.TCPListener // nil: its connections come through tunnel
	release func()           // of socket, in Options.Sockets
	tunnel  Tunnel
	failed  chan error    // holds that the server ended by itself
	done    chan struct{} // closed by Shutdown

	replaced  sync.WaitGroup  // servers that still finish their requests
	finishing context.Context // of theirs
	cutOff    context.CancelFunc

	mu        sync.Mutex // guards what follows
	serving   bool       // Serve was called
	closed    bool
	current   Server       // nil: none yet
	duplicate net.Listener // of socket, which current accepts from
	running   sync.WaitGroup
}

// An AddressError says that an address cannot be opened, and that another would help.
type AddressError struct {
	Key       string // config key of the address
	SharePort bool
	Err       error
}

func (e *AddressError) Error() string {
	advice := "a free address of this machine"
	if e.SharePort {
		advice += ", or to one where all processes that listen run as the same user with share_port"
	}
	return fmt.Sprintf("%s: %v (set %[1]s to %[3]s)", e.Key, e.Err, advice)
}

func (e *AddressError) Unwrap() error { return e.Err }

// Open opens the address. Connections wait until there is a server and Serve is called.
func Open(o Options) (*Listener, error) {
	ln, release, err := o.Sockets.listenTCP(socketID{Network: "tcp", Key: o.Key, Address: o.Address, Shared: o.SharePort})
	switch {
	case errors.Is(err, errNotShared), errors.Is(err, fs.ErrPermission): // another free address would not help
		return nil, fmt.Errorf("%s: %w", o.Key, err)
	case err != nil:
		return nil, &AddressError{Key: o.Key, SharePort: o.SharePort, Err: err}
	}
	l := newListener(o)
	l.socket, l.release = ln, release
	return l, nil
}

func newListener(o Options) *Listener {
	l := &Listener{key: o.Key, log: o.Log, failed: make(chan error, 1), done: make(chan struct{})}
	l.log = cmp.Or(l.log, slog.New(slog.DiscardHandler))
	l.finishing, l.cutOff = context.WithCancel(context.Background())
	return l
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

// Addr returns the address, with the real port where port 0 was configured.
func (l *Listener) Addr() string { return l.socket.Addr().String() }

// Serve accepts connections until Shutdown is called, and returns nil then, or until the current
// server ends by itself.
func (l *Listener) Serve() error {
	l.mu.Lock()
	l.serving = true
	if l.current != nil && !l.closed {
		l.run(l.current, l.duplicate)
	}
	l.mu.Unlock()
	select {
	case err := <-l.failed:
		return err
	case <-l.done:
		return nil
	}
}

// run has s accept connections. The caller holds l.mu.
func (l *Listener) run(s Server, duplicate net.Listener) {
	l.running.Go(func() {
		err := s.Serve(duplicate)
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.current == s && !l.closed { // it was not shut down: a failure, whatever it returns
			select {
			case l.failed <- fmt.Errorf("%s: no more connections are accepted: %w", l.key, cmp.Or(err, net.ErrClosed)):
			default:
			}
		}
	})
}

// Prepare makes s ready to take the place of the current server, if there is one. All that can fail
// fails here, as where no more files may be opened.
func (l *Listener) Prepare(s Server) (*Replacement, error) {
	if l.socket == nil {
		return &Replacement{l, s, l.tunnel.Listen()}, nil
	}
	duplicate, err := l.duplicateSocket()
	if err != nil {
		return nil, err
	}
	return &Replacement{l, s, duplicate}, nil
}

// Replace puts s in the place of the current server, if there is one.
func (l *Listener) Replace(s Server) error {
	r, err := l.Prepare(s)
	if err == nil {
		r.Commit()
	}
	return err
}

// Shutdown stops accepting, and waits for requests in flight until ctx is done. A second call does
// nothing.
func (l *Listener) Shutdown(ctx context.Context) error {
	l.mu.Lock()
	closed, s, duplicate := l.closed, l.current, l.duplicate
	l.closed = true
	l.mu.Unlock()
	if closed {
		return nil
	}
	defer l.cutOff()
	defer context.AfterFunc(ctx, l.cutOff)() // servers that were replaced have as long as the current one
	var err error
	if l.socket != nil {
		l.release()
		err = l.socket.Close()
	}
	if s != nil {
		err = errors.Join(err, shutdown(ctx, s, duplicate))
	}
	l.running.Wait()
	l.replaced.Wait()
	close(l.done)
	return err
}

// shutdown ends a server and closes its listener, which a server that never served does not.
func shutdown(ctx context.Context, s Server, ln net.Listener) error {
	err := s.Shutdown(ctx)
	_ = ln.Close()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// A Replacement is a server that is ready to take its place behind a listener. Either Commit or
// Discard must be called.
type Replacement struct {
	l         *Listener
	next      Server
	duplicate net.Listener
}

// Discard frees what Prepare opened.
func (r *Replacement) Discard() { _ = r.duplicate.Close() }

// Commit puts the server in place. Requests in flight end with the server they started with, however
// long that takes: the download of a video may take hours. Idle connections are closed, and players
// open new ones.
func (r *Replacement) Commit() {
	l := r.l
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		r.Discard()
		return
	}
	former, formerSocket := l.current, l.duplicate
	l.current, l.duplicate = r.next, r.duplicate
	if l.serving {
		l.run(r.next, r.duplicate)
	}
	if former == nil {
		return
	}
	_ = formerSocket.Close() // the former server accepts no more, the new one does already
	l.replaced.Go(func() {
		if err := shutdown(l.finishing, former, formerSocket); err != nil {
			l.log.Warn("stopping: requests in flight since before a reload were cut off after drain.timeout", "listener", l.key)
		}
	})
}
