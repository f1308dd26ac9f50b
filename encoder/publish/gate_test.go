package publish

import (
	"net"
	"testing"
)

// An origin for many channels admits that many publishers, and no more clients without a key than a small one.
func TestHandshakesHaveALimitOfTheirOwn(t *testing.T) {
	g := gate{most: 10_000}
	for i := range 300 {
		c := new(net.TCPConn)
		if oldest, ok := g.enter(c); !ok || oldest != nil || !g.promote(c) {
			t.Fatalf("publisher %d found no room", i)
		}
	}
	var idle []net.Conn
	for i := range 300 {
		idle = append(idle, new(net.TCPConn))
		var want net.Conn
		if i >= 200 {
			want = idle[i-200]
		}
		if oldest, ok := g.enter(idle[i]); !ok || oldest != want {
			t.Fatalf("connection %d: let in %v, evicts another %v", i, ok, oldest != nil)
		}
	}
}
