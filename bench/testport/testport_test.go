package testport

import (
	"fmt"
	"net"
	"testing"
)

// Two tests that run side by side never get the same port, although nothing listens on it yet.
func TestAPortIsReservedUntilItsTestEnds(t *testing.T) {
	var port int
	t.Run("holder", func(t *testing.T) {
		port = Reserve(t, "127.0.0.1", 1)[0]
		if lease, err := reserve("127.0.0.1", port); err == nil {
			_ = lease.Close()
			t.Errorf("port %d was reserved twice", port)
		}
	})
	lease, err := reserve("127.0.0.1", port)
	if err != nil {
		t.Fatalf("port %d is still held: %v", port, err)
	}
	_ = lease.Close()
}

// A process that has outlived its test keeps its port.
func TestAPortInUseIsNotReserved(t *testing.T) {
	var port int
	var l net.Listener
	var err error
	t.Run("holder", func(t *testing.T) {
		port = Reserve(t, "127.0.0.1", 1)[0]
		l, err = net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if lease, err := reserve("127.0.0.1", port); err == nil {
		_ = lease.Close()
		t.Errorf("port %d was reserved while it is in use", port)
	}
}
