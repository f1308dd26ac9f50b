package token

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	"weir/internal/transport/certificate"
)

// A secret means the same bytes here and in the shop that signs.
func TestSecretsAreReadAsTheyAreMeant(t *testing.T) {
	raw := strings.Repeat("\x00\xffab", 8)
	std := base64.StdEncoding.EncodeToString([]byte(raw))
	hexed := hex.EncodeToString([]byte(raw))
	f := func(text, want string) {
		t.Helper()
		k, err := ParseKey("k", HS256, []byte(text))
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := string(k.verify.([]byte)); got != want {
			t.Errorf("%q read as %q, want %q", text, got, want)
		}
	}
	f(std, raw)
	f(std+"\n", raw)
	f(strings.TrimRight(std, "="), raw)
	f(base64.URLEncoding.EncodeToString([]byte(raw)), raw)
	f("base64:"+std, raw)
	f("raw:"+hexed, hexed)
	f("correct horse battery staple, thirty-two and more", "correct horse battery staple, thirty-two and more")
	f(strings.Repeat("k", 32), strings.Repeat("k", 32)) // base64 of 24 bytes only: it stands for itself
	// One secret in 256 that keygen makes begins so; a JSON key it is not.
	brace := "{" + raw[1:]
	f(base64.StdEncoding.EncodeToString([]byte(brace)), brace)
}

// "openssl rand -hex 32", as most libraries sign with it and as others do: whichever reading the
// shop has, its viewers get in, and nobody whose secret is another one.
func TestSecretsThatCanBeReadInSeveralWays(t *testing.T) {
	text := strings.Repeat("0123456789abcdef", 4)
	decode := func(f func(string) ([]byte, error), s string) string { p, _ := f(s); return string(p) }
	f := func(file string, want error, secrets ...string) {
		t.Helper()
		k, err := ParseKey("h", HS256, []byte(file))
		if err != nil {
			t.Errorf("%q: %v", file, err)
			return
		}
		v := newVerifier(t, Options{Keys: []Key{k}})
		for _, s := range secrets {
			if _, err := v.Verify(forge(`{"alg":"HS256","kid":"h"}`, goodClaims, hs([]byte(s)))); !errors.Is(err, want) {
				t.Errorf("%q: signed with %q: %v, want %v", file, s, err, want)
			}
		}
		raw, err := Sign(k, claimsFor("/live/"))
		if _, wrong := v.Verify(raw); err != nil || wrong != nil {
			t.Errorf("%q: signed here: %v, %v", file, err, wrong)
		}
	}
	hexed, b64 := decode(hex.DecodeString, text), decode(base64.StdEncoding.DecodeString, text)
	f(text+"\n", nil, text, hexed, b64, text+"\n")
	f(text+"\r\n", nil, text, hexed, b64, text+"\r\n")
	f("\uFEFF"+text+"\r\n", nil, text, hexed, b64, "\uFEFF"+text)
	f("# of the shop\n\n"+text+"\n# until May\n", nil, text, hexed, b64)
	f("#"+text[1:]+"\n", nil, "#"+text[1:])
	f("correct horse battery staple, thirty-two and more\n", nil, "correct horse battery staple, thirty-two and more", "correct horse battery staple, thirty-two and more\n")
	f(text+"-and what nobody knows", ErrSignature, hexed) // a half of it may be public
	f(text, ErrSignature, "", text[:32], text[1:], text+" ", strings.ToUpper(text), text+"\n", hexed[:31])
	// Who says which it is has it so alone.
	f("raw:"+text+"\n", nil, text)
	f("raw:"+text+"\n", ErrSignature, hexed, b64, text+"\n", "raw:"+text)
	f("base64:"+text+"\n", nil, b64)
	f("base64:"+text+"\n", ErrSignature, hexed, text, "base64:"+text)
	// "openssl rand 32": any byte may be among them, also a line break at the end.
	random := "\xff\xfe\x00\x01" + strings.Repeat("\x80", 27) + "\n"
	f(random, nil, random)
}

