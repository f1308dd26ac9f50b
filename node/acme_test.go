package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"weir/bench/fixture/testca"
	"weir/bench/tier"
	"weir/edge/acme"
	"weir/edge/cluster"
	"weir/edge/cluster/ledger"
	"weir/node/config"
)

const tv = "tv.example.com"

// Ten edges need all processors under the race detector. The other cases mostly wait, and so run at once, whatever -parallel says.
func TestACME(t *testing.T) {
	tier.Long(t)
	t.Run("TenEdgesPlaceOneOrder", acmeTenEdgesPlaceOneOrder)
	var all sync.WaitGroup
	for name, f := range map[string]func(*testing.T){
		"AnotherEdgeTakesOverTheOrder": acmeAnotherEdgeTakesOverTheOrder,
		"RenewalWaitsForTheCA":         acmeRenewalWaitsForTheCA,
		"EdgeStartsWithoutTheCA":       acmeEdgeStartsWithoutTheCA,
		"RefusalIsExplained":           acmeRefusalIsExplained,
		"OrdersTheConfiguredNamesOnly": acmeOrdersTheConfiguredNamesOnly,
		"ChangeOfCA":                   acmeChangeOfCA,
		"OriginRenews":                 acmeOriginRenews,
		"DirectoryMustBeWritable":      acmeDirectoryMustBeWritable,
	} {
		all.Go(func() { t.Run(name, f) })
	}
	all.Wait()
}

// An acmeSite is a CA, and a balancer by which it reaches the site's nodes.
type acmeSite struct {
	*testca.CA
	t      *testing.T
	origin string
	asked  *atomic.Int64 // of the origin

	mu     sync.Mutex // guards what follows
	nodes  []*running
	closed string // a port that the balancer refuses
}

func newACMESite(t *testing.T, o testca.Options) *acmeSite {
	s := &acmeSite{t: t}
	s.origin, s.asked = webServer(t, "here")
	o.Dial = s.dial
	s.CA = testca.Start(t, o)
	return s
}

// dial takes the CA to a node. In a cluster that is never the one that orders.
func (s *acmeSite) dial(ctx context.Context, network, address string) (net.Conn, error) {
	for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) { // a node may order before its test has it
		s.mu.Lock()
		nodes, closed := slices.Clone(s.nodes), s.closed
		s.mu.Unlock()
		if closed != "" && strings.Contains(closed, address[strings.Index(address, ":"):]) {
			return nil, errors.New("closed")
		}
		nodes = slices.DeleteFunc(nodes, stopped)
		if len(nodes) == 0 {
			continue
		}
		to := nodes[max(slices.IndexFunc(nodes, func(n *running) bool { return !ordered(n) }), 0)].Addrs()
		return new(net.Dialer).DialContext(ctx, network, map[string]string{"127.0.0.1:80": to.Viewers, "127.0.0.1:443": to.ViewersTLS}[address])
	}
	return nil, ctx.Err()
}

func (s *acmeSite) close(ports string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = ports
}

func stopped(n *running) bool { return n.core.State.Stopping() }
func ordered(n *running) bool { return strings.Contains(n.log.String(), "ordering a certificate") }

// section is the key tls of a node that orders from the site's CA, and keeps its certificates in dir.
func (s *acmeSite) section(dir, more string) string {
	return fmt.Sprintf("tls:\n  listen: 127.0.0.1:0\n  acme:\n    {names: [%s], email: ops@example.com, agree_terms: true, dir: %s, ca: %q, ca_file: %s%s}\n", tv, dir, s.URL, s.CAFile, more)
}

// config is that of an edge, with its key tls as a file gives it.
func (s *acmeSite) config(dir, more string) *config.Edge {
	c := edgeConfig(s.origin)
	c.TLS = fromFile(s.t, filepath.Join(s.t.TempDir(), "edge.yaml"), "origins: ["+s.origin+"]\n"+s.section(dir, more)).TLS
	return c
}

// member is the config of an edge without a disk, in a cluster.
func (s *acmeSite) member(name string, join ...*running) *config.Edge {
	c := s.config("unused", "")
	c.Name, c.TLS.ACME.Dir, c.Cluster.Secret = name, "", "a secret for tests only"
	for _, e := range join {
		c.Cluster.Join = append(c.Cluster.Join, e.Addrs().Gossip)
	}
	return c
}

