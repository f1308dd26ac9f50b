package lines

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	certificates "weir/internal/transport/certificate"
)

const domain = "tv.test"

// A certificate is that of the servers, and signs itself.
type certificate struct {
	tls.Certificate
	file, keyFile string
}

func newCertificate(t testing.TB) certificate {
	template := &x509.Certificate{
		DNSNames:    []string{domain},
		IPAddresses: []net.IP{net.ParseIP(serverAddress)},
		NotBefore:   time.Now().Add(-time.Hour),
		NotAfter:    time.Now().AddDate(0, 3, 0),
	}
	pair, err := certificates.New(template, nil)
	must(t, err)

	dir := t.TempDir()
	c := certificate{file: filepath.Join(dir, "cert.pem"), keyFile: filepath.Join(dir, "key.pem")}
	must(t, os.WriteFile(c.file, pair.CertPEM, 0o600))
	must(t, os.WriteFile(c.keyFile, pair.KeyPEM, 0o600))
	c.Certificate = pair.TLS
	return c
}

// pin returns the hash by which Chromium trusts the key. It would cache nothing behind an error that it only ignores.
func (c certificate) pin() string {
	sum := sha256.Sum256(c.Leaf.RawSubjectPublicKeyInfo)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// client returns one that trusts the certificate.
func (c certificate) client() *http.Client {
	roots := x509.NewCertPool()
	roots.AddCert(c.Leaf)
	return &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
}
