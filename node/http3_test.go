package node

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/node/config"
)

// overQUIC is as authority.client, over HTTP/3.
func overQUIC(t *testing.T, ca *authority, file string) *http.Client {
	tr := &http3.Transport{TLSClientConfig: ca.client(false, file).Transport.(*http.Transport).TLSClientConfig,
		QUICConfig: &quic.Config{HandshakeIdleTimeout: ample}}
	t.Cleanup(func() { _ = tr.Close() })
	return &http.Client{Transport: tr, Timeout: ample}
}

func http3Edge(t *testing.T, origin string) (*authority, *config.Edge) {
	dir := t.TempDir()
	ca := newAuthority(t, dir, "ca")
	ca.pair("edge", "edge.example", time.Now().Add(time.Hour))
	cfg := edgeConfig(origin)
	cfg.TLS.Listen, cfg.TLS.CertFile, cfg.TLS.KeyFile, cfg.TLS.HTTP3 = "127.0.0.1:0", filepath.Join(dir, "edge.pem"), filepath.Join(dir, "edge.key"), true
	return ca, cfg
}

// fetched returns a response that was read to its end.
func fetched(t *testing.T, c *http.Client, e *running) *http.Response {
	t.Helper()
	resp, err := c.Get("https://" + e.Addrs().ViewersTLS + "/live/a.ts")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != 200 || string(body) != "here" {
		t.Fatalf("%d %q %v", resp.StatusCode, body, err)
	}
	return resp
}

// A browser learns of HTTP/3 over TCP, and finds the same streams there, with the certificate and the
// limits that are in force.
func TestEdgeServesHTTP3(t *testing.T) {
	origin, _ := webServer(t, "here")
	ca, cfg := http3Edge(t, origin)
	src := &rereader{cfg: cfg}
	e := startEdge(t, cfg, func(o *Options[config.Edge]) { o.Reread = src.read })
	_, port, _ := net.SplitHostPort(e.Addrs().ViewersTLS)
	viewer := overQUIC(t, ca, "")
	for _, c := range []*http.Client{ca.client(false, ""), ca.client(true, ""), viewer} {
		if resp := fetched(t, c, e); !slices.Equal(resp.Header["Alt-Svc"], []string{`h3=":` + port + `"; ma=86400`}) {
			t.Errorf("%s: Alt-Svc %q", resp.Proto, resp.Header["Alt-Svc"])
		}
	}
	eventually(t, "the request to be counted", func() bool {
		return e.counter(t, "weir_http_requests_total", "listener", "viewers-h3", "code_class", "2xx") == 1
	})

	renewed := ca.pair("edge", "edge.example", time.Now().Add(2*time.Hour))
	e.edge.Components().Viewers.Certificates.Refresh()
	if !fetched(t, overQUIC(t, ca, ""), e).TLS.PeerCertificates[0].Equal(renewed) {
		t.Error("the renewed certificate is not shown")
	}

	src.set(func(c *config.Edge) { c.Limits.Connections, c.Log.Requests, c.TLS.HTTP3 = 2, true, false })
	if done, err := e.Reload(); err != nil || !slices.Equal(done.Restart, []string{"tls.http3"}) {
		t.Fatalf("%+v %v", done, err)
	}
	if _, _, err := getOver(overQUIC(t, ca, ""), "https://"+e.Addrs().ViewersTLS+"/live/a.ts"); err == nil {
		t.Error("a third connection is served")
	}
	fetched(t, viewer, e)
	eventually(t, "the request to be logged", func() bool { return strings.Contains(e.log.String(), "level=INFO msg=request listener=viewers-h3") })
	if n := e.counter(t, "weir_http3_handshakes_total", "result", "served"); n != 2 {
		t.Errorf("%v connections, want the two from before the reload", n)
	}
}

func TestHTTP3IsOffUnlessAskedFor(t *testing.T) {
	origin, _ := webServer(t, "here")
	ca, cfg := http3Edge(t, origin)
	cfg.TLS.HTTP3 = config.DefaultEdge().TLS.HTTP3
	if got := fetched(t, ca.client(true, ""), startEdge(t, cfg)).Header["Alt-Svc"]; got != nil {
		t.Errorf("Alt-Svc %q", got)
	}
}

