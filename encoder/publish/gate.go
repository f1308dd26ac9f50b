package publish

import (
	"net"
	"slices"
	"sync"
)

// maxHandshakes limits the connections that have not sent a key yet, however many publishers are allowed.
const maxHandshakes = 200

// A gate limits the number of connections, and of those in the handshake. At either limit it evicts the oldest
// connection that is still in the handshake, so that idle connections cannot lock publishers out.
type gate struct {
	most int

	mu         sync.Mutex // guards what follows
	pending    []net.Conn // in the handshake, oldest first
	publishers int        // authenticated connections
}

// enter reports whether there is room for a connection, and returns the one that has to be closed for it.
func (g *gate) enter(c net.Conn) (oldest net.Conn, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.pending)+g.publishers >= g.most || len(g.pending) >= maxHandshakes {
		if len(g.pending) == 0 {
			return nil, false
		}
		oldest = g.pending[0]
		g.pending = slices.Delete(g.pending, 0, 1)
	}
	g.pending = append(g.pending, c)
	return oldest, true
}

// promote counts a connection as a publisher, or returns false if it was evicted. After true, the caller must call
// leave.
func (g *gate) promote(c net.Conn) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.forget(c) {
		return false
	}
	g.publishers++
	return true
}

// leave frees a publisher's slot.
func (g *gate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.publishers--
}

// giveUp frees the slot of a connection that did not authenticate.
func (g *gate) giveUp(c net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forget(c)
}

// forget takes a connection off the list. Callers hold g.mu.
func (g *gate) forget(c net.Conn) bool {
	i := slices.Index(g.pending, c)
	if i < 0 {
		return false
	}
	g.pending = slices.Delete(g.pending, i, i+1)
	return true
}
