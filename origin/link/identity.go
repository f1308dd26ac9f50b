package link

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"sync/atomic"

	"weir/internal/transport/certificate"
)

// protocol is the link's name in ALPN (RFC 7301), by which the ends tell an origin from other programs.
const protocol = "weir-pair/1"

// Why the other end of a connection is not the peer.
var (
	errNoOrigin = errors.New("it is not the peer link of an origin")
	errWrongKey = errors.New("it has another key")
	errSelf     = errors.New("it is this origin")
)

// An identity is a key pair that a process makes for itself. Its certificate has an HMAC of the public key under each
// shared key, and the handshake proves that the sender has the private key (RFC 8446 section 4.4.3). So the shared
// key alone decides, dates and names do not count, and a process recognises itself by the public key.
type identity struct {
	private ed25519.PrivateKey
	public  ed25519.PublicKey
	current atomic.Pointer[credentials]
}

// credentials are what an identity derives from the shared keys.
type credentials struct {
	keys        [][]byte
	certificate tls.Certificate
}

func newIdentity() (*identity, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	return &identity{private: private, public: public}, err
}

// certify returns the credentials for these shared keys.
func (id *identity) certify(shared []string) (*credentials, error) {
	c := &credentials{}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: protocol}}
	for _, s := range shared {
		key, err := hkdf.Key(sha256.New, []byte(s), nil, "weir pair link v1", sha256.Size)
		if err != nil {
			return nil, err
		}
		c.keys = append(c.keys, key)
		template.Subject.OrganizationalUnit = append(template.Subject.OrganizationalUnit, proof(key, id.public))
	}
	pair, err := certificate.ForKey(id.private, template, nil)
	c.certificate = pair.TLS
	return c, err
}

func proof(key []byte, public ed25519.PublicKey) string {
	mac := hmac.New(sha256.New, key)
	mac.Write(public)
	return hex.EncodeToString(mac.Sum(nil))
}

// verify returns why the other end of a connection is not an origin with one of the keys in force.
func (id *identity) verify(s tls.ConnectionState) error {
	public := publicKeyOf(s)
	if s.NegotiatedProtocol != protocol || public == nil {
		return errNoOrigin
	}
	for _, key := range id.current.Load().keys {
		want := []byte(proof(key, public))
		for _, shown := range s.PeerCertificates[0].Subject.OrganizationalUnit {
			if hmac.Equal(want, []byte(shown)) {
				return nil
			}
		}
	}
	return errWrongKey
}

// publicKeyOf returns the identity of the other end of a connection; nil: it has none.
func publicKeyOf(s tls.ConnectionState) ed25519.PublicKey {
	if len(s.PeerCertificates) == 0 {
		return nil
	}
	public, _ := s.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	return public
}

// config returns the TLS config of either end of a new connection. It accepts this process itself, so that its
// listener does not see a refused key: both ends check for that after the handshake.
func (id *identity) config() *tls.Config {
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		NextProtos:                  []string{protocol},
		Certificates:                []tls.Certificate{id.current.Load().certificate},
		ClientAuth:                  tls.RequireAnyClientCert,
		InsecureSkipVerify:          true, // no authority vouches for an origin: VerifyConnection decides
		VerifyConnection:            id.verify,
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}
}
