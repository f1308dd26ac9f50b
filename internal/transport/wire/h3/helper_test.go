package h3

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"go.uber.org/goleak"

	"weir/internal/transport/certificate"
	"weir/internal/transport/web"
)

// soon is how long a test waits for what takes a moment on a quiet machine.
const soon = 30 * time.Second

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "24") // these tests wait for a clock, not for a core
	goleak.VerifyTestMain(m)
}

func selfSigned() (*tls.Config, error) {
	template := &x509.Certificate{DNSNames: []string{"weir.example"}, NotAfter: time.Now().Add(time.Hour)}
	pair, err := certificate.New(template, nil)
	c := &tls.Config{Certificates: []tls.Certificate{pair.TLS}}
	c.SetSessionTicketKeys([][32]byte{{1}})
	return c, err
}

// A running server is one that a test started.
type running struct {
	*Server
	t    *testing.T
	addr string
	stop func()
}

func start(t *testing.T, o Options) *running {
	t.Helper()
	config, err := selfSigned()
	if err != nil {
		t.Fatal(err)
	}
	o.Config = func() *tls.Config { return config }
	if o.Handler == nil {
		o.Handler = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(200, "ok"), nil })
	}
	s, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	socket := udp(t)
	served := make(chan struct{})
	go func() {
		defer close(served)
		if err := s.Serve(socket); err != nil {
			t.Errorf("Serve: %v", err)
		}
	}()
	r := &running{Server: s, t: t, addr: socket.LocalAddr().String(), stop: func() {
		ctx, cancel := context.WithTimeout(context.Background(), soon)
		defer cancel()
		if err := s.Shutdown(ctx); err != nil {
			t.Errorf("Shutdown: %v", err)
		}
		<-served
	}}
	t.Cleanup(r.stop)
	return r
}

func udp(t *testing.T) net.PacketConn {
	t.Helper()
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Close() })
	return socket
}

func clientConfig() *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, ServerName: "weir.example", NextProtos: []string{"h3"}}
}

// A client is one connection.
type client struct {
	*http3.ClientConn
	qc *quic.Conn
}

func (r *running) try(config *quic.Config) (*client, error) {
	if config == nil {
		config = new(quic.Config)
	}
	config.HandshakeIdleTimeout = soon
	qc, err := quic.DialAddr(r.t.Context(), r.addr, clientConfig(), config)
	if err != nil {
		return nil, err
	}
	r.t.Cleanup(func() { closeWith(qc, http3.ErrCodeNoError) })
	return &client{new(http3.Transport).NewClientConn(qc), qc}, nil
}

func (r *running) dial(config *quic.Config) *client {
	r.t.Helper()
	c, err := r.try(config)
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

// serves reports whether a new connection gets a response.
func (r *running) serves() bool {
	c, err := r.try(nil)
	return err == nil && c.status("/") == http.StatusOK
}

func (c *client) open(ctx context.Context, path string, header ...string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://weir.example"+path, nil)
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Add(header[i], header[i+1])
	}
	return c.RoundTrip(req)
}

// status returns that of a whole response; 0: there was none.
func (c *client) status(path string, header ...string) int {
	resp, err := c.open(context.Background(), path, header...)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return 0
	}
	return resp.StatusCode
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(soon); !ok(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited %v for %s", soon, what)
		}
	}
}

// reaches waits until a metric has a value.
func reaches(t *testing.T, what string, m prometheus.Collector, want float64) {
	t.Helper()
	eventually(t, what, func() bool { return testutil.ToFloat64(m) == want })
}
