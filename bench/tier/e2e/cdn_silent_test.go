package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/internal/fixture/nginxcdn"
	"weir/bench/tier"
	"weir/internal/transport/certificate"
)

// silenceCosts is the most that a silent edge may delay a response of a CDN.
const silenceCosts = 2 * time.Second

// A mortalEdge is a stubEdge that can lose its power. It then neither responds nor accepts or refuses connections.
type mortalEdge struct {
	addr     string
	listener *net.TCPListener
	stopped  chan struct{} // closed when it accepts no more
	silent   atomic.Bool
}

// An openListener outlives its server.
type openListener struct{ net.Listener }

func (openListener) Close() error { return nil }

func newMortalEdge(t *testing.T) *mortalEdge {
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	e, stub := &mortalEdge{addr: ln.Addr().String(), listener: ln, stopped: make(chan struct{})}, &stubEdge{}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case e.silent.Load():
			<-t.Context().Done()
		case r.URL.Path == "/live/": // Varnish's probe
			w.WriteHeader(http.StatusNotFound)
		default:
			stub.ServeHTTP(w, r)
		}
	})}
	go func() {
		_ = server.Serve(openListener{ln}) // it ends by powerOff or with the test
		close(e.stopped)
	}()
	t.Cleanup(func() {
		ln.Close()
		server.Close()
	})
	return e
}

// powerOff fills the listener's queue, after which Linux drops each SYN.
func (e *mortalEdge) powerOff(t *testing.T) {
	t.Helper()
	e.silent.Store(true)
	raw, err := e.listener.SyscallConn()
	if err == nil {
		err = e.listener.SetDeadline(time.Unix(1, 0))
	}
	if err != nil {
		t.Fatal(err)
	}
	<-e.stopped
	if failed := raw.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) }); failed != nil || err != nil {
		t.Fatal(failed, err)
	}
	for range 8 {
		conn, err := net.DialTimeout("tcp", e.addr, 200*time.Millisecond)
		if err != nil {
			return
		}
		t.Cleanup(func() { conn.Close() })
	}
	t.Fatal("the edge still accepts connections")
}

