package listen

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/certificate"
)

// certificatesOf returns certificates that are made in memory, from words such as "rsa a.example".
func certificatesOf(t *testing.T, files Files, pairs ...string) *Certificates {
	t.Helper()
	for _, p := range pairs {
		files.Pairs = append(files.Pairs, KeyPair{CertFile: p})
	}
	c, err := NewCertificates(CertificateOptions{Files: files, Load: func(p KeyPair) (_ tls.Certificate, err error) {
		kind, name, _ := strings.Cut(p.CertFile, " ")
		var key crypto.Signer
		if kind == "rsa" {
			key, err = rsa.GenerateKey(rand.Reader, 1024)
		} else {
			key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		}
		if err != nil {
			return tls.Certificate{}, err
		}
		template := &x509.Certificate{DNSNames: []string{name}, NotAfter: time.Now().AddDate(1, 0, 0)}
		pair, err := certificate.ForKey(key, template, nil)
		if err != nil {
			return tls.Certificate{}, err
		}
		return pair.TLS, err
	}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// handshake connects a client to a listener with c, and lets it read its ticket.
func handshake(t *testing.T, c *Certificates, client *tls.Config) tls.ConnectionState {
	t.Helper()
	near, far := net.Pipe()
	defer near.Close()
	go func() {
		defer far.Close()
		_, _ = tls.Server(far, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return c.Config(), nil }}).Write([]byte{1})
	}()
	out := queued{near, make(chan []byte, 16)}
	defer close(out.queue)
	go func() {
		for p := range out.queue {
			_, _ = near.Write(p)
		}
	}()
	conn := tls.Client(out, client)
	if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	return conn.ConnectionState()
}

// queued writes without waiting for the reader: both ends of a handshake may write at once.
type queued struct {
	net.Conn
	queue chan []byte
}

func (q queued) Write(p []byte) (int, error) {
	q.queue <- bytes.Clone(p)
	return len(p), nil
}

// firstTicket is a client's cache that keeps the first ticket it gets.
type firstTicket struct{ s *tls.ClientSessionState }

func (f *firstTicket) Get(string) (*tls.ClientSessionState, bool) { return f.s, f.s != nil }

func (f *firstTicket) Put(_ string, s *tls.ClientSessionState) {
	if f.s == nil {
		f.s = s
	}
}

// ticketOf returns a client with a ticket of c.
func ticketOf(t *testing.T, c *Certificates, version uint16) *tls.Config {
	t.Helper()
	client := &tls.Config{InsecureSkipVerify: true, ServerName: "a.example", MaxVersion: version, ClientSessionCache: new(firstTicket)}
	handshake(t, c, client)
	return client
}

// A viewer who comes back the next day resumes; a ticket that was stolen is of no use two days later.
func TestTicketsLastADayAndExpire(t *testing.T) {
	for _, secrets := range [][]string{nil, {"a secret"}} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			synctest.Test(t, func(t *testing.T) { // it begins at midnight, and so with a period
				c := certificatesOf(t, Files{TicketSecrets: secrets}, "ecdsa a.example")
				early := ticketOf(t, c, version)
				time.Sleep(6*time.Hour - time.Second)
				late := ticketOf(t, c, version)
				time.Sleep(24 * time.Hour)
				fresh := ticketOf(t, c, version)
				if !handshake(t, c, early).DidResume || !handshake(t, c, late).DidResume {
					t.Errorf("secrets %q, version %x: a ticket did not last 24 hours", secrets, version)
				}
				time.Sleep(time.Second)
				if handshake(t, c, early).DidResume || !handshake(t, c, fresh).DidResume {
					t.Errorf("secrets %q, version %x: after 30 hours only the fresh ticket should resume", secrets, version)
				}
				if n := len(c.tickets.random); n > formerPeriods+2 {
					t.Errorf("%d random keys are kept", n)
				}
			})
		}
	}
}