// Behind a port mapping viewers are told the outer port. A ticket of one edge resumes at another.
func TestHTTP3OverTheCluster(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	origin, _ := webServer(t, "here")
	ca, cfg := http3Edge(t, origin)
	cfg.TLS.HTTP3Port, cfg.Cluster.Secret = 443, "a secret for tests only"
	second := *cfg
	a, b := startEdge(t, cfg), startEdge(t, &second)
	viewer := overQUIC(t, ca, "")
	tickets := tls.NewLRUClientSessionCache(1)
	viewer.Transport.(*http3.Transport).TLSClientConfig.ClientSessionCache = tickets
	if got := fetched(t, viewer, a).Header.Get("Alt-Svc"); got != `h3=":443"; ma=86400` {
		t.Errorf("Alt-Svc %q", got)
	}
	eventually(t, "a ticket", func() bool { _, ok := tickets.Get("127.0.0.1"); return ok })
	if !fetched(t, viewer, b).TLS.DidResume {
		t.Error("the second edge did not resume the session")
	}
}

// An edge that stops lets a segment that is under way over HTTP/3 end.
func TestHTTP3Drains(t *testing.T) {
	rest := make(chan struct{})
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/live/a.ts" {
			return
		}
		_, _ = io.WriteString(w, "begun")
		w.(http.Flusher).Flush()
		<-rest
		_, _ = io.WriteString(w, ", ended")
	}))
	defer origin.Close()
	ca, cfg := http3Edge(t, origin.URL)
	cfg.Drain.Timeout = ample
	e := startEdge(t, cfg)
	resp, err := overQUIC(t, ca, "").Get("https://" + e.Addrs().ViewersTLS + "/live/a.ts")
	if err != nil {
		close(rest)
		t.Fatal(err)
	}
	defer resp.Body.Close()
	e.stop()
	eventually(t, "TCP to drain meanwhile", func() bool { return strings.Contains(e.log.String(), `step="viewers-tls listener"`) })
	close(rest)
	if body, err := io.ReadAll(resp.Body); string(body) != "begun, ended" || err != nil {
		t.Errorf("%q, %v", body, err)
	}
}

// HTTP/3 is no way around tls.client_ca_file, and its clients pass access.mode mtls.
func TestHTTP3RequiresClientCertificates(t *testing.T) {
	dir := t.TempDir()
	ca := newAuthority(t, dir, "ca")
	ca.pair("origin", "origin.example", time.Now().Add(30*24*time.Hour))
	ca.pair("edge", "edge.example", time.Now().Add(time.Hour))
	newAuthority(t, dir, "other").pair("stranger", "edge.example", time.Now().Add(time.Hour))
	cfg, _, err := config.LoadOrigin(write(t, filepath.Join(dir, "origin.yaml"), `
listen: none
tls: {listen: "127.0.0.1:0", cert_file: origin.pem, key_file: origin.key, client_ca_file: ca.pem, http3: true}
access: {mode: mtls}
ingest: {listen: "127.0.0.1:0"}
store: {memory: 64MiB}
admin: {listen: "127.0.0.1:0"}
drain: {delay: 0s, timeout: 5s}
`))
	if err != nil {
		t.Fatal(err)
	}
	o := startOrigin(t, cfg)
	pushClip(t, o.Addrs().Ingest, "", "news")
	url := "https://" + o.Addrs().ViewersTLS + "/live/news/main/index.m3u8"
	if code, body, err := getOver(overQUIC(t, ca, "edge"), url); code != 200 || !strings.HasPrefix(body, "#EXTM3U") {
		t.Errorf("%d %.40q %v", code, body, err)
	}
	for _, file := range []string{"", "stranger"} {
		if code, _, err := getOver(overQUIC(t, ca, file), url); err == nil {
			t.Errorf("certificate %q: status %d", file, code)
		}
	}
}

func TestHTTP3SaysWhyItCannotStart(t *testing.T) {
	_, cfg := http3Edge(t, "http://127.0.0.1:1")
	f := func(want string) {
		t.Helper()
		n, err := NewEdge(Options[config.Edge]{Config: cfg})
		if err == nil {
			_ = n.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "tls.http3") || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	cfg.SharePort = true
	f("contradicts share_port")

	taken, err := net.ListenPacket("udp", testport.Loopback(t, 1)())
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	cfg.SharePort, cfg.TLS.Listen = false, taken.LocalAddr().String()
	f("free for UDP too")
}
