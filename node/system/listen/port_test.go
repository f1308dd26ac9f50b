package listen

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/fixture/testport"
)

// A fakeTunnel is a socket on loopback, with a switch for the plain port.
type fakeTunnel struct {
	socket net.Listener

	mu      sync.Mutex
	needed  bool
	changed chan struct{}
}

func (f *fakeTunnel) Listen() net.Listener { return f.socket }

func (f *fakeTunnel) NeedsPlain() (bool, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.needed, f.changed
}

func (f *fakeTunnel) need(plain bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	close(f.changed)
	f.needed, f.changed = plain, make(chan struct{})
}

// awaitResponse waits until a request to an address gets a body or an error that has some text.
func awaitResponse(t *testing.T, address, want string) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	request := func() string {
		resp, err := client.Get("http://" + address)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return string(body)
	}
	for end := time.Now().Add(time.Minute); !strings.Contains(request(), want); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("got %s, want %s", request(), want)
		}
	}
}

func TestAPlainPortIsOpenOnlyWhileItIsNeeded(t *testing.T) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tunnel := &fakeTunnel{socket: socket, changed: make(chan struct{})}
	address := (&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: testport.Reserve(t, "127.0.0.1", 1)[0]}).String()
	p, err := OpenPort(Options{Key: "cluster.peers", Address: address}, tunnel)
	if err == nil {
		err = p.Replace(func(plain bool) (Server, error) {
			return answering(t, map[bool]string{true: "plain", false: "tunnelled"}[plain]), nil
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error)
	go func() { served <- p.Serve() }()
	for _, needed := range []bool{false, true, false, true} {
		tunnel.need(needed)
		awaitResponse(t, address, map[bool]string{true: "plain", false: "refused"}[needed])
		awaitResponse(t, socket.Addr().String(), "tunnelled")
	}
	if err := p.Shutdown(context.Background()); err != nil || <-served != nil {
		t.Error(err)
	}
	awaitResponse(t, address, "refused")
}
