package crowd

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"time"

	"weir/internal/transport/certificate"
	"weir/token"
)

const (
	serverName = "localhost"
	keyID      = "k1"
)

// writeIdentity writes what edges need for TLS and tokens into dir: cert.pem, key.pem, tickets.key and
// token.pem. It returns the key that signs the tokens.
func writeIdentity(dir string) (signing []byte, err error) {
	c := &x509.Certificate{NotBefore: time.Now(), NotAfter: time.Now().AddDate(0, 3, 0),
		DNSNames: []string{serverName}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	pair, err := certificate.New(c, nil)
	if err != nil {
		return nil, err
	}
	signing, public, err := token.GenerateKey(token.ES256, keyID)
	return signing, errors.Join(err,
		os.WriteFile(filepath.Join(dir, "cert.pem"), pair.CertPEM, 0o600),
		os.WriteFile(filepath.Join(dir, "key.pem"), pair.KeyPEM, 0o600),
		os.WriteFile(filepath.Join(dir, "tickets.key"), []byte(rand.Text()+rand.Text()+"\n"), 0o600),
		os.WriteFile(filepath.Join(dir, "token.pem"), public, 0o600))
}
