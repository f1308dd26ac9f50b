package listen

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// A certificate is renewed on disk, and while it is loaded a reload names another one: that stays in
// force.
func TestReloadWinsOverRenewal(t *testing.T) {
	dir := t.TempDir()
	pair := func(name string) KeyPair {
		t.Helper()
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
		return KeyPair{CertFile: file, KeyFile: file}
	}
	loading := func() {}
	c, err := NewCertificates(CertificateOptions{Files: Files{Pairs: []KeyPair{pair("first")}}, Load: func(p KeyPair) (tls.Certificate, error) {
		loading()
		text, err := os.ReadFile(p.CertFile)
		return tls.Certificate{Certificate: [][]byte{text}, Leaf: &x509.Certificate{Subject: pkix.Name{CommonName: string(text)}}}, err
	}})
	if err != nil {
		t.Fatal(err)
	}
	shown := func() string { return c.Config().Certificates[0].Leaf.Subject.CommonName }
	renew := func(text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, "first"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	renew("renewed")
	c.Refresh()
	if shown() != "renewed" {
		t.Errorf("%s is in force", shown())
	}
	other := pair("other")
	loading = func() {
		loading = func() {}
		commit, err := c.Prepare(Files{Pairs: []KeyPair{other}})
		if err != nil {
			t.Fatal(err)
		}
		commit()
	}
	renew("renewed again")
	c.Refresh()
	if shown() != "other" {
		t.Errorf("%s is in force, which the config does not name any more", shown())
	}
}

// withACME returns certificates with a file that lasts two hours, and an issued one for its name that lasts one.
func withACME(t *testing.T, prove func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *Certificates {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	one := func(label string, life time.Duration) tls.Certificate {
		return tls.Certificate{Certificate: [][]byte{[]byte(label)}, PrivateKey: key,
			Leaf: &x509.Certificate{DNSNames: []string{"tv.example.com"}, PublicKeyAlgorithm: x509.ECDSA, NotAfter: time.Now().Add(life)}}
	}
	c, err := NewCertificates(CertificateOptions{Files: Files{Pairs: []KeyPair{{}}}, ACME: &ACME{Protocol: "acme-tls/1", Prove: prove},
		Load: func(KeyPair) (tls.Certificate, error) { return one("file", 2*time.Hour), nil }})
	if err != nil {
		t.Fatal(err)
	}
	c.UseIssued([]tls.Certificate{one("issued", time.Hour)})
	return c
}

func hello(protocols ...string) *tls.ClientHelloInfo {
	return &tls.ClientHelloInfo{ServerName: "tv.example.com", SupportedProtos: protocols, SupportedVersions: []uint16{tls.VersionTLS13}}
}

// Renewals fail until the issued certificate expires. From then on viewers get the file's.
func TestAnExpiredCertificateComesLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withACME(t, nil)
		f := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			named, err := c.Config().GetCertificate(hello())
			if err != nil || string(named.Certificate[0]) != want || string(c.Config().Certificates[0].Certificate[0]) != want {
				t.Errorf("the %s certificate is not the first for clients with and without a name: %v", want, err)
			}
		}
		f(time.Hour-time.Second, "issued")
		f(time.Second, "file")
	})
}

func TestOnlyTheCAGetsAProof(t *testing.T) {
	proof := errors.New("proof")
	c := withACME(t, func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, proof })
	if _, err := c.Config().GetCertificate(hello("acme-tls/1")); !errors.Is(err, proof) {
		t.Errorf("acme-tls/1 alone: %v", err)
	}
	if _, err := c.Config().GetCertificate(hello("h2", "acme-tls/1")); err != nil {
		t.Errorf("acme-tls/1 beside h2: %v", err)
	}
}
