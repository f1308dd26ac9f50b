package manual

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"weir/bench/fixture/testca"
)

const tlsPage = "docs/reference/tls.md"

// httpsWithCA returns the page's first config with a CA of the test's in the place of the public one.
func httpsWithCA(m *Machine, ca *testca.CA) string {
	text := Use(m, tlsPage, "yaml", "Certificates by ACME")
	if !strings.HasSuffix(strings.TrimSpace(text), "dir: /var/lib/weir/edge/acme") {
		m.Fatalf("the block no longer ends within tls.acme:\n%s", text)
	}
	return fmt.Sprintf("%s\n    ca: %s\n    ca_file: %s", strings.TrimSpace(text), ca.URL, ca.CAFile)
}

func TestHTTPSByACME(t *testing.T) {
	On(t, tlsPage, func(m *Machine) {
		ca := testca.Start(m, testca.Options{Dial: new(net.Dialer).DialContext})
		m.Sh("export CURL_CA_BUNDLE=" + ca.RootFile)
		m.Origin()
		m.Channel("news")
		ca.Away.Store(true)
		edge := m.Edge(httpsWithCA(m, ca))
		httpsLogged(m, edge, "no certificate from the CA")
		m.Contains(m.Get("http://127.0.0.1:9190/-/ready"), "tv.example.com has no certificate yet", "can reach the CA")
		m.Get("http://tv.example.com/live/news/index.m3u8", "#EXTM3U")

		ca.Away.Store(false)
		httpsLogged(m, edge, "certificate in force")
		const play = "curl -fsS https://tv.example.com/live/news/index.m3u8"
		m.Contains(m.Sh(play), "#EXT-X-STREAM-INF")

		edge.Stop(syscall.SIGKILL)
		ca.Away.Store(true)
		m.Edge(httpsWithCA(m, ca))
		m.Contains(m.Sh(play), "#EXT-X-STREAM-INF")
		if n := ca.Orders.Load(); n != 1 {
			m.Errorf("%d orders", n)
		}
	})
}

// The edge that orders is killed just before it would get the certificate.
func TestHTTPSInACluster(t *testing.T) {
	On(t, tlsPage, func(m *Machine) {
		var held atomic.Bool
		var killed atomic.Int32 // the number of its host
		ca := testca.Start(m, testca.Options{
			Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
				host := map[bool]string{false: "10.0.0.2", true: "10.0.0.3"}[killed.Load() == 2]
				return new(net.Dialer).DialContext(ctx, network, strings.Replace(address, "127.0.0.1", host, 1))
			},
			Listener: httpsListen(m, ":9000"),
			Before: func(_ http.ResponseWriter, r *http.Request) bool {
				if !strings.HasPrefix(r.URL.Path, "/finalize-order/") {
					return false
				}
				wasHeld := held.Swap(true)
				if wasHeld {
					return false
				}
				_, _ = io.Copy(io.Discard, r.Body)
				<-r.Context().Done()
				return true
			}})
		ca.URL = "https://ca.example.com:9000/dir"
		m.Origin()
		m.Channel("news")
		// The hosts share their files, so each edge keeps its certificates in memory.
		edges := m.Edges(3, strings.Replace(httpsWithCA(m, ca), "    dir: /var/lib/weir/edge/acme\n", "", 1))
		m.Eventually("an order is about to end", func() error { return map[bool]error{false: io.ErrNoProgress}[held.Load()] })
		const ordering = `"ordering a certificate" certificate=tv.example.com` // each edge also orders one for its address
		i := slices.IndexFunc(edges, func(p *Process) bool { return strings.Contains(p.Log(), ordering) })
		killed.Store(int32(i + 1))
		edges[i].Stop(syscall.SIGKILL)
		for j, p := range edges {
			if j != i {
				httpsLogged(m, p, "certificate in force")
				m.Contains(m.Sh(fmt.Sprintf("curl -fsS --cacert %s --resolve tv.example.com:443:10.0.0.%d https://tv.example.com/live/news/index.m3u8", ca.RootFile, j+1)), "#EXTM3U")
			}
		}
		if n := ca.Orders.Load() - ca.ForAddresses.Load(); n != 2 {
			m.Errorf("%d orders, want the one that was cut off and one more", n)
		}
	})
}

func TestHTTPSByAnotherCA(t *testing.T) {
	On(t, tlsPage, func(m *Machine) {
		const key = "c2l4dGVlbiBieXRlcyBhbmQgc2l4dGVlbiBtb3JlISE"
		ca := testca.Start(m, testca.Options{Dial: new(net.Dialer).DialContext, Listener: httpsListen(m, ":9000"), Bindings: map[string]string{"kid-1": key},
			Before: func(_ http.ResponseWriter, r *http.Request) bool {
				if r.URL.Path == "/acme/directory" {
					r.URL.Path = "/dir"
				}
				return false
			}})
		m.Keys()
		m.Sh("cp " + ca.CAFile + " /etc/weir/ca.pem; (umask 077; echo " + key + " >/etc/weir/eab.key)")
		httpsLogged(m, m.Serve(m.Block("yaml", "eab_key_id"), "ports: {http: none}"), "certificate in force") // by port 443: nothing listens on 80
		m.Sh("curl -sS -o /dev/null --cacert " + ca.RootFile + " https://tv.example.com/")
	})
}
