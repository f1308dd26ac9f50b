package listen

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"testing"

	"weir/internal/transport/fdstore"
)

// nextNode returns the sockets of a node that inherits store.
func nextNode(t *testing.T, store *fdstore.Store) *Sockets {
	t.Helper()
	if err := store.Reclaim(); err != nil {
		t.Fatal(err)
	}
	return Inherit(store, slog.New(slog.DiscardHandler))
}

func newStore(t *testing.T) *fdstore.Store {
	t.Helper()
	store, err := fdstore.New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return store
}

func listenAt(t *testing.T, s *Sockets, key, address string) net.Listener {
	t.Helper()
	ln, err := s.Listen(key, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	return ln
}

func isOpen(ln net.Listener) bool {
	c, err := net.Dial("tcp", ln.Addr().String())
	if err == nil {
		_ = c.Close()
	}
	return err == nil
}

func TestAStopClosesAPortAndARestartKeepsIt(t *testing.T) {
	store := newStore(t)
	first := nextNode(t, store)
	stopped, kept, dropped := listenAt(t, first, "a", "127.0.0.1:0"), listenAt(t, first, "b", "127.0.0.1:0"), listenAt(t, first, "c", "127.0.0.1:0")
	first.Share()
	_ = stopped.Close()
	if isOpen(stopped) {
		t.Error("the store holds a port that the node has closed")
	}
	if err := first.Keep(); err != nil {
		t.Fatal(err)
	}
	first.Share() // as in a node that restarts just after its start
	_, _ = kept.Close(), dropped.Close()
	if !isOpen(kept) || !isOpen(dropped) {
		t.Fatal("a connection is refused between two nodes")
	}

	second := nextNode(t, store)
	ln := listenAt(t, second, "b", "127.0.0.1:0")
	if ln.Addr().String() != kept.Addr().String() {
		t.Fatalf("the next node listens at %v, not at %v", ln.Addr(), kept.Addr())
	}
	second.Share()
	second.CloseUnclaimed()
	if isOpen(dropped) {
		t.Error("connections hang in a port that the config no longer has")
	}
}

// The operator has given a port to another key.
func TestAnInheritedSocketGivesWayToAnotherOnItsPort(t *testing.T) {
	store := newStore(t)
	free := listenAt(t, nil, "", "127.0.0.1:0")
	_ = free.Close()
	first := nextNode(t, store)
	old := listenAt(t, first, "a", free.Addr().String())
	if err := first.Keep(); err != nil {
		t.Fatal(err)
	}
	_ = old.Close()
	listenAt(t, nextNode(t, store), "b", free.Addr().String())
}

func TestTicketsOpenAfterARestart(t *testing.T) {
	store := newStore(t)
	var keys [2][32]byte
	for i := range keys {
		s := nextNode(t, store)
		c, err := NewCertificates(CertificateOptions{Sockets: s, Name: "viewers", ACME: &ACME{}, Files: Files{MinVersion: tls.VersionTLS13}})
		if err != nil {
			t.Fatal(err)
		}
		c.tickets.rotate()
		keys[i] = c.tickets.random[c.tickets.period-1]
		if err := s.Keep(); err != nil {
			t.Fatal(err)
		}
	}
	if keys[0] != keys[1] || keys[0] == [32]byte{} {
		t.Error("the next node has other keys")
	}
}

// A node hangs on its disk in the middle of its start. Viewers must be refused, and not wait in its ports.
func TestPortsRefuseWhileTheirListenersAreStillOpen(t *testing.T) {
	store := newStore(t)
	first := nextNode(t, store)
	claimed, unclaimed := listenAt(t, first, "listen", "127.0.0.1:0"), listenAt(t, first, "admin.listen", "127.0.0.1:0")
	first.Carry("memo", func() []byte { return []byte("kept") })
	if err := errors.Join(first.Keep(), claimed.Close(), unclaimed.Close()); err != nil {
		t.Fatal(err)
	}
	next := nextNode(t, store)
	listenAt(t, next, "listen", "127.0.0.1:0")
	if err := errors.Join(next.Refuse(), next.Keep(), store.Strip()); err != nil {
		t.Fatal(err)
	}
	for _, ln := range []net.Listener{claimed, unclaimed} {
		if conn, err := net.Dial("tcp", ln.Addr().String()); err == nil {
			t.Error("a connection waits in a port", conn.Close())
		}
	}
	if last := nextNode(t, store); last.Inherited() || string(last.Carry("memo", nil)) != "kept" {
		t.Error("the next node should get what was carried, and no socket")
	}
}