func (s *acmeSite) start(c *config.Edge) (*running, func(func(*config.Edge))) {
	src := &rereader{cfg: c}
	e := startEdge(s.t, c, func(o *Options[config.Edge]) { o.Reread = src.read })
	s.add(e)
	return e, func(change func(*config.Edge)) {
		s.t.Helper()
		src.set(change)
		if done, err := e.Reload(); err != nil || len(done.Restart) > 0 {
			s.t.Fatalf("reload: %+v, %v", done, err)
		}
	}
}

func (s *acmeSite) add(n *running) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes = append(s.nodes, n)
	s.t.Cleanup(func() { // together: each takes a second to leave its cluster
		for _, n := range s.nodes {
			n.stop()
		}
	})
}

// shown returns the certificate that a viewer who trusts the CA gets for name; nil: none.
func (s *acmeSite) shown(n *running, name string) *x509.Certificate {
	c, err := tls.Dial("tcp", n.Addrs().ViewersTLS, &tls.Config{ServerName: name, RootCAs: s.Roots})
	if err != nil {
		return nil
	}
	defer c.Close()
	return c.ConnectionState().PeerCertificates[0]
}

// shared waits until all nodes show one certificate for tv that is not former.
func (s *acmeSite) shared(former *x509.Certificate, nodes ...*running) (c *x509.Certificate) {
	s.t.Helper()
	eventually(s.t, "all nodes show one new certificate", func() bool {
		time.Sleep(30 * time.Millisecond) // handshakes are costly
		c = s.shown(nodes[0], tv)
		return c != nil && !c.Equal(former) && !slices.ContainsFunc(nodes[1:], func(n *running) bool { return !c.Equal(s.shown(n, tv)) })
	})
	return c
}

func (s *acmeSite) wantOrders(want int64) {
	s.t.Helper()
	if got := s.Orders.Load(); got != want {
		s.t.Errorf("the CA got %d orders, want %d", got, want)
	}
}

// warns waits until a node is ready, with a warning that has all the pieces.
func warns(t *testing.T, n *running, pieces ...string) {
	t.Helper()
	eventually(t, fmt.Sprintf("/-/ready warns of %q", pieces), func() bool {
		time.Sleep(30 * time.Millisecond)
		status, body := ask(t, http.MethodGet, "http://"+n.Addrs().Admin+"/-/ready")
		return status == http.StatusOK && !slices.ContainsFunc(pieces, func(p string) bool { return !strings.Contains(body, p) })
	})
}

func halt(t *testing.T, n *running) {
	t.Helper()
	n.stop()
	if err := n.wait(t); err != nil {
		t.Fatal(err)
	}
}

// Ten edges start together. Viewers get one certificate from all of them, and from one that joins later while the
// CA is away.
func acmeTenEdgesPlaceOneOrder(t *testing.T) {
	s := newACMESite(t, testca.Options{})
	var edges []*running
	for i := range 10 {
		e, _ := s.start(s.member(fmt.Sprint("edge", i), edges[:min(i, 1)]...))
		edges = append(edges, e)
	}
	c := s.shared(nil, edges...)
	s.wantOrders(1)
	var received, answered float64
	for _, e := range edges {
		received += e.counter(t, "weir_acme_received_total")
		if !ordered(e) {
			answered += e.counter(t, "weir_acme_challenges_total", "type", "http-01")
		}
		if form := keyIn(e.log.String()); form != "" {
			t.Errorf("%s logs a key: %q", e.Name(), form)
		}
	}
	if received != 9 || answered == 0 || s.Accounts.Load() != 1 {
		t.Errorf("%v edges received it, %v challenges were answered by edges that did not order, %d accounts", received, answered, s.Accounts.Load())
	}

	other := s.member("other", edges[3])
	other.TLS = config.DefaultEdge().TLS
	plain := startEdge(t, other)
	defer s.add(plain)
	s.Away.Store(true)
	late := s.member("late", edges[3])
	late.Cluster.Accept = []string{"the next secret for tests"}
	e, _ := s.start(late)
	if !s.shared(nil, e).Equal(c) {
		t.Error("the new edge shows another certificate")
	}

	// An edge without tls.acme refuses letters quietly.
	var to cluster.Peer
	eventually(t, "the new edge knows the one without tls.acme", func() bool {
		for _, p := range e.edge.Components().Peers() {
			if p.Name() == plain.Name() {
				to = p
			}
		}
		return to != nil
	})
	resp, err := cluster.Aside(to).Serve(t.Context(), ledger.Letter(acme.Path, []byte("sealed")))
	if err != nil {
		t.Fatal(err)
	}
	resp.Close()
	if resp.Status != http.StatusMethodNotAllowed {
		t.Errorf("POST %s: %d, want 405", acme.Path, resp.Status)
	}
	if strings.Contains(e.log.String(), "answered 405") || strings.Contains(plain.log.String(), "peer refused") {
		t.Error("edges with and without tls.acme take each other for a fault")
	}
}

