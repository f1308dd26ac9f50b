package tunnel

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

const echoService Service = "weir/echo"

var errUnwelcome = errors.New("not welcome")

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A machine is an endpoint on loopback that sends back what it receives.
type machine struct {
	*Endpoint
	key, address string
	echo         net.Listener
	refusals     chan error
	unwelcome    sync.Map // by key
}

func newMachine(t testing.TB) *machine {
	key := NewKey()
	config, err := key.Config()
	must(t, err)
	m := &machine{key: key.Fingerprint(), refusals: make(chan error, 8)}
	m.Endpoint = New(Options{Config: func(Service) *tls.Config { return config },
		Refused: func(_ net.Addr, _ Service, err error) { m.refusals <- err },
		Admit: func(_ context.Context, key string, _ Service) error {
			if _, found := m.unwelcome.Load(key); found {
				return errUnwelcome
			}
			return nil
		}})
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	m.address, m.echo = socket.Addr().String(), m.Listen(echoService)
	var running sync.WaitGroup
	running.Go(func() { m.Serve(socket) })
	running.Go(func() {
		for {
			c, err := m.echo.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				defer c.Close()
				_, _ = io.Copy(c, c)
			})
		}
	})
	t.Cleanup(func() {
		socket.Close()
		m.echo.Close()
		m.Disconnect(func(string) bool { return true })
		running.Wait()
	})
	return m
}

// A tap keeps what is written to a socket.
type tap struct {
	net.Conn
	seen bytes.Buffer
}

func (t *tap) Write(p []byte) (int, error) {
	t.seen.Write(p)
	return t.Conn.Write(p)
}

// call connects to another machine, which it expects to have a key.
func (m *machine) call(t testing.TB, to *machine, key string) (net.Conn, *tap, error) {
	socket, err := net.Dial("tcp", to.address)
	must(t, err)
	wire := &tap{Conn: socket}
	c, err := Route{From: m.Endpoint, Address: to.address, Key: key, Service: echoService}.Open(t.Context(), wire)
	return c, wire, err
}

func roundTrip(c net.Conn, text string) error {
	sent := make(chan error, 1)
	go func() {
		_, err := io.WriteString(c, text)
		sent <- err
	}()
	got := make([]byte, len(text))
	_, err := io.ReadFull(c, got)
	if err == nil && string(got) != text {
		err = errors.New("other bytes came back")
	}
	if failure := <-sent; err == nil {
		return failure
	}
	return err
}

func TestATunnelCarriesAllBytesAndShowsNone(t *testing.T) {
	edge, origin := newMachine(t), newMachine(t)
	c, wire, err := edge.call(t, origin, origin.key)
	must(t, err)
	must(t, roundTrip(c, strings.Repeat("a content key ", 50_000)))
	if wire.seen.Len() < 700_000 || bytes.Contains(wire.seen.Bytes(), []byte("content key")) {
		t.Errorf("%d bytes were sent, in the clear or too few", wire.seen.Len())
	}
}

func TestAClientRefusesAnotherMachineAtTheAddress(t *testing.T) {
	edge, origin := newMachine(t), newMachine(t)
	if _, _, err := edge.call(t, origin, NewKey().Fingerprint()); !errors.Is(err, errOtherKey) {
		t.Error(err)
	}
}

func TestAMachineThatIsNotAdmittedGetsNothing(t *testing.T) {
	edge, origin := newMachine(t), newMachine(t)
	before, _, err := edge.call(t, origin, origin.key)
	must(t, err)
	must(t, roundTrip(before, "hello"))

	origin.unwelcome.Store(edge.key, true)
	origin.Disconnect(func(key string) bool { return key == edge.key })
	if roundTrip(before, "hello") == nil {
		t.Error("its open connection still works")
	}
	after, _, err := edge.call(t, origin, origin.key)
	must(t, err)
	if _, err := after.Read(make([]byte, 1)); !errors.Is(err, errRefused) {
		t.Errorf("a new connection: %v", err)
	}
	if err := <-origin.refusals; !errors.Is(err, errUnwelcome) {
		t.Errorf("the refusal is reported as %v", err)
	}
}

// A pair and an edge turn to another origin as soon as a connection fails.
func TestAServiceWithoutAListenerFailsLikeAClosedPort(t *testing.T) {
	edge, origin := newMachine(t), newMachine(t)
	must(t, origin.echo.Close())
	_, _, err := edge.call(t, origin, origin.key)
	if e, ok := errors.AsType[*net.OpError](err); !ok || e.Op != "dial" || !errors.Is(err, errNotOffered) || len(origin.refusals) > 0 {
		t.Errorf("%v, with %d refusals", err, len(origin.refusals))
	}
}

func TestPlainHTTPIsRefusedAndReported(t *testing.T) {
	origin := newMachine(t)
	c, err := net.Dial("tcp", origin.address)
	must(t, err)
	defer c.Close()
	_, err = io.WriteString(c, "GET /live/news/index.m3u8 HTTP/1.1\r\n\r\n")
	must(t, err)
	if err := <-origin.refusals; !errors.Is(err, ErrNoKey) {
		t.Error(err)
	}
}

func TestTheOldestSilentConnectionMakesRoom(t *testing.T) {
	edge, origin := newMachine(t), newMachine(t)
	oldest, stranger := net.Pipe()
	origin.enter(oldest)
	for range maxHandshakes - 1 {
		silent, _ := net.Pipe()
		origin.enter(silent)
	}
	c, _, err := edge.call(t, origin, origin.key)
	must(t, err)
	must(t, roundTrip(c, "hello"))
	_ = stranger.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := stranger.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the oldest is not closed: %v", err)
	}
}
