package main

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"weir/internal/transport/certificate"
)

// An identity is a certificate for this machine, signed by itself, and its key, as PEM.
type identity struct{ cert, key []byte }

func newIdentity() (i identity, err error) {
	c := &x509.Certificate{NotAfter: time.Now().Add(24 * time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	pair, err := certificate.New(c, nil)
	if err != nil {
		return i, err
	}
	return identity{pair.CertPEM, pair.KeyPEM}, nil
}

// write puts cert.pem and key.pem into a directory.
func (i identity) write(dir string) error {
	return cmp.Or(os.WriteFile(filepath.Join(dir, "cert.pem"), i.cert, 0o644), os.WriteFile(filepath.Join(dir, "key.pem"), i.key, 0o600))
}

// speaks says why not, if a server that has TLS does not speak the kind that is compared.
func (s *server) speaks() error {
	if s.secure == "" {
		return nil
	}
	c, err := tls.Dial("tcp", s.secure, &tls.Config{InsecureSkipVerify: true}) // it signed for itself
	if err != nil {
		return err
	}
	defer c.Close()
	if at := c.ConnectionState(); at.Version != tls.VersionTLS13 || at.CipherSuite != tls.TLS_AES_128_GCM_SHA256 {
		return fmt.Errorf("it speaks %s with %s, not TLS 1.3 with AES-128-GCM", tls.VersionName(at.Version), tls.CipherSuiteName(at.CipherSuite))
	}
	return nil
}
