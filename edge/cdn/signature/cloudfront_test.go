package signature

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"
)

const publicKeyID = "K2JCJMDEHXQW5F"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func asPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func asPKCS8(key any) string { return asPEM("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key))) }

// Each form of a key gives the same query. That also shows that all edges list the same URLs, even with ECDSA.
func TestACloudFrontKeyIsReadAsPeoplePasteIt(t *testing.T) {
	f := func(key any, files ...string) {
		t.Helper()
		want := query(t, CloudFront, asPKCS8(key), publicKeyID)
		for _, file := range append(files, asPKCS8(key)) {
			for _, lineBreak := range []string{"\n", "\r\n", " ", "", `\n`, `\r\n`, "\n    "} {
				pasted := strings.ReplaceAll(file, "\n", lineBreak)
				for _, text := range []string{pasted, `"` + pasted + `"`, "\ufeff" + pasted} {
					if got := query(t, CloudFront, text, publicKeyID); got != want {
						t.Errorf("%.40q gives another query", text)
					}
				}
			}
		}
	}
	curve := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	sec1 := asPEM("EC PRIVATE KEY", must(x509.MarshalECPrivateKey(curve)))
	f(curve, sec1, asPEM("EC PARAMETERS", []byte("as openssl ecparam writes"))+sec1)
	large := must(rsa.GenerateKey(rand.Reader, 2048))
	f(large, asPEM("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(large)))
}

func TestAWrongCloudFrontKeyIsRefusedWithItsFault(t *testing.T) {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	good := asPKCS8(key)
	for _, id := range []string{"", "k2jcjmdehxqw5f", publicKeyID + "&a=b", "3f8e5c1a-7b2d-4e6f-9a0b-1c2d3e4f5a6b"} {
		refuses(t, CloudFront, good, id, "ID of the public key")
	}
	f := func(text, want string) {
		t.Helper()
		refuses(t, CloudFront, text, publicKeyID, want)
	}
	f("", "no private key")
	f("/root/cloudfront.pem", "no private key")
	f(good[:100], "no private key")
	f(good[:100]+good[104:], "damaged")
	f(good[:100]+"…"+good[100:], "damaged")
	f(asPEM("PUBLIC KEY", must(x509.MarshalPKIXPublicKey(key.Public()))), "the public one")
	f(asPEM("ENCRYPTED PRIVATE KEY", make([]byte, 100)), "passphrase")
	f(asPKCS8(must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))), "neither")
	f(asPKCS8(must(rsa.GenerateKey(rand.Reader, 1024))), "neither")
	f(asPKCS8(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))), "neither")
}
