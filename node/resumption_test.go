package node

import (
	"crypto/tls"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/node/config"
)

// returningViewer returns a function that asks an edge over a new connection, with the latest ticket
// of any edge, and reports whether the session was resumed.
func returningViewer(t *testing.T, ca *authority, h2 bool, version uint16) func(*running) bool {
	c := ca.client(h2, "")
	cfg := c.Transport.(*http.Transport).TLSClientConfig
	cfg.ServerName, cfg.MaxVersion, cfg.ClientSessionCache = "edge.example", version, tls.NewLRUClientSessionCache(1)
	return func(e *running) bool {
		t.Helper()
		req, _ := http.NewRequest(http.MethodGet, "https://"+e.Addrs().ViewersTLS+"/live/a.ts", nil)
		req.Close = true
		resp, err := c.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.TLS.DidResume
	}
}

// A viewer whose edge has gone resumes their session at another edge of the cluster, also at one that
// started after the ticket was issued, and while the cluster's secret is changed.
func TestSessionsResumeOverTheCluster(t *testing.T) {
	t.Parallel()
	origin, _ := webServer(t, "here")
	dir := t.TempDir()
	ca := newAuthority(t, dir, "ca")
	ca.pair("edge", "edge.example", time.Now().Add(time.Hour))
	const old, next = "a secret for tests only", "another secret for tests"
	edge := func(secret string) (*running, *rereader) {
		cfg := edgeConfig(origin)
		cfg.TLS.Listen, cfg.TLS.CertFile, cfg.TLS.KeyFile = "127.0.0.1:0", filepath.Join(dir, "edge.pem"), filepath.Join(dir, "edge.key")
		cfg.Cluster.Secret = secret
		src := &rereader{cfg: cfg}
		return startEdge(t, cfg, func(o *Options[config.Edge]) { o.Reread = src.read }), src
	}
	a, _ := edge(old)
	resumes, resumes12 := returningViewer(t, ca, true, tls.VersionTLS13), returningViewer(t, ca, false, tls.VersionTLS12)
	if resumes(a) || resumes12(a) {
		t.Fatal("resumed without a ticket")
	}
	b, src := edge(old)
	if v13, v12 := resumes(b), resumes12(b); !v13 || !v12 {
		t.Errorf("resumed at the second edge: TLS 1.3 %v, TLS 1.2 %v", v13, v12)
	}
	src.set(func(c *config.Edge) { c.Cluster.Secret, c.Cluster.Accept = next, []string{old} })
	if _, err := b.Reload(); err != nil {
		t.Fatal(err)
	}
	if !resumes(b) {
		t.Error("the former secret opens no ticket")
	}
	if resumes(a) {
		t.Error("an edge without the new secret opened its ticket")
	}
}

// Edges without a cluster share tickets by a file, which a reload reads again and no page shows.
func TestSessionsResumeByAKeyFile(t *testing.T) {
	origin, _ := webServer(t, "here")
	dir := t.TempDir()
	ca := newAuthority(t, dir, "ca")
	ca.pair("edge", "edge.example", time.Now().Add(30*24*time.Hour))
	const secret = "0123456789abcdef0123"
	write(t, filepath.Join(dir, "tickets.key"), secret+"\n")
	load := func(more string) *config.Edge {
		return fromFile(t, filepath.Join(dir, "edge.yaml"), "origins: ["+origin+"]\ntls: {listen: \"127.0.0.1:0\", cert_file: edge.pem, key_file: edge.key"+more+"}\n")
	}
	const shared = ", ticket_key_file: tickets.key"
	src := &rereader{cfg: load("")}
	a, b := startEdge(t, load(shared)), startEdge(t, src.cfg, func(o *Options[config.Edge]) { o.Reread = src.read })
	reload := func(change func(*config.Edge), key string) {
		t.Helper()
		src.set(change)
		if done, err := b.Reload(); err != nil || !slices.Contains(done.Live, key) {
			t.Fatalf("%+v %v", done, err)
		}
	}
	resumes := returningViewer(t, ca, true, tls.VersionTLS13)
	if resumes(a) || resumes(b) {
		t.Error("an edge without the file opened its ticket")
	}
	reload(func(c *config.Edge) { c.Limits.Connections = 77 }, "limits.connections")
	if !resumes(b) {
		t.Error("a reload of limits lost the process's own keys")
	}
	reload(func(c *config.Edge) { *c = *load(shared) }, "tls.ticket_key_file")
	resumes(a)
	if !resumes(b) {
		t.Error("edges with one file do not share tickets")
	}
	if shown := string(src.cfg.Effective()); strings.Contains(shown, secret) || !strings.Contains(shown, "tickets.key") {
		t.Errorf("the effective config:\n%s", shown)
	}
}
