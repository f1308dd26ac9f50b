package admin

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// A movedListener seems to listen on 192.0.2.1, and its clients seem to come from an address.
type movedListener struct {
	net.Listener
	from string
}

type movedConn struct {
	net.Conn
	from string
}

func (l movedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return movedConn{c, l.from}, err
}

func (c movedConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.from), Port: 1} }
func (movedConn) LocalAddr() net.Addr    { return &net.TCPAddr{IP: net.ParseIP("192.0.2.1"), Port: 2} }

// With a certificate, only this machine may use plain HTTP. A client that says nothing holds up no other.
func TestOtherMachinesMustUseTLS(t *testing.T) {
	example := httptest.NewTLSServer(nil) // for its certificate, and a client that trusts it
	defer example.Close()
	for from, plain := range map[string]int{"127.0.0.1": 200, "192.0.2.1": 200, "192.0.2.7": 400} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ln = movedListener{ln, from}
		o := anOrigin(new(Access))
		o.TLS = func() *tls.Config { return example.TLS }
		s := listener(o)
		go s.Serve(ln)
		defer s.http.Close()
		silent, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		for scheme, want := range map[string]int{"http": plain, "https": http.StatusOK} {
			resp, err := example.Client().Get(scheme + "://" + ln.Addr().String() + "/-/healthy")
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("%s from %s: %d, want %d", scheme, from, resp.StatusCode, want)
			}
		}
	}
}
