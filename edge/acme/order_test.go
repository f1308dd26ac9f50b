package acme

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/caddyserver/certmagic"
	rfc "github.com/mholt/acmez/v3/acme"

	"weir/bench/fixture/testca"
	"weir/bench/tier"
	"weir/internal/transport/web"
)

// A site is a node without a cluster and its CA, which reaches it on port 80.
type site struct {
	*Manager
	t      *testing.T
	ca     *testca.CA
	client *rfc.Client            // the operator's
	broken atomic.Pointer[string] // the CA drops requests whose path starts so
	full   atomic.Bool            // its rate limit is reached
	closed atomic.Bool            // port 80
	mixed  atomic.Bool            // the CA sends somebody else's certificate
}

func newSite(t *testing.T, bindings map[string]string) *site {
	s := &site{t: t}
	plain := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		resp := must(askFor(r.Context(), s.Manager, r.Host, strings.TrimPrefix(r.URL.Path, challengePath)))
		_, _ = w.Write(must(web.ReadAll(r.Context(), resp.Body, maxRequest)))
	}))
	t.Cleanup(plain.Close)
	var revoked atomic.Bool
	at := plain.Listener.Addr().String()
	s.ca = testca.Start(t, testca.Options{Bindings: bindings, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if s.closed.Load() || address != "127.0.0.1:80" {
			return nil, net.ErrClosed
		}
		return new(net.Dialer).DialContext(ctx, network, at)
	}, Before: func(w http.ResponseWriter, r *http.Request) bool {
		if p := s.broken.Load(); p != nil && strings.HasPrefix(r.URL.Path, *p) {
			panic(http.ErrAbortHandler)
		}
		if s.mixed.Load() && strings.HasPrefix(r.URL.Path, "/certZ/") {
			w.Header().Set("Content-Type", "application/pem-certificate-chain")
			_, _ = w.Write(must(os.ReadFile(s.ca.CAFile)))
			return true
		}
		// Pebble's own advice after a revocation is a window of one second, which certmagic does not accept.
		if r.URL.Path == "/revoke-cert" {
			revoked.Store(true)
		}
		if revoked.Load() && testca.AdviseRenewal(w, r, -time.Hour) {
			return true
		}
		if !s.full.Load() || r.URL.Path != "/order-plz" {
			return false
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusTooManyRequests)
		_, _ = fmt.Fprintf(w, `{"type": %q}`, rfc.ProblemTypeRateLimited)
		return true
	}})
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(s.ca.CAFile)))
	s.client = &rfc.Client{Directory: s.ca.URL, HTTPClient: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}}
	s.Manager = must(New(Options{Settings: Settings{Names: []string{tv}, CA: s.ca.URL, Roots: roots, Email: "ops@example.com", HTTP: at, TLS: at,
		Secrets: []string{"secret"}}, Use: func([]tls.Certificate) {}}))
	plain.Start()
	return s
}

// attempt orders as if the backoff were over, and checks the next one; 0: the order succeeds. It returns the problem.
func (s *site) attempt(want time.Duration) string {
	s.t.Helper()
	e := s.names[tv]
	e.retryAt, e.renewAt = time.Time{}, time.Time{}
	began := time.Now()
	s.claim(s.t.Context(), s.current(), tv)
	if got := max(time.Until(e.retryAt), 0); got > want || max(e.retryAt.Sub(began), 0) < want-want/4 || (want == 0) != (e.problem == "") {
		s.t.Fatalf("the next attempt is in %v, want %v: %s", got, want, e.problem)
	}
	return e.problem
}

// The cases run at once, whatever -parallel says: they mostly wait.
func TestOrders(t *testing.T) {
	tier.Long(t)
	var all sync.WaitGroup
	for name, f := range map[string]func(*testing.T){
		"LostCertificatesAreNotOrderedInARow": lostCertificatesAreNotOrderedInARow,
		"RefusalsStayWithinTheLimits":         refusalsStayWithinTheLimits,
		"ADeactivatedAccountIsReplaced":       aDeactivatedAccountIsReplaced,
		"CertificatesHaveKeysOfP256":          certificatesHaveKeysOfP256,
		"AnotherBindingIsSent":                anotherBindingIsSent,
		"ARevokedCertificateIsReplaced":       aRevokedCertificateIsReplaced,
	} {
		all.Go(func() { t.Run(name, f) })
	}
	all.Wait()
}

func lostCertificatesAreNotOrderedInARow(t *testing.T) {
	s := newSite(t, nil)
	s.broken.Store(new("/order-plz"))
	s.attempt(2 * time.Second)
	s.broken.Store(new("/certZ/"))
	s.attempt(2 * time.Minute)
	s.broken.Store(new("/finalize-order/"))
	s.attempt(30 * time.Minute)
	s.broken.Store(nil)
	s.mixed.Store(true)
	s.attempt(4 * time.Hour)
}

