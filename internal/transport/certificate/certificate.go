// Package certificate makes X.509 certificates: those of the tunnel and of a pair's link, and those that tests and load
// tools need.
//
// It promises that a certificate has what its template says, and a random serial number if that names none.
package certificate

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
)

// A Pair is a certificate with its private key.
type Pair struct {
	TLS             tls.Certificate // with its Leaf
	CertPEM, KeyPEM []byte
}

// New returns a certificate for a new P-256 key. Without an issuer it is self-signed.
func New(template *x509.Certificate, issuer *tls.Certificate) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, err
	}
	return ForKey(key, template, issuer)
}

// ForKey is [New] for a key that exists.
func ForKey(key crypto.Signer, template *x509.Certificate, issuer *tls.Certificate) (Pair, error) {
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	if err != nil {
		return Pair{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return Pair{}, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Pair{}, err
	}
	return Pair{
		TLS:     tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf},
		CertPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		KeyPEM:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
	}, nil
}
