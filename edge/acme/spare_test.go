package acme

import (
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cluster"
	"weir/internal/base/problem"
	certificates "weir/internal/transport/certificate"
)

const (
	someAddress = "192.0.2.7"
	shortLife   = 160 * time.Hour
)

// issuedFor returns a certificate that the account of the test's edges has just ordered.
func issuedFor(host string, life time.Duration) *certificate {
	template := &x509.Certificate{DNSNames: []string{host}, NotBefore: time.Now(), NotAfter: time.Now().Add(life)}
	if isAddress(host) {
		template.DNSNames, template.IPAddresses = nil, []net.IP{net.ParseIP(host)}
	}
	pair := must(certificates.New(template, nil))
	return must(newCertificate(host, pair.CertPEM, pair.KeyPEM,
		provenance{CA: someCA, Obtained: time.Now(), Account: &account{CA: someCA, Email: "ops@example.com"}}))
}

// lasting starts a lasting edge with what is in dir.
func lasting(dir string) *Manager {
	o := edge("lasting", someCA, "secret").o
	o.Dir, o.Lasting = dir, func() bool { return true }
	return must(New(o))
}

// machineAt returns an edge with a host of its own, and with c unless that is nil.
func machineAt(host string, c *certificate, peers ...cluster.Peer) *Manager {
	m := edge("autoscaled", someCA, "secret", peers...)
	m.SetOwn(host)
	if c != nil {
		m.adopt(host, c, true)
	}
	return m
}

// A machine is made anew each evening, and all others restart in between. It orders only to renew.
func TestANewMachineReusesTheCertificateOfItsHost(t *testing.T) {
	for _, host := range []string{someAddress, "2001:db8::7", "edge-7.example.com"} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			orders := 0
			for evening := range 14 {
				keeper := lasting(dir)
				m := machineAt(host, nil, &link{to: keeper})
				m.survey(t.Context(), m.current(), host)
				if _, c := m.ownCertificate(); (c == nil) != (evening == 0) {
					t.Fatalf("%s, evening %d: has a certificate: %v", host, evening, c != nil)
				}
				if slices.Contains(m.due(), host) {
					orders++
					m.adopt(host, issuedFor(host, shortLife), true)
				}
				m.deposit(t.Context())
				keeper.save()
				if len(keeper.Certificates()) > 0 || slices.Contains(keeper.due(), host) {
					t.Fatal("the lasting edge serves or renews a spare")
				}
				time.Sleep(day)
			}
			if orders != 3 {
				t.Errorf("%s: %d orders in two weeks, want 3", host, orders)
			}
		})
	}
}

// An edge that may be stolen gets no key of another's host. A lasting edge gets it once, also if it was away at the order.
func TestOnlyLastingEdgesReceiveTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other, away := &link{to: edge("other", someCA, "secret")}, &neighbour{}
		m := machineAt(someAddress, issuedFor(someAddress, shortLife), other, away)
		m.deposit(t.Context())
		f := func(after time.Duration, wantAsked int) {
			t.Helper()
			away.Store(lasting(""))
			time.Sleep(after)
			m.deposit(t.Context())
			if n, _ := away.Load().countSpares(); n != 1 || other.asked != wantAsked {
				t.Errorf("%d spares, and %d requests to the other edge, want 1 and %d", n, other.asked, wantAsked)
			}
		}
		f(0, 1)
		f(depositEvery, 2)
		_, c := m.ownCertificate()
		must(other.to.respond(&request{CA: someCA, Certificates: map[string][]byte{someAddress: c.text}}))
		if n, _ := other.to.countSpares(); n != 0 {
			t.Error("an autoscaled edge keeps the key")
		}
	})
}

func TestASpareIsNotReusedAfterATheftOrItsEnd(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		keeper := lasting(dir)
		machineAt(someAddress, issuedFor(someAddress, shortLife), &link{to: keeper}).deposit(t.Context())
		keeper.save()
		f := func(email string, want bool) {
			t.Helper()
			remote, local := machineAt(someAddress, nil, &link{to: keeper}), lasting(dir)
			for _, m := range []*Manager{remote, local} {
				s := m.configured
				s.Email = email
				m.Configure(s)
				m.SetOwn(someAddress)
				m.load(someAddress)
				m.survey(t.Context(), m.current(), someAddress)
				if _, c := m.ownCertificate(); (c != nil) != want {
					t.Errorf("%s with %s: reused: %v", m.o.Edge, email, c != nil)
				}
			}
		}
		f("ops@example.com", true)
		f("new@example.com", false)
		time.Sleep(shortLife + time.Second)
		f("ops@example.com", false)
		keeper.save()
		if files := must(os.ReadDir(filepath.Join(dir, "spares"))); len(files) > 0 {
			t.Errorf("%s stays on disk", files[0].Name())
		}
	})
}

func TestSparesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keeper := lasting("")
		c := issuedFor("*.example.com", 90*day)
		for i := range maxSpares + 1 {
			copied := *c
			copied.Obtained = c.Obtained.Add(time.Duration(i))
			if err := keeper.keepSpare(fmt.Sprintf("e%d.example.com", i), &copied, someCA); err != nil {
				t.Fatal(err)
			}
		}
		if len(keeper.spares) != maxSpares || keeper.spares["e0.example.com"] != nil {
			t.Error("the oldest spare alone must make room")
		}
		if keeper.keepSpare("../tv.example.com", c, someCA) == nil {
			t.Error("a path was taken for a host")
		}
	})
}

// With {name} in the pattern each machine orders. The operator learns that days before the CA refuses.
func TestNewNamesAreAWarningBeforeTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keeper := lasting("")
		start := func(host string, renewal bool) {
			c := issuedFor(host, 90*day)
			c.Renewal = renewal
			if err := keeper.keepSpare(host, c, someCA); err != nil {
				t.Fatal(err)
			}
		}
		warns := func() bool {
			return slices.ContainsFunc(keeper.Warnings(), func(p problem.Problem) bool {
				return p.Code == problem.CertificateLimitNear && strings.Contains(p.Text, "steering.host_pattern")
			})
		}
		start(someAddress, false)
		start("old.example.com", true)
		for i := range weeklyLimit / 2 {
			if warns() {
				t.Fatalf("a warning after %d names", i)
			}
			start(fmt.Sprintf("e%d.example.com", i), false)
		}
		if !warns() {
			t.Error("no warning at half of the limit")
		}
		time.Sleep(week)
		if warns() {
			t.Error("the warning outlasts the week")
		}
	})
}
