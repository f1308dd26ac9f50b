package crowd

import (
	"crypto/tls"
	"net"
	"net/http/httptest"
	"testing"
)

// A server without post-quantum keys, such as an older nginx, must not be measured with a dearer curve than browsers ask for.
func TestViewersOfferTheKeySharesOfBrowsers(t *testing.T) {
	f := func(want tls.CurveID, supported ...tls.CurveID) {
		t.Helper()
		server := httptest.NewUnstartedServer(nil)
		server.TLS = &tls.Config{CurvePreferences: supported}
		server.StartTLS()
		defer server.Close()
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		var v viewer
		if err := v.handshake(conn, TLS, nil); err != nil {
			t.Fatal(err)
		}
		if state := v.rw.(*tls.Conn).ConnectionState(); state.CurveID != want || state.HelloRetryRequest {
			t.Errorf("of %v: %v, retried %v; want %v at once", supported, state.CurveID, state.HelloRetryRequest, want)
		}
	}
	f(tls.X25519MLKEM768, tls.X25519MLKEM768, tls.X25519, tls.CurveP384)
	f(tls.X25519, tls.X25519, tls.CurveP384)
}