// certmagic's own default is P-384, which makes each full handshake several times as costly.
func certificatesHaveKeysOfP256(t *testing.T) {
	s := newSite(t, nil)
	for _, order := range []string{"the first certificate", "its renewal"} {
		s.attempt(0)
		if curve := s.names[tv].held.pair.Leaf.PublicKey.(*ecdsa.PublicKey).Params().Name; curve != "P-256" {
			t.Errorf("%s has a key of %s", order, curve)
		}
	}
}

func refusalsStayWithinTheLimits(t *testing.T) {
	s := newSite(t, nil)
	s.closed.Store(true)
	var tried []string
	for _, wait := range []time.Duration{2 * time.Minute, 8 * time.Minute, 32 * time.Minute, time.Hour} {
		kind, _, _ := strings.Cut(s.attempt(wait), ":")
		tried = append(tried, kind)
	}
	if n := s.ca.Orders.Load(); n != 5 || !slices.Equal(tried[1:], []string{byHTTP, byTLS, byHTTP}) {
		t.Errorf("%d failed validations in the first hour, want 5; by %q", n, tried)
	}

	s.Configure(*s.current())
	s.full.Store(true)
	s.attempt(time.Hour)
	next := *s.current()
	s.Configure(next)
	if s.names[tv].retryAt.IsZero() {
		t.Error("a reload ends the wait for a rate limit")
	}
	next.CA = someCA
	s.Configure(next)
	if !s.names[tv].retryAt.IsZero() {
		t.Error("one CA's rate limit holds up another")
	}
}

func aDeactivatedAccountIsReplaced(t *testing.T) {
	s := newSite(t, nil)
	s.attempt(0)
	dead := s.nextAccount()
	var a rfc.Account
	for name, text := range dead.Files {
		if strings.HasSuffix(name, ".key") {
			a.PrivateKey = must(certmagic.PEMDecodePrivateKey(text))
		} else if err := json.Unmarshal(text, &a); err != nil {
			t.Fatal(err)
		}
	}
	a.Status = rfc.StatusDeactivated
	must(s.client.UpdateAccount(t.Context(), a))
	s.attempt(2 * time.Minute) // the CA may have refused only the replacement
	s.attempt(8 * time.Minute)

	// Another edge has that account too, and is next.
	other := edge("other", s.ca.URL, "secret", &link{to: s.Manager})
	if v := other.survey(t.Context(), other.current(), tv); other.nextAccount() != nil && v.usable(other.nextAccount(), s.current()) {
		t.Error("another edge would use the deactivated account")
	}

	s.names[tv].Refused = 1 // it is the turn of HTTP-01
	s.attempt(0)
	other.survey(t.Context(), other.current(), tv)
	if s.ca.Accounts.Load() != 2 || other.nextAccount().id() == dead.id() {
		t.Errorf("%d accounts, or the other edge keeps the deactivated one", s.ca.Accounts.Load())
	}
}

func anotherBindingIsSent(t *testing.T) {
	const key = "c2l4dGVlbiBieXRlcyBhbmQgc2l4dGVlbiBtb3JlISE"
	s := newSite(t, map[string]string{"kid-1": key, "kid-2": key})
	f := func(id string, accounts int64) {
		t.Helper()
		next := *s.current()
		next.BindingID, next.BindingKey = id, key
		s.Configure(next)
		s.attempt(0)
		if s.ca.Accounts.Load() != accounts {
			t.Errorf("with binding %q: %d accounts, want %d", id, s.ca.Accounts.Load(), accounts)
		}
	}
	f("kid-1", 1)
	f("kid-2", 2)
	f("", 2)
	f("kid-2", 2)
}

// A key has leaked. The operator revokes its certificate with it, changes the email address, and reloads.
func aRevokedCertificateIsReplaced(t *testing.T) {
	s := newSite(t, nil)
	s.attempt(0)
	leaked := s.names[tv].held
	leaked.Obtained = leaked.Obtained.Add(-time.Hour)
	s.round(t.Context())
	if len(s.due()) > 0 {
		t.Fatal("the certificate is due before its revocation")
	}
	key := leaked.pair.PrivateKey.(crypto.Signer)
	if err := s.client.RevokeCertificate(t.Context(), rfc.Account{}, leaked.pair.Leaf, key, rfc.ReasonKeyCompromise); err != nil {
		t.Fatal(err)
	}
	next := *s.current()
	next.Email = "ops+2@example.com"
	s.Configure(next)
	s.round(t.Context())
	s.round(t.Context())
	if c := s.names[tv].held; key.Public().(*ecdsa.PublicKey).Equal(c.pair.Leaf.PublicKey) || c.Account.id() == leaked.Account.id() {
		t.Errorf("a leaked key is still in use: %q", s.Warnings())
	}
}

// certmagic's own verdict on a certificate has these words too.
func TestARefusalThatSpeaksOfAnIssuedCertificateIsARefusal(t *testing.T) {
	limit := rfc.Problem{Status: http.StatusTooManyRequests, Type: rfc.ProblemTypeRateLimited, Detail: "too many issued certificates"}
	err := new(order).failure(limit, false)
	if r, ok := errors.AsType[*refusal](err); !ok || !r.limited {
		t.Errorf("the failure is %v, want a rate limit", err)
	}
}
