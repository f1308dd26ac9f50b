package lines

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"weir/bench/internal/fixture/tun"
)

// addresses counts the viewers' addresses. None is used twice, so the server's kernel knows nothing of a new line.
var addresses atomic.Int32

// A line is a viewer's network namespace, and its link to the servers.
type line struct {
	*link
	t       testing.TB
	name    string // of the namespace, and of the servers' device
	device  string // the viewer's
	address string
	close   func()
}

// newLine makes a line that lasts until it is closed or the test ends.
func newLine(t testing.TB, tr *trace) *line {
	t.Helper()
	number, address := newAddress()
	l := &line{t: t, name: fmt.Sprint("line", number), device: fmt.Sprint("viewer", number), address: address}
	server, err := tun.Open(l.name)
	must(t, err)
	viewer, err := tun.Open(l.device)
	must(t, err)
	must(t, ip("netns add "+l.name, "link set "+l.device+" netns "+l.name, "link set "+l.name+" up"))
	l.connect(address)
	must(t, ip("-n "+l.name+" link set lo up", "-n "+l.name+" link set "+l.device+" up"))

	l.link = newLink(tr, server, viewer)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { l.run(ctx) })
	l.close = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		must(t, ip("netns del "+l.name))
	})
	t.Cleanup(l.close)
	return l
}

func newAddress() (number int32, address string) {
	number = addresses.Add(1)
	return number, fmt.Sprintf("198.19.%d.%d", number/256, number%256)
}

// connect gives the viewer an address, which reaches nothing but the servers.
func (l *line) connect(address string) {
	l.t.Helper()
	must(l.t, ip("route add "+address+" dev "+l.name, l.addressCommand("add", address)))
}

// changeAddress moves the viewer to another address, as from Wi-Fi to a mobile network. Packets to the old one are lost.
func (l *line) changeAddress() {
	l.t.Helper()
	must(l.t, ip(l.addressCommand("del", l.address)))
	_, l.address = newAddress()
	l.connect(l.address)
}

func (l *line) addressCommand(verb, address string) string {
	return fmt.Sprintf("-n %s addr %s %s peer %s dev %s", l.name, verb, address, serverAddress, l.device)
}
