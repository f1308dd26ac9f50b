// Package testca runs an ACME certificate authority in a test's process: Pebble, which Let's Encrypt makes for tests.
//
// It promises that the CA really checks its challenges, and that it reaches nothing but what the test's Dial reaches.
package testca

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"
)

// Options configures a CA. Dial must be given.
type Options struct {
	// Dial connects the CA to the server whose challenge it checks. All names lead to 127.0.0.1, so the address is
	// 127.0.0.1:80 for HTTP-01 and 127.0.0.1:443 for TLS-ALPN-01.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	Listener net.Listener      // for ACME, on 127.0.0.1; nil: a free port
	Life     time.Duration     // of certificates; 0: 90 days
	Bindings map[string]string // keys for external account binding by id, in base64url; none: it is not required

	// Before is called for each ACME request, and may wait. If it reports true it has answered the request.
	Before func(http.ResponseWriter, *http.Request) bool
}

// A CA runs until its test ends.
type CA struct {
	URL      string         // of its directory
	CAFile   string         // the signer of its own HTTPS certificate, for tls.acme.ca_file
	RootFile string         // the signer of the certificates that it issues, for clients
	Roots    *x509.CertPool // likewise

	Away atomic.Bool // while set, the CA drops each connection

	// How many requests of each kind have arrived. Replacements are orders that name a former certificate.
	Accounts, Orders, Replacements atomic.Int64
}

// Start starts a CA.
func Start(t testing.TB, o Options) *CA {
	t.Helper()
	// Pebble takes these from the environment alone: no random delays, refusals or skipped challenges.
	for name, value := range map[string]string{"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"} {
		must(t, os.Setenv(name, value))
	}
	if o.Life == 0 {
		o.Life = 90 * 24 * time.Hour
	}
	quiet := log.New(io.Discard, "", 0)
	store := db.NewMemoryStore()
	for id, key := range o.Bindings {
		must(t, store.AddExternalAccountKeyByID(id, key))
	}
	signer := ca.New(quiet, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {ValidityPeriod: uint64(o.Life / time.Second)}})
	checker := va.New(quiet, forward(t, o, "127.0.0.1:80"), forward(t, o, "127.0.0.1:443"), false, resolver(t), store)
	front := wfe.New(quiet, store, checker, signer, []string{"ca.example"}, false, len(o.Bindings) > 0, 0, 0)
	pebble := front.Handler()

	c := &CA{Roots: x509.NewCertPool()}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c.Away.Load() {
			panic(http.ErrAbortHandler)
		}
		c.count(r)
		if o.Before == nil || !o.Before(w, r) {
			pebble.ServeHTTP(w, r)
		}
	}))
	if o.Listener != nil {
		must(t, server.Listener.Close())
		server.Listener = o.Listener
	}
	server.Config.ErrorLog = quiet
	server.StartTLS()
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })

	dir, root := t.TempDir(), signer.GetRootCert(0)
	c.URL, c.CAFile, c.RootFile = server.URL+wfe.DirectoryPath, filepath.Join(dir, "ca.pem"), filepath.Join(dir, "root.pem")
	c.Roots.AddCert(root.Cert)
	must(t, os.WriteFile(c.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o644))
	must(t, os.WriteFile(c.RootFile, root.PEM(), 0o644))
	return c
}

// count notes a request, and leaves its body readable. Pebble refuses those that are malformed.
func (c *CA) count(r *http.Request) {
	switch r.URL.Path {
	case "/sign-me-up":
		c.Accounts.Add(1)
	case "/order-plz":
		c.Orders.Add(1)
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		var signed struct{ Payload string }
		_ = json.Unmarshal(body, &signed)
		if order, _ := base64.RawURLEncoding.DecodeString(signed.Payload); strings.Contains(string(order), `"replaces"`) {
			c.Replacements.Add(1)
		}
	}
}

// AdviseRenewal answers r, if it asks when to renew a certificate, with a minute that begins so long from now.
// It is for Options.Before.
func AdviseRenewal(w http.ResponseWriter, r *http.Request, in time.Duration) bool {
	if !strings.Contains(r.URL.Path, "/renewalInfo/") {
		return false
	}
	start := time.Now().Add(in).UTC()
	w.Header().Set("Content-Type", "application/json")
	_, _ = fmt.Fprintf(w, `{"suggestedWindow": {"start": %q, "end": %q}}`, start.Format(time.RFC3339), start.Add(time.Minute).Format(time.RFC3339))
	return true
}

// forward returns a port of this process whose connections Options.Dial takes on to address.
func forward(t testing.TB, o Options, address string) int {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	t.Cleanup(func() { cancel(); _ = ln.Close(); running.Wait() })
	running.Go(func() {
		for {
			from, err := ln.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				defer from.Close()
				to, err := o.Dial(ctx, "tcp", address)
				if err != nil {
					return
				}
				defer context.AfterFunc(ctx, func() { _ = to.Close() })()
				running.Go(func() { _, _ = io.Copy(to, from); _ = to.Close() })
				_, _ = io.Copy(from, to)
			})
		}
	})
	return ln.Addr().(*net.TCPAddr).Port
}

// resolver returns the address of a DNS server that answers 127.0.0.1 for all names.
func resolver(t testing.TB) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server := &dns.Server{Listener: ln, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		reply := new(dns.Msg).SetReply(q)
		if asked := q.Question[0]; asked.Qtype == dns.TypeA {
			reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: asked.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.IPv4(127, 0, 0, 1)}}
		}
		_ = w.WriteMsg(reply)
	})}
	var running sync.WaitGroup
	running.Go(func() { _ = server.ActivateAndServe() })
	t.Cleanup(func() { _ = ln.Close(); running.Wait() })
	return ln.Addr().String()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
