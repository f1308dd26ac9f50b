package listen

import (
	"net"
	"net/http"
	"slices"
	"testing"
)

type namedConn struct {
	net.Conn
	name   string
	closed *[]string
}

func (c namedConn) Close() error {
	*c.closed = append(*c.closed, c.name)
	return nil
}

// A script that closes no connection must not keep weir status out, nor cut off a request.
func TestANewConnectionDisplacesTheOneThatHasWaitedLongest(t *testing.T) {
	var closed []string
	counts := map[bool]int{}
	l := NewConnLimit(3, func(displaced bool) { counts[displaced]++ })
	f := func(name string, s http.ConnState, want ...string) {
		t.Helper()
		closed = nil
		l.Track(namedConn{name: name, closed: &closed}, s)
		if !slices.Equal(closed, want) {
			t.Errorf("when %s is %v, %q are closed and not %q", name, s, closed, want)
		}
	}
	f("a", http.StateNew)
	f("b", http.StateNew)
	f("c", http.StateNew)
	f("a", http.StateActive)
	f("b", http.StateActive)
	f("b", http.StateIdle)
	f("d", http.StateNew, "c")
	f("c", http.StateActive) // its request had just come
	f("c", http.StateClosed)
	f("e", http.StateNew, "b")
	f("d", http.StateActive)
	f("e", http.StateActive)
	f("f", http.StateNew, "f")
	f("f", http.StateClosed)
	f("a", http.StateClosed)
	f("g", http.StateNew)
	if counts[true] != 2 || counts[false] != 1 {
		t.Errorf("%d were counted as displaced, and %d as refused", counts[true], counts[false])
	}
}
