package listen

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/certificate"
)

const day = 24 * time.Hour

// dated returns a certificate that is valid between two times from now.
func dated(t *testing.T, name string, from, until time.Duration) tls.Certificate {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{DNSNames: []string{name}, NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(until)}
	pair, err := certificate.ForKey(key, template, nil)
	if err != nil {
		t.Fatal(err)
	}
	return pair.TLS
}

// A renewal has failed, and the operator hears of it before browsers refuse the service.
func TestACertificateThatEndsSoonIsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(want string, issued []tls.Certificate, files ...tls.Certificate) {
			t.Helper()
			c := &Certificates{issued: issued, loaded: loadedCertificates{all: files, files: Files{Pairs: make([]KeyPair, len(files))}}}
			got := strings.Join(c.Warnings().Texts(), "\n")
			if !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		tv := func(from, until time.Duration) tls.Certificate { return dated(t, "tv.test", from, until) }
		f("", nil, tv(-75*day, 15*day))
		f("tv.test (tls.cert_file) expires on 2000-01-14 00:00 UTC", nil, tv(-77*day, 13*day))
		f("", nil, tv(-4*day, 2*day))
		f("expires", nil, tv(-6*day, 36*time.Hour))
		f("expires", nil, tv(0, 23*time.Hour))
		f("expired on 1999-12-31", nil, tv(-90*day, -day))
		f("not valid before 2000-01-02", nil, tv(day, 90*day))

		old, fresh := tv(-89*day, day), tv(0, 90*day)
		f("", []tls.Certificate{fresh}, old)
		f("", nil, old, fresh)
		f("tv.test", nil, dated(t, "other.test", 0, 90*day), old)
		fresh.Certificate = append(fresh.Certificate, old.Certificate[0])
		f("has an issuer whose certificate expires", nil, fresh)
	})
}

// An operator who has let the first alert pass gets another when browsers start to refuse the service.
func TestAnExpiredCertificateIsAnotherProblemThanAnExpiringOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Certificates{loaded: loadedCertificates{all: []tls.Certificate{dated(t, "tv.test", -80*day, 10*day)}, files: Files{Pairs: make([]KeyPair, 1)}}}
		first := c.Warnings()[0]
		time.Sleep(9 * day)
		if !c.Warnings().Contains(first) {
			t.Errorf("%s has become %s", first.ID(), c.Warnings()[0].ID())
		}
		time.Sleep(2 * day)
		if all := c.Warnings(); len(all) != 1 || all.Contains(first) {
			t.Errorf("after its end it has the problems %q, and it had %s", all.Texts(), first.ID())
		}
	})
}

// weir doctor must not refuse an event for a file that no client gets any more, nor miss an issuer that ends first.
func TestExpiriesAreThoseThatClientsMeet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(want Expiry, issued []tls.Certificate, files ...tls.Certificate) {
			t.Helper()
			got := (&Certificates{issued: issued, loaded: loadedCertificates{all: files}}).Expiries()
			if len(got) != 1 || got[0].Name != want.Name || !got[0].At.Equal(want.At) || got[0].Issued != want.Issued {
				t.Errorf("got %v, want %v", got, want)
			}
		}
		old, fresh := dated(t, "tv.test", -60*day, 30*day), dated(t, "tv.test", 0, 90*day)
		f(Expiry{"tv.test", old.Leaf.NotAfter, false}, nil, old)
		f(Expiry{"tv.test", fresh.Leaf.NotAfter, false}, nil, old, fresh)
		f(Expiry{"tv.test", fresh.Leaf.NotAfter, true}, []tls.Certificate{fresh}, old)
		fresh.Certificate = append(fresh.Certificate, old.Certificate[0])
		f(Expiry{"tv.test", old.Leaf.NotAfter, false}, nil, fresh)
	})
}
