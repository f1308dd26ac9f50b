package listen

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync"

	"weir/internal/base/lru"
)

// A ConnLimit bounds the connections of an [http.Server]. A new one displaces the one that has waited longest for a
// request, so clients that close nothing keep nobody out. It is refused only while all others have requests.
type ConnLimit struct {
	most   int
	closed func(displaced bool)

	mu      sync.Mutex // guards what follows
	waiting *lru.List[net.Conn, struct{}]
	busy    map[net.Conn]struct{}
}

// NewConnLimit returns a limit that calls closed for each connection that it displaces or refuses.
func NewConnLimit(most int, closed func(displaced bool)) *ConnLimit {
	return &ConnLimit{most: most, closed: closed, waiting: lru.New[net.Conn, struct{}](), busy: map[net.Conn]struct{}{}}
}

// Track is for [http.Server.ConnState].
func (l *ConnLimit) Track(c net.Conn, s http.ConnState) {
	surplus := l.move(c, s)
	if surplus == nil {
		return
	}
	l.closed(surplus != c)
	if secure, ok := surplus.(*tls.Conn); ok {
		surplus = secure.NetConn() // an alert to a client that does not read would hold up the listener
	}
	_ = surplus.Close() // its client may have done so
}

// move notes a connection's state, and returns the connection that is one too many; nil: none is.
func (l *ConnLimit) move(c net.Conn, s http.ConnState) (surplus net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, wasBusy := l.busy[c]
	delete(l.busy, c)
	wasWaiting := l.waiting.Remove(c)
	switch {
	case s != http.StateNew && !wasBusy && !wasWaiting: // it is closed already
	case s == http.StateActive:
		l.busy[c] = struct{}{}
	case s == http.StateNew, s == http.StateIdle:
		l.waiting.Add(c, struct{}{})
	}
	if l.waiting.Len()+len(l.busy) > l.most {
		surplus, _, _ = l.waiting.RemoveOldest()
	}
	return surplus
}
