package main

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

// An identity is a certificate for this machine, signed by itself, and its key, as PEM.
type identity struct{ cert, key []byte }

func newIdentity() (i identity, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return i, err
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(24 * time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	cert, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		return i, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return i, err
	}
	return identity{pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})}, nil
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
