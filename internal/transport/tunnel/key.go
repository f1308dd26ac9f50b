package tunnel

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"

	"weir/internal/transport/certificate"
)

// A Key is the seed of an Ed25519 key, which is the identity of a service or of a machine. The TLS handshake proves
// that the other end has the key of its certificate (RFC 8446 section 4.4.3), so names, dates and authorities do not count.
type Key []byte

// FingerprintSize is the length of a fingerprint in bytes. Its text has twice as many hexadecimal digits.
const FingerprintSize = 20

// certificateName tells the certificates of these keys from those of other programs.
const certificateName = "weir-join"

// NewKey returns a random key.
func NewKey() Key {
	k := make(Key, ed25519.SeedSize)
	rand.Read(k)
	return k
}

// Fingerprint returns the name by which the other end of a connection knows the key.
func (k Key) Fingerprint() string {
	return fingerprintOf(ed25519.NewKeyFromSeed(k).Public().(ed25519.PublicKey))
}

func fingerprintOf(public ed25519.PublicKey) string {
	sum := sha256.Sum256(public)
	return hex.EncodeToString(sum[:FingerprintSize])
}

// Config returns the config of either end of a connection that shows this key.
func (k Key) Config() (*tls.Config, error) {
	private := ed25519.NewKeyFromSeed(k)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: certificateName}}
	pair, err := certificate.ForKey(private, template, nil)
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		Certificates:                []tls.Certificate{pair.TLS},
		ClientAuth:                  tls.RequireAnyClientCert,
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}, err
}

// OtherEnd returns the fingerprint of the other end of a connection; "": it is no weir.
func OtherEnd(c *tls.ConnectionState) string {
	if len(c.PeerCertificates) == 0 || c.PeerCertificates[0].Subject.CommonName != certificateName {
		return ""
	}
	public, ok := c.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	if !ok {
		return ""
	}
	return fingerprintOf(public)
}