// No reading makes a secret of what is too short, or public.
func TestReadingsKeepTheGuards(t *testing.T) {
	_, pub, err := GenerateKey(ES256, "e")
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(pub)
	f := func(file, want string) {
		t.Helper()
		if _, err := ParseKey("h", HS256, []byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", file, err, want)
		}
	}
	f(strings.Repeat("k", 31)+"\n", "secret of 31 bytes")
	f("\uFEFF"+strings.Repeat("k", 31)+"\r\n", "secret of 31 bytes")
	f("# a long comment makes it no longer\n"+strings.Repeat("k", 31), "secret of 31 bytes")
	f(strings.Repeat("k\x00", 32), "as in UTF-16 without a byte order mark")
	f(string(pub), "no secret")
	f("\uFEFF"+string(pub), "no secret")
	f(strings.ToLower(string(pub)), "no secret")
	f(string(block.Bytes), "no secret")
	f(base64.StdEncoding.EncodeToString(block.Bytes), "no secret") // as Keycloak shows it
	f("base64:"+base64.StdEncoding.EncodeToString(pub), "no secret")
	f("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAA ann@host", "no secret")
	f("ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBA", "no secret")
	// What is left of one that was pasted badly.
	lines := strings.SplitAfter(string(pub), "\n")
	f(strings.Join(lines[1:], ""), "no secret")
	f("  "+lines[1]+"  "+lines[2], "no secret")
	f(strings.ReplaceAll(string(pub), "-----", "\u2014"), "no secret")
	f(`{"kty":"EC","crv":"P-256","x":"MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4",}`, "no secret")
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	f(base64.StdEncoding.EncodeToString(x509.MarshalPKCS1PublicKey(&key.PublicKey)), "no secret")
	pair, err := certificate.ForKey(key, &x509.Certificate{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	f(base64.StdEncoding.EncodeToString(pair.TLS.Leaf.Raw), "no secret") // the x5c of a key set
}

// A key in the wrong place is refused when it is read, with what to do.
func TestKeysThatDoNotFitAreRefused(t *testing.T) {
	p256, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	p384, _ := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	rsaKey, _ := rsa.GenerateKey(rand.Reader, 2048)
	block := func(typ string, der []byte, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		return string(pem.EncodeToMemory(&pem.Block{Type: typ, Bytes: der}))
	}
	pkcs8 := func(k any) string { der, err := x509.MarshalPKCS8PrivateKey(k); return block("PRIVATE KEY", der, err) }
	pkix := func(k any) string { der, err := x509.MarshalPKIXPublicKey(k); return block("PUBLIC KEY", der, err) }
	sec1 := func(k *ecdsa.PrivateKey) string {
		der, err := x509.MarshalECPrivateKey(k)
		return block("EC PRIVATE KEY", der, err)
	}
	edPriv, edPub, _ := GenerateKey(EdDSA, "x")
	weak := pkix(&rsa.PublicKey{N: new(big.Int).Lsh(big.NewInt(1), 1023), E: 65537}) // 1024 bits

	good := func(alg Alg, text string, signs bool) {
		t.Helper()
		if k, err := ParseKey("k", alg, []byte(text)); err != nil || k.CanSign() != signs {
			t.Errorf("%v: %v", k, err)
		}
	}
	good(ES256, pkcs8(p256), true)
	good(ES256, sec1(p256), true)
	good(ES256, block("EC PARAMETERS", []byte{6, 8, 42, 134, 72, 206, 61, 3, 1, 7}, nil)+sec1(p256), true)
	good(ES256, pkix(&p256.PublicKey), false)
	good(RS256, pkcs8(rsaKey), true)
	good(PS256, block("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(rsaKey), nil), true)
	good(RS256, pkix(&rsaKey.PublicKey), false)
	good(EdDSA, string(edPriv), true)
	good(EdDSA, string(edPub), false)

	bad := func(alg Alg, id, text string) {
		t.Helper()
		k, err := ParseKey(id, alg, []byte(text))
		if err == nil || k.verify != nil || k.sign != nil {
			t.Errorf("%s %q: %v accepted: %.60s", alg, id, k, text)
		} else if len(text) > 40 && strings.Contains(err.Error(), text) {
			t.Errorf("the error shows the key: %v", err)
		}
	}
	bad(ES256, "k", "")
	bad(ES256, "k", "no pem")
	bad(ES256, "k", pkcs8(p384))
	bad(ES256, "k", pkix(&p384.PublicKey))
	bad(ES256, "k", pkcs8(rsaKey))
	bad(ES256, "k", string(edPriv))
	bad(EdDSA, "k", pkcs8(p256))
	bad(ES256, "k", pkix(&p256.PublicKey)+pkix(&p256.PublicKey))
	bad(ES256, "k", block("CERTIFICATE", []byte("x"), nil))
	bad(ES256, "k", block("PUBLIC KEY", []byte("x"), nil))
	bad(ES256, "k", block("EC PARAMETERS", []byte("x"), nil))
	for text, want := range map[string]string{
		block("CERTIFICATE", []byte("x"), nil):           "openssl x509 -pubkey",
		block("ENCRYPTED PRIVATE KEY", []byte("x"), nil): "password",
		"-----BEGIN EC PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nMDEy\n-----END EC PRIVATE KEY-----\n": "password",
		"-----BEGIN PUBLIC KEY-----\n%%%\n-----END PUBLIC KEY-----\n":                                                              "cut off",
	} {
		if _, err := ParseKey("k", ES256, []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s%v, want %q", text, err, want)
		}
	}
	bad(ES256, "k", strings.Repeat("k", 32))
	bad(HS256, "k", "too short")
	bad(HS256, "k", strings.Repeat("k", 31))
	bad(HS256, "k", "raw:"+strings.Repeat("k", 31))
	bad(HS256, "k", "base64:"+strings.Repeat("k", 32))
	bad(HS256, "k", "base64:"+strings.Repeat("!", 64))
	bad(HS256, "k", pkix(&p256.PublicKey))
	bad("none", "k", strings.Repeat("k", 32))
	bad("RS512", "k", pkcs8(rsaKey))
	bad(RS256, "k", pkcs8(p256))
	bad(RS256, "k", weak)
	bad("", "k", strings.Repeat("k", 32))
	bad(HS256, "a b", strings.Repeat("k", 32))
	bad(HS256, `a"b`, strings.Repeat("k", 32))
	bad(HS256, strings.Repeat("k", 129), strings.Repeat("k", 32))
	if _, _, err := GenerateKey("none", "k"); err == nil {
		t.Error("generated a key for none")
	}
	if _, _, err := GenerateKey(HS256, "a\nb"); err == nil {
		t.Error("generated a key with a line break in its id")
	}
}

// Nothing that prints a key shows it.
func TestKeysDoNotPrint(t *testing.T) {
	secret := strings.Repeat("s3cr3t--", 5)
	k, err := ParseKey("k", HS256, []byte("raw:"+secret))
	if err != nil {
		t.Fatal(err)
	}
	for _, format := range []string{"%v", "%+v", "%#v", "%s"} {
		if s := fmt.Sprintf(format+format, k, &k); !strings.Contains(s, `"k"`) || strings.Contains(s, "s3cr") || strings.Contains(s, "115, 51") {
			t.Errorf("%s: %s", format, s)
		}
	}
}

// weir does not sign what weir would not accept.
func TestSignRefusesWhatWouldNotVerify(t *testing.T) {
	priv, pub := newKey(t, "k", ES256)
	f := func(want error, k Key, c Claims) {
		t.Helper()
		if raw, err := Sign(k, c); !errors.Is(err, want) {
			t.Errorf("%+v: %q, %v, want %v", c, raw, err, want)
		}
	}
	exp := now.Add(time.Hour)
	f(nil, priv, Claims{Expires: exp, Paths: []string{"/"}})
	f(ErrKey, pub, Claims{Expires: exp, Paths: []string{"/"}})
	f(ErrClaims, priv, Claims{Paths: []string{"/"}})
	f(ErrClaims, priv, Claims{Expires: exp})
	f(ErrClaims, priv, Claims{Expires: exp, Paths: []string{"live"}})
	f(ErrClaims, priv, Claims{Expires: exp, Paths: []string{"/a/../b"}})
	f(ErrClaims, priv, Claims{Expires: time.Unix(-1, 0), Paths: []string{"/"}})
	f(ErrClaims, priv, Claims{Expires: time.Unix(maxTime+1, 0), Paths: []string{"/"}})
	f(ErrClaims, priv, Claims{Expires: exp, Paths: make([]string, 33)})
	f(ErrClaims, priv, Claims{Expires: exp, Paths: []string{"/"}, Subject: strings.Repeat("s", 1025)})
	f(ErrClaims, priv, Claims{Expires: exp, Paths: []string{"/"}, Issuer: "\xff"})
	f(ErrTooLong, priv, Claims{Expires: exp, Paths: strings.Split(strings.Repeat("/"+strings.Repeat("x", 1000)+" ", 5)+"/", " ")})
}