// keyIn returns what shows that text holds a private key: as PEM, or as PEM in base64 or in a list of bytes.
func keyIn(text string) string {
	const mark = "PRIVATE KEY-----"
	forms := []string{mark, strings.Trim(fmt.Sprint([]byte(mark)), "[]")}
	for i := range 3 {
		forms = append(forms, base64.StdEncoding.EncodeToString([]byte(mark[i:i+12])))
	}
	for _, form := range append(forms, "MHcCAQEEI", "MIGHAgEAMBMG") { // a P-256 key begins so, in SEC 1 and in PKCS #8
		if strings.Contains(text, form) {
			return form
		}
	}
	return ""
}

// The edge that orders goes in the middle of its order. Only port 443 is open.
func acmeAnotherEdgeTakesOverTheOrder(t *testing.T) {
	var held atomic.Bool
	s := newACMESite(t, testca.Options{Before: func(_ http.ResponseWriter, r *http.Request) bool {
		if !strings.HasPrefix(r.URL.Path, "/finalize-order/") {
			return false
		}
		wasHeld := held.Swap(true)
		if wasHeld {
			return false
		}
		_, _ = io.Copy(io.Discard, r.Body) // net/http notices that a client has gone only after the body
		<-r.Context().Done()
		return true
	}})
	var edges []*running
	for i := range 3 {
		c := s.member(fmt.Sprint("edge", i), edges[:min(i, 1)]...)
		c.Listen = config.NoListener
		e, _ := s.start(c)
		edges = append(edges, e)
	}
	eventually(t, "an order is about to end", held.Load)
	s.wantOrders(1)
	i := slices.IndexFunc(edges, ordered)
	if n := edges[i].counter(t, "weir_acme_challenges_total"); n != 0 {
		t.Errorf("the edge that orders answered %v challenges itself", n)
	}
	halt(t, edges[i])
	s.shared(nil, slices.Delete(edges, i, i+1)...)
	s.wantOrders(2)
}

// The CA asks for an early renewal, and is away when the edges try. Viewers get the old certificate until it is back.
func acmeRenewalWaitsForTheCA(t *testing.T) {
	var advise, noOrders atomic.Bool
	s := newACMESite(t, testca.Options{Life: 60 * time.Second, Before: func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/order-plz" && noOrders.Load() {
			panic(http.ErrAbortHandler)
		}
		if advise.Load() {
			return testca.AdviseRenewal(w, r, -time.Hour)
		}
		return testca.AdviseRenewal(w, r, time.Hour)
	}})
	a, reloadA := s.start(s.member("a"))
	b, reloadB := s.start(s.member("b", a))
	first := s.shared(nil, a, b)

	noOrders.Store(true)
	advise.Store(true)
	// The secret is being replaced, and the edges are at different steps.
	const old, next = "a secret for tests only", "the next secret for tests"
	reloadA(func(c *config.Edge) { c.Cluster.Accept = []string{next} })
	reloadB(func(c *config.Edge) { c.Cluster.Secret, c.Cluster.Accept = next, []string{old} })
	for _, e := range []*running{a, b} {
		warns(t, e, "is not renewed yet", "can reach the CA")
		if !first.Equal(s.shown(e, tv)) || e.counter(t, "weir_acme_names", "state", "renewing") != 1 {
			t.Errorf("%s does not go on with its certificate", e.Name())
		}
	}
	advise.Store(false)
	noOrders.Store(false)
	s.shared(first, a, b)
	if s.Replacements.Load() == 0 || s.Accounts.Load() != 1 {
		t.Errorf("%d orders named the former certificate, %d accounts", s.Replacements.Load(), s.Accounts.Load())
	}
}

