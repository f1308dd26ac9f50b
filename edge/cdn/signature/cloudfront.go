package signature

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

var (
	keyPairID = regexp.MustCompile(`^[A-Z0-9]{8,40}$`)
	// A form's field or a shell may have turned the line breaks of PEM into blanks, into `\n`, or into nothing. The
	// service's settings store a key as it was pasted, so encoding/pem would refuse keys that are in use.
	privateKeyPEM = regexp.MustCompile(`(?s)-----BEGIN (?:RSA |EC )?PRIVATE KEY-----(.*?)-----END`)
	escapedBreaks = strings.NewReplacer(`\r`, " ", `\n`, " ")
	queryBase64   = base64.NewEncoding("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-~").WithPadding('_')
)

// newCloudFront signs a custom policy. Its final wildcard covers any query too.
func newCloudFront(site, key, keyID string) (Signer, error) {
	if !keyPairID.MatchString(keyID) {
		return nil, errors.New("key_id has to be the ID of the public key in CloudFront, as in K2JCJMDEHXQW5F")
	}
	private, err := parsePrivateKey(key)
	if err != nil {
		return nil, err
	}
	if _, err := signSHA1(private, nil); err != nil {
		return nil, fmt.Errorf("the key cannot sign: %w", err)
	}
	return func(prefix string, expires time.Time) string {
		policy := fmt.Appendf(nil, `{"Statement":[{"Resource":"%s%s*","Condition":{"DateLessThan":{"AWS:EpochTime":%d}}}]}`,
			site, prefix, expires.Unix())
		signed, _ := signSHA1(private, policy) // the key has signed before, and needs no random numbers
		return "Policy=" + queryBase64.EncodeToString(policy) + "&Signature=" + queryBase64.EncodeToString(signed) + "&Key-Pair-Id=" + keyID
	}, nil
}

// signSHA1 is deterministic. Without random numbers, ECDSA follows RFC 6979.
func signSHA1(key crypto.Signer, text []byte) ([]byte, error) {
	digest := sha1.Sum(text)
	return key.Sign(nil, digest[:], crypto.SHA1)
}

func parsePrivateKey(text string) (crypto.Signer, error) {
	block := privateKeyPEM.FindStringSubmatch(text)
	switch {
	case strings.Contains(text, "ENCRYPTED"):
		return nil, errors.New("the key has a passphrase: remove that with openssl pkey")
	case block == nil && strings.Contains(text, "PUBLIC KEY"):
		return nil, errors.New("the key is the public one, which CloudFront gets: give weir the private key")
	case block == nil:
		return nil, errors.New("the key is no private key as PEM, from -----BEGIN to -----END")
	}
	der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(escapedBreaks.Replace(block[1])), ""))
	if err != nil {
		return nil, errDamagedKey
	}
	switch key := parseDER(der).(type) {
	case nil:
		return nil, errDamagedKey
	case *rsa.PrivateKey:
		if key.N.BitLen() == 2048 {
			return key, nil
		}
	case *ecdsa.PrivateKey:
		if key.Curve == elliptic.P256() {
			return key, nil
		}
	}
	return nil, errors.New("the key is neither ECDSA P-256 nor RSA of 2048 bits, and CloudFront takes no other")
}

var errDamagedKey = errors.New("the key is damaged or cut: copy the whole file again")

// parseDER returns nil for what is no private key in PKCS #8, PKCS #1 or SEC 1.
func parseDER(der []byte) any {
	if key, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		return key
	}
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key
	}
	return nil
}
