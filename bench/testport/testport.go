// Package testport reserves TCP ports for the processes that a test starts.
//
// It promises that no other test gets such a port until the test ends, not even while its process is restarted.
package testport

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
)

// The ports lie below the range from which a kernel picks by default. A test holds one by listening count ports above it.
const first, count = 20_000, 5_000

// Reserve returns n ports that are free on host; "": on every address.
func Reserve(t testing.TB, host string, n int) (ports []int) {
	t.Helper()
	start := rand.IntN(count)
	for i := 0; len(ports) < n; i++ {
		port := first + (start+i)%count
		lease, err := reserve(host, port)
		if err == nil {
			t.Cleanup(func() { _ = lease.Close() })
			ports = append(ports, port)
		} else if i >= count {
			t.Fatalf("only %d of %d ports are free: %v", len(ports), n, err)
		}
	}
	return ports
}

// Loopback reserves n addresses on loopback, and returns a function that yields one after the other.
func Loopback(t testing.TB, n int) func() string {
	t.Helper()
	ports := Reserve(t, "127.0.0.1", n)
	return func() string {
		port := ports[0]
		ports = ports[1:]
		return fmt.Sprint("127.0.0.1:", port)
	}
}

// reserve takes the lease first: probing a port that another test holds could keep its process from listening.
func reserve(host string, port int) (lease net.Listener, err error) {
	if lease, err = net.Listen("tcp", fmt.Sprint("127.0.0.1:", port+count)); err != nil {
		return nil, err
	}
	probe, err := net.Listen("tcp", fmt.Sprint(host, ":", port))
	if err == nil {
		err = probe.Close()
	}
	if err != nil {
		_ = lease.Close()
		return nil, err
	}
	return lease, nil
}