// An edge starts while the CA is away: first without a certificate, later with the one on its disk.
func acmeEdgeStartsWithoutTheCA(t *testing.T) {
	s, dir := newACMESite(t, testca.Options{}), filepath.Join(t.TempDir(), "acme")
	s.Away.Store(true)
	e, _ := s.start(s.config(dir, ""))
	warns(t, e, tv+" has no certificate yet", "can reach the CA")
	if status, body := ask(t, http.MethodGet, "http://"+e.Addrs().Viewers+"/live/a.ts"); status != http.StatusOK || body != "here" {
		t.Errorf("plain HTTP: %d %q", status, body)
	}
	if e.counter(t, "weir_acme_names", "state", "missing") != 1 || e.counter(t, "weir_acme_orders_total", "result", "unreachable") == 0 {
		t.Error("the metrics do not show it")
	}
	eventually(t, "the log says why", func() bool { return strings.Contains(e.log.String(), "no certificate from the CA") })
	s.Away.Store(false)
	c := s.shared(nil, e)
	halt(t, e)
	for file, want := range map[string]os.FileMode{"": 0o700, tv + ".pem": 0o600, "account.json": 0o600} {
		if info, err := os.Stat(filepath.Join(dir, file)); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s/%s: %v, %v; want mode %v", dir, file, info, err, want)
		}
	}

	s.Away.Store(true)
	again := s.config(dir, "")
	again.TLS.HTTP3 = true
	e, _ = s.start(again)
	if !c.Equal(s.shown(e, tv)) {
		t.Error("after a restart the first viewer does not get the certificate")
	}
	q, err := quic.DialAddr(t.Context(), e.Addrs().ViewersTLS, &tls.Config{ServerName: tv, RootCAs: s.Roots, NextProtos: []string{"h3"}}, nil)
	if err != nil {
		t.Fatalf("HTTP/3: %v", err)
	}
	_ = q.CloseWithError(0, "")
	halt(t, e)

	s.Away.Store(false)
	write(t, filepath.Join(dir, tv+".pem"), "damaged")
	e, _ = s.start(s.config(dir, ""))
	s.shared(c, e)
	s.wantOrders(2)
	if n := s.Accounts.Load(); n != 1 || !strings.Contains(e.log.String(), tv+".pem") {
		t.Errorf("%d accounts, or the log does not name the damaged file", n)
	}
}

// The CA reaches neither port. The operator reads why, opens one of them, and reloads.
func acmeRefusalIsExplained(t *testing.T) {
	s := newACMESite(t, testca.Options{})
	s.close(":80 :443")
	e, reload := s.start(s.config(t.TempDir(), ""))
	warns(t, e, "http-01: the CA says", "tls-alpn-01: the CA says", "port 80 leading to listen", "reload")
	s.wantOrders(2)
	s.close(":80")
	reload(func(*config.Edge) {})
	s.shared(nil, e)
	if e.counter(t, "weir_acme_orders_total", "result", "refused") != 1 || e.counter(t, "weir_acme_challenges_total", "type", "tls-alpn-01") == 0 {
		t.Error("the metrics do not show one refusal, then TLS-ALPN-01")
	}
}