func TestTicketsAreOpenedByNodesWithTheirSecret(t *testing.T) {
	f := func(issuer, opener string, want bool) {
		t.Helper()
		client := ticketOf(t, certificatesOf(t, Files{TicketSecrets: strings.Fields(issuer)}, "ecdsa a.example"), tls.VersionTLS13)
		if got := handshake(t, certificatesOf(t, Files{TicketSecrets: strings.Fields(opener)}, "ecdsa a.example"), client).DidResume; got != want {
			t.Errorf("sealed with %q, opened with %q: resumed %v", issuer, opener, got)
		}
	}
	f("old", "old", true)
	f("old new", "old", true)
	f("new old", "old new", true)
	f("new old", "new", true)
	f("old new", "new", false)
	f("", "", false)
}

// An edge whose clock is behind opens the tickets of one that has the next key already.
func TestTicketsSurviveClockSkew(t *testing.T) {
	f := func(ahead time.Duration, want bool) {
		t.Helper()
		files := Files{TicketSecrets: []string{"a secret"}}
		var client *tls.Config
		synctest.Test(t, func(t *testing.T) { // each bubble has a clock of its own
			time.Sleep(ahead)
			client = ticketOf(t, certificatesOf(t, files, "ecdsa a.example"), tls.VersionTLS13)
		})
		synctest.Test(t, func(t *testing.T) {
			if got := handshake(t, certificatesOf(t, files, "ecdsa a.example"), client).DidResume; got != want {
				t.Errorf("issued by a clock %v ahead: resumed %v", ahead, got)
			}
		})
	}
	f(6*time.Hour, true)
	f(12*time.Hour, false)
}

// Edges of two versions open each other's tickets during an upgrade. The key is openssl's:
//
//	printf 'weir tls session tickets 1\0\0\0\0\0\0\0\0\1' | openssl dgst -sha256 -hmac secret
func TestDerivedKeysStayTheSame(t *testing.T) {
	if key := derivedKey("secret", 1); hex.EncodeToString(key[:]) != "88ecea1f31119e38033a1f1e82c90074097b21c8a2967dab18fb45381e733839" {
		t.Errorf("%x", key)
	}
}

// A client whose certificate has expired or lost its authority does not get in by a ticket.
func TestNoTicketsWhereClientsNeedCertificates(t *testing.T) {
	own := certificatesOf(t, Files{}, "ecdsa client.example").Config().Certificates
	files := Files{TicketSecrets: []string{"a secret"}}
	before := ticketOf(t, certificatesOf(t, files, "ecdsa a.example"), tls.VersionTLS13)
	files.ClientCAs = x509.NewCertPool()
	files.ClientCAs.AddCert(own[0].Leaf)
	c := certificatesOf(t, files, "ecdsa a.example")
	cache := new(firstTicket)
	before.Certificates = own
	handshake(t, c, &tls.Config{InsecureSkipVerify: true, ServerName: "a.example", Certificates: own, ClientSessionCache: cache})
	if resumed := handshake(t, c, before).DidResume; resumed || cache.s != nil {
		t.Errorf("resumed %v, ticket issued %v", resumed, cache.s != nil)
	}
}

func TestClientsThatCanGetECDSA(t *testing.T) {
	c := certificatesOf(t, Files{}, "rsa a.example", "rsa b.example", "ecdsa b.example", "ecdsa a.example", "rsa c.example")
	f := func(name string, rsaOnly bool, want string) {
		t.Helper()
		client := &tls.Config{InsecureSkipVerify: true, ServerName: name}
		if rsaOnly {
			client.MaxVersion, client.CipherSuites = tls.VersionTLS12, []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}
		}
		leaf := handshake(t, c, client).PeerCertificates[0]
		if got := leaf.PublicKeyAlgorithm.String() + " " + leaf.DNSNames[0]; got != want {
			t.Errorf("%q, RSA only %v: got %s, want %s", name, rsaOnly, got, want)
		}
	}
	f("a.example", false, "ECDSA a.example")
	f("b.example", false, "ECDSA b.example")
	f("b.example", true, "RSA b.example")
	f("c.example", false, "RSA c.example")
	for _, unknown := range []string{"", "other.example"} {
		f(unknown, false, "ECDSA a.example")
		f(unknown, true, "RSA a.example")
	}
	c = certificatesOf(t, Files{}, "rsa a.example", "ecdsa b.example")
	f("", false, "RSA a.example")
	f("other.example", false, "RSA a.example")
}
