// Package outside decides whether this process may have an effect beyond itself.
//
// It promises that after [Close] every caller is refused, but for connections to the process's own origin. That is how a
// restored copy runs for a trial. Whatever dials asks here, which internal/lint checks, so the rule holds for each address
// that a config key or a record may ever name. Parts that act without a socket of their own call [Check].
//
// This is the one state that all nodes of a process share: it must reach every dialer without being passed to it. So a test
// of a trial copy starts a process.
package outside

import (
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
)

// ErrTrial is why a trial copy refuses.
var ErrTrial = errors.New("a trial copy reaches nothing outside itself")

var process gate

type gate struct {
	closed atomic.Bool
	own    sync.Map // has the addresses that stay open
}

// Close shuts the process off, until it ends.
func Close() { process.closed.Store(true) }

// AddOwn keeps an address open at which this process listens, as in 127.0.0.1:8080.
func AddOwn(address string) { process.own.Store(address, true) }

// IsClosed reports whether the process is a trial copy.
func IsClosed() bool { return process.closed.Load() }

// Check returns [ErrTrial] if it is.
func Check() error {
	if IsClosed() {
		return ErrTrial
	}
	return nil
}

// CheckAddress returns why the process must not connect to an address.
func CheckAddress(address string) error {
	if _, isOwn := process.own.Load(address); isOwn {
		return nil
	}
	return Check()
}

// Control is [CheckAddress] for a [net.Dialer].
func Control(_, address string, _ syscall.RawConn) error { return CheckAddress(address) }