// Names come and go by a reload, beside a certificate from a file. Viewers need tokens, and the CA has none.
func acmeOrdersTheConfiguredNamesOnly(t *testing.T) {
	s, dir := newACMESite(t, testca.Options{}), t.TempDir()
	own := newAuthority(t, dir, "ca")
	own.pair("edge", "edge.example", time.Now().Add(time.Hour))
	c := s.config(dir, "")
	c.TLS.CertFile, c.TLS.KeyFile = filepath.Join(dir, "edge.pem"), filepath.Join(dir, "edge.key")
	key, _ := tokenKey(t, "k1")
	c.Tokens.Keys = []config.TokenKey{key}
	e, reload := s.start(c)
	first := s.shared(nil, e)
	if status, _, err := getOver(own.client(false, ""), "https://"+e.Addrs().ViewersTLS+"/live/a.ts"); err != nil || status/100 != 4 {
		t.Errorf("a client that names no host does not get the file's certificate and a refusal: %d, %v", status, err)
	}

	const radio = "radio.example.com"
	for range 3 {
		if s.shown(e, radio) != nil {
			t.Error("there is a certificate for a name that is not configured")
		}
		if status, body := ask(t, http.MethodGet, "http://"+e.Addrs().Viewers+"/.well-known/acme-challenge/guess", "Host", tv); status != http.StatusNotFound {
			t.Errorf("an unknown challenge: %d %q", status, body)
		}
	}
	if n := strings.Count(e.log.String(), "no certificate is for"); n != 1 || !strings.Contains(e.log.String(), radio) || e.counter(t, "weir_tls_unknown_names_total") < 3 {
		t.Errorf("%d log lines about the unknown name, want one that names it, and a count", n)
	}
	s.wantOrders(1)

	reload(func(c *config.Edge) { c.TLS.ACME.Names = []string{radio} })
	eventually(t, "the new name has a certificate", func() bool { return s.shown(e, radio) != nil })
	if s.shown(e, tv) != nil {
		t.Error("the name that was removed still has a certificate")
	}
	reload(func(c *config.Edge) { c.TLS.ACME.Names = []string{radio, tv} })
	if !s.shared(nil, e).Equal(first) || s.asked.Load() != 0 || s.Accounts.Load() != 1 {
		t.Errorf("the name that came back has another certificate, or %d requests reached the origin, or there are %d accounts", s.asked.Load(), s.Accounts.Load())
	}
	s.wantOrders(2)
}

// An operator tries with a CA for tests, then changes to one that demands external account binding.
func acmeChangeOfCA(t *testing.T) {
	s, dir := newACMESite(t, testca.Options{}), t.TempDir()
	e, reload := s.start(s.config(dir, ""))
	first := s.shared(nil, e)

	const key = "c2l4dGVlbiBieXRlcyBhbmQgc2l4dGVlbiBtb3JlISE"
	next := &acmeSite{t: t, origin: s.origin, CA: testca.Start(t, testca.Options{Dial: s.dial, Bindings: map[string]string{"kid-1": key}})}
	reload(func(c *config.Edge) { c.TLS = next.config(dir, "").TLS })
	warns(t, e, "is not renewed yet", "externalAccountRequired")
	if !first.Equal(s.shown(e, tv)) {
		t.Error("the former CA's certificate is out of service")
	}
	file := write(t, filepath.Join(dir, "eab.key"), key+"=\r\n")
	reload(func(c *config.Edge) { c.TLS = next.config(dir, ", eab_key_id: kid-1, eab_key_file: "+file).TLS })
	next.shared(nil, e)
	if strings.Contains(e.log.String(), key) || strings.Contains(string(e.edge.Config().Get().Effective()), key) {
		t.Error("the binding's key is shown")
	}
}

// An origin that only edges may ask gets its certificate, and renews it before its short life ends.
func acmeOriginRenews(t *testing.T) {
	s := newACMESite(t, testca.Options{Life: 7 * time.Second})
	dir := t.TempDir()
	write(t, filepath.Join(dir, "edges.keys"), "edges 0123456789abcdef0123456789abcdef\n")
	loaded, _, err := config.LoadOrigin(write(t, filepath.Join(dir, "origin.yaml"), s.section(dir, "")+"access: {mode: pull-key, keys_file: edges.keys}\n"))
	if err != nil {
		t.Fatal(err)
	}
	c := originConfig()
	c.TLS, c.Access, c.Ingest.RTMPS = loaded.TLS, loaded.Access, "127.0.0.1:0"
	o := startOrigin(t, c)
	s.add(o)
	s.shared(s.shared(nil, o), o)
	eventually(t, "publishers get it too", func() bool { c := s.shown(o, tv); return c != nil && c.Equal(rtmpsCertificate(o, tv)) })
	if s.Replacements.Load() == 0 {
		t.Error("no order named the former certificate")
	}
}

func acmeDirectoryMustBeWritable(t *testing.T) {
	s := newACMESite(t, testca.Options{})
	_, err := NewEdge(Options[config.Edge]{Config: s.config(write(t, filepath.Join(t.TempDir(), "file"), "")+"/acme", "")})
	if err == nil || !strings.Contains(err.Error(), "tls.acme.dir") {
		t.Errorf("got %v, want an error that names the key", err)
	}
}