// Accept ends the server at a deadline, which it would otherwise retry.
func (l openListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

// timedGet returns the status of a URL and how long that took. A 200 must have the whole segment.
func timedGet(t *testing.T, url string) (int, time.Duration) {
	t.Helper()
	began := time.Now()
	resp, err := (&http.Client{Timeout: 20 * time.Second}).Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode == http.StatusOK && string(body) != stubSegment {
		t.Errorf("%s: %q, %v", url, body, err)
	}
	return resp.StatusCode, time.Since(began)
}

// waitsForSlowSegments also leaves the CDN with idle connections, if it keeps any.
func waitsForSlowSegments(t *testing.T, url func(file string) string) {
	t.Helper()
	for _, file := range []string{"held.m4s", "pausing.m4s", "a.m4s", "b.m4s", "c.m4s"} {
		if status, _ := timedGet(t, url(file)); status != http.StatusOK {
			t.Errorf("%s: %d", file, status)
		}
	}
}

// Two of three edges lose their power. Viewers get each segment in time, and only the first one waits at all.
func TestNginxGoesAroundSilentEdges(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	f := func(name string, run func(t *testing.T, edges []string) (site string)) {
		t.Run(name, func(t *testing.T) {
			edges := []*mortalEdge{newMortalEdge(t), newMortalEdge(t), newMortalEdge(t)}
			site := run(t, []string{edges[0].addr, edges[1].addr, edges[2].addr})
			url := func(file string) string { return signedURL(t, site, file) }
			for i := range 6 { // they leave nginx with idle connections, if it keeps any
				timedGet(t, url(fmt.Sprint("early", i, ".m4s")))
			}
			edges[0].powerOff(t)
			edges[1].powerOff(t)
			var sum time.Duration
			for i := range 9 {
				status, took := timedGet(t, url(fmt.Sprint(i, ".m4s")))
				sum += took
				if status != http.StatusOK || sum > silenceCosts {
					t.Fatalf("segment %d: %d after %v in all", i, status, sum)
				}
			}
		})
	}
	f("signed", signingNginx)
	f("in front", nginxInFront)
}

func signingNginx(t *testing.T, edges []string) (site string) {
	nginx := nginxcdn.New(t)
	nginx.Configure(nginxcdn.Options{Edges: edges, Keys: recipeKey, PullKey: recipePullKey})
	return nginx.URL
}

func nginxInFront(t *testing.T, edges []string) (site string) {
	tier.Need(t, "nginx")
	listen := testport.Loopback(t, 1)()
	runNginx(t, t.TempDir(), listen, "nginx-edge.conf",
		"192.0.2.20:8090 backup", strings.Join(edges, " backup max_fails=0; server ")+" backup",
		"192.0.2.20:8090", strings.Join(edges, "; server "))
	visitor{address: "127.0.0.1"}.awaits(t, "http://"+listen+"/ready", http.StatusOK, "")
	return "http://" + listen
}

// signedURL returns the URL of a file that the recipes' key opens.
func signedURL(t *testing.T, site, file string) string {
	return site + signedDir + file + signedQuery(t, recipeKey, signedDir, time.Hour)
}

// A frozen process still accepts connections.
func TestNginxGoesAroundAFrozenEdge(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	frozen, other := newMortalEdge(t), newMortalEdge(t)
	frozen.silent.Store(true)
	site := signingNginx(t, []string{frozen.addr, other.addr})
	for _, file := range []string{"1.m4s", "2.m4s"} {
		if status, took := timedGet(t, signedURL(t, site, file)); status != http.StatusOK || took > silenceCosts {
			t.Errorf("%s: %d after %v", file, status, took)
		}
	}
}

// Each edge fails once. nginx must not refuse all viewers while it avoids them, and still waits for a slow segment.
func TestNginxAlwaysHasAnEdgeToTry(t *testing.T) {
	story(t, tier.Edge)
	f := func(name string, run func(t *testing.T, edges []string) string, slow ...string) {
		t.Run(name, func(t *testing.T) {
			site := run(t, []string{newStubEdge(t).addr, newStubEdge(t).addr})
			timedGet(t, signedURL(t, site, "broken.m4s"))
			for _, file := range append([]string{"1.m4s"}, slow...) {
				if status, _ := timedGet(t, signedURL(t, site, file)); status != http.StatusOK {
					t.Errorf("%s: %d", file, status)
				}
			}
		})
	}
	f("in front", nginxInFront, "held.m4s", "pausing.m4s")
	f("signed", signingNginx)
	site := signingNginx(t, []string{newStubEdge(t).addr, newStubEdge(t).addr})
	if status, _ := timedGet(t, signedURL(t, site, "held.m4s")); status != http.StatusOK {
		t.Errorf("a slow segment: %d", status)
	}
}

// A cache's only upstream loses its power. Players get an error in time to try elsewhere.
func TestCachesGiveUpOnASilentUpstream(t *testing.T) {
	story(t, tier.Origin, tier.Timing)
	inFront := cdn{"varnish in front", "varnishd", func(t *testing.T, dir, listen, edge string) {
		host, port, _ := strings.Cut(edge, ":")
		runVarnish(t, dir, listen, recipe(t, dir, "varnish-edge.vcl", `"192.0.2.20"`, `"`+host+`"`, `"8090"`, `"`+port+`"`))
	}}
	for _, c := range append([]cdn{inFront}, cdns...) {
		t.Run(c.name, func(t *testing.T) {
			tier.Need(t, c.program)
			upstream, listen := newMortalEdge(t), testport.Loopback(t, 1)()
			c.start(t, t.TempDir(), listen, upstream.addr)
			url := func(file string) string { return "http://" + listen + signedDir + file }
			visitor{address: "127.0.0.1"}.awaits(t, url("ready.m4s"), http.StatusOK, "")
			waitsForSlowSegments(t, url)
			upstream.powerOff(t)
			if status, took := timedGet(t, url("new.m4s")); status < http.StatusInternalServerError || took > silenceCosts {
				t.Errorf("%d after %v", status, took)
			}
		})
	}
}

func TestTheWorkerGoesAroundSilentEdges(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	edge := newStubEdge(t)
	site := startWorker(t, t.TempDir(), edge, "http://a.silent.test http://b.silent.test http://c.silent.test http://edge.test")
	url := func(file string) string { return signedURL(t, site, file) }
	for i, within := range []time.Duration{silenceCosts, silenceCosts / 4} { // the second time it knows them
		if status, took := timedGet(t, url(fmt.Sprint(i, ".m4s"))); status != http.StatusOK || took > within {
			t.Errorf("segment %d: %d after %v", i, status, took)
		}
	}
	waitsForSlowSegments(t, url)
}

// bunnySDK runs a middleware script in workerd, and gives it the variables as Deno does.
const bunnySDK = `export let middleware;
	export const net = { http: { servePullZone: () => ({ onOriginRequest: (f) => { middleware = f; } }) } };`

const bunnyHost = `import "script.js";
	import { middleware } from "@bunny.net/edgescript-sdk";
	export default { fetch(request, env) {
		globalThis.Deno = { env: { get: (name) => env[name] } };
		return request.url.includes("token=") ? middleware({ request }) : new Response(null, { status: 403 });
	} };`

func TestTheScriptForBunnyGoesAroundSilentEdges(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	run := func(edge *stubEdge, edges string) string {
		dir := t.TempDir()
		recipe(t, dir, "bunny-middleware.js")
		return startWorkerd(t, dir, edge, edges, fmt.Sprintf(`(name = "host.js", esModule = %q), (name = "@bunny.net/edgescript-sdk", esModule = %q),
			(name = "script.js", esModule = embed "bunny-middleware.js")`, bunnyHost, bunnySDK))
	}
	f := func(site, file string, want int, within time.Duration) {
		t.Helper()
		if status, took := timedGet(t, signedURL(t, site, file)); status != want || took > within {
			t.Errorf("%s: %d after %v, want %d", file, status, took, want)
		}
	}
	edge := newStubEdge(t)
	site := run(edge, "http://a.silent.test http://broken.test http://b.silent.test http://edge.test/")
	f(site, "1.m4s", http.StatusOK, silenceCosts)
	f(site, "missing.m4s", http.StatusNotFound, silenceCosts)
	f(run(edge, "http://broken.test"), "1.m4s", http.StatusBadGateway, silenceCosts)

	site = run(edge, "http://edge.test http://other.test")
	f(site, "once.m4s", http.StatusOK, silenceCosts)
	waitsForSlowSegments(t, func(file string) string { return signedURL(t, site, file) })
	pulls := edge.pulled("once.m4s")
	if len(pulls) != 1 {
		t.Fatalf("%d pulls from edges that respond at once", len(pulls))
	}
	if r := pulls[0]; r.Header.Get("Weir-CDN-Key") != recipePullKey || r.RequestURI != r.URL.Path {
		t.Errorf("the edge has received %s with %v", r.RequestURI, r.Header)
	}
}

func TestTheWorkerNamesARefusedCertificate(t *testing.T) {
	story(t, tier.Edge)
	site := startWorker(t, t.TempDir(), newStubEdge(t), "http://uncertified.test http://unreachable.test")
	r := sendAsWritten(t, site, "GET", signedDir+"1.m4s"+signedQuery(t, recipeKey, signedDir, time.Hour))
	if r.StatusCode != http.StatusBadGateway || !strings.Contains(r.Header.Get("Proxy-Status"), "error=tls_certificate_error") {
		t.Errorf("%d with %v", r.StatusCode, r.Header)
	}
}

// The edge's chain is as long as that of Let's Encrypt. If nginx refuses it, its log says why, and has no viewer's token.
func TestNginxVerifiesALongChain(t *testing.T) {
	story(t, tier.Edge)
	issue := func(name string, isCA bool, issuer *tls.Certificate) certificate.Pair {
		pair, err := certificate.New(&x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IsCA: isCA, BasicConstraintsValid: true,
			NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}, issuer)
		if err != nil {
			t.Fatal(err)
		}
		return pair
	}
	root, roots := issue("root", true, nil), filepath.Join(t.TempDir(), "roots.pem")
	if err := os.WriteFile(roots, root.CertPEM, 0o600); err != nil {
		t.Fatal(err)
	}
	last, chain := root.TLS, [][]byte{}
	for _, name := range []string{"cross", "new-root", "issuer", "tv.example.com"} {
		last = issue(name, name != "tv.example.com", &last).TLS
		chain = append([][]byte{last.Leaf.Raw}, chain...)
	}
	edge := httptest.NewUnstartedServer(&stubEdge{})
	edge.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: chain, PrivateKey: last.PrivateKey}}}
	edge.StartTLS()
	t.Cleanup(edge.Close)

	f := func(want int, change ...string) (log string) {
		t.Helper()
		nginx := nginxcdn.New(t)
		nginx.Configure(nginxcdn.Options{Edges: []string{edge.Listener.Addr().String()}, Keys: recipeKey, PullKey: recipePullKey,
			Change: append(change, "proxy_pass http:", "proxy_pass https:", "\t\tlisten ", "error_log stderr crit; listen ")})
		for _, dir := range []string{signedDir, "/weir-cdn/run/public/"} {
			if status, _ := timedGet(t, nginx.URL+dir+"1.m4s"+signedQuery(t, recipeKey, dir, time.Hour)); status != want {
				t.Errorf("%s: %d, want %d", dir, status, want)
			}
		}
		return nginx.ErrorLog()
	}
	f(http.StatusOK, "/etc/ssl/certs/ca-certificates.crt", roots)
	if log := f(http.StatusBadGateway); !strings.Contains(log, "certificate verify error") || strings.Contains(log, signedDir) {
		t.Errorf("the error log:\n%s", log)
	}
}
