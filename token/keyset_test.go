package token

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// jwkOf is a key as its issuer publishes it.
func jwkOf(t testing.TB, k Key, change func(*jose.JSONWebKey)) string {
	t.Helper()
	j := jose.JSONWebKey{Key: k.verify, KeyID: k.ID, Algorithm: string(k.Alg), Use: "sig"}
	if change != nil {
		change(&j)
	}
	text, err := j.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func setOf(jwks ...string) []byte { return []byte(`{"keys":[` + strings.Join(jwks, ",") + `]}`) }

// What an issuer signs verifies with the keys that he publishes, whether or not they name
// their algorithm.
func TestPublishedKeysVerify(t *testing.T) {
	f := func(alg Alg, named bool) {
		t.Helper()
		priv, pub := newKey(t, "k", alg)
		keys, err := ParseKeySet(setOf(jwkOf(t, pub, func(j *jose.JSONWebKey) {
			if !named {
				j.Algorithm, j.Use = "", ""
			}
		})))
		if err != nil || len(keys) != 1 || keys[0].Alg != alg || keys[0].CanSign() {
			t.Fatalf("%s: %v, %v", alg, keys, err)
		}
		if _, err := newVerifier(t, Options{Keys: keys}).Verify(sign(t, priv, claimsFor("/"))); err != nil {
			t.Errorf("%s: %v", alg, err)
		}
	}
	_, pub := newKey(t, "k", ES256)
	if keys, err := ParseKeySet([]byte("\uFEFF" + string(setOf(jwkOf(t, pub, nil))))); err != nil || len(keys) != 1 {
		t.Errorf("with a byte order mark: %v, %v", keys, err)
	}
	for _, named := range []bool{true, false} {
		f(ES256, named)
		f(EdDSA, named)
		f(RS256, named)
	}
	f(PS256, true)
}

// What an edge publishes of its own key others verify by, and it is only the public half. A
// secret is not published at all.
func TestAKeyIsPublishedAsItIsRead(t *testing.T) {
	f := func(alg Alg) {
		t.Helper()
		priv, _ := newKey(t, "k", alg)
		text, err := FormatKeySet(priv)
		if err != nil {
			t.Fatal(err)
		}
		keys, err := ParseKeySet(text)
		if err != nil || len(keys) != 1 || keys[0].ID != "k" || keys[0].Alg != alg || keys[0].CanSign() {
			t.Fatalf("%s: %s is read as %v, %v", alg, text, keys, err)
		}
		if _, err := newVerifier(t, Options{Keys: keys}).Verify(sign(t, priv, claimsFor("/"))); err != nil {
			t.Errorf("%s: %v", alg, err)
		}
	}
	f(ES256)
	f(EdDSA)
	f(RS256)
	f(PS256)
	secret, _ := newKey(t, "secret", HS256)
	if text, err := FormatKeySet(secret); err != nil || string(text) != `{"keys":[]}` {
		t.Errorf("%s, %v", text, err)
	}
}

// Sets hold keys for other things than tokens, and of kinds that are not known yet: they are
// passed over. A secret that everybody can read is none.
func TestKeysForSomethingElseArePassedOver(t *testing.T) {
	priv, pub := newKey(t, "k", ES256)
	secret, _ := newKey(t, "secret", HS256)
	p384, _ := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	with := func(id string, change func(*jose.JSONWebKey)) string {
		return jwkOf(t, pub, func(j *jose.JSONWebKey) {
			j.KeyID = id
			if change != nil {
				change(j)
			}
		})
	}
	others := []string{
		`{"kty":"AKP","kid":"future","alg":"ML-DSA-44","pub":"AAAA"}`, `{}`, `null`, `7`, `{"kty":"EC"}`,
		with("enc", func(j *jose.JSONWebKey) { j.Use = "enc" }),
		with("", nil),
		with("a b", nil),
		with("wrong", func(j *jose.JSONWebKey) { j.Algorithm = "RS256" }),
		with("none", func(j *jose.JSONWebKey) { j.Algorithm = "none" }),
		with("p384", func(j *jose.JSONWebKey) { j.Key, j.Algorithm = &p384.PublicKey, "" }),
		with("private", func(j *jose.JSONWebKey) { j.Key = priv.sign }),
		jwkOf(t, secret, nil),
		strings.Replace(with("ops", nil), `{`, `{"key_ops":["encrypt"],`, 1),
	}
	keys, err := ParseKeySet(setOf(append(others, jwkOf(t, pub, nil))...))
	if err != nil || len(keys) != 1 || keys[0].ID != "k" {
		t.Errorf("%v, %v", keys, err)
	}
	if keys, err := ParseKeySet(setOf(others...)); err == nil {
		t.Errorf("nothing but %v", keys)
	}
	for _, text := range []string{``, `null`, `[]`, `{}`, `{"keys":{}}`, `<html>`, strings.Repeat(" ", MaxKeySet+1),
		string(setOf(jwkOf(t, pub, nil), jwkOf(t, pub, nil)))} {
		if keys, err := ParseKeySet([]byte(text)); err == nil {
			t.Errorf("%.60q: %v", text, keys)
		}
	}
}

// While an issuer was never reached whoever shows a token is refused, and told why.
func TestWithoutAnyKeyNobodyGetsIn(t *testing.T) {
	priv, _ := newKey(t, "k", EdDSA)
	v := newVerifier(t, Options{})
	if _, err := v.Verify(sign(t, priv, claimsFor("/"))); !errors.Is(err, ErrKey) {
		t.Error(err)
	}
}

// No set makes ParseKeySet panic, nor gives a key that cannot be used.
func FuzzParseKeySet(f *testing.F) {
	for _, alg := range []Alg{ES256, EdDSA, RS256} {
		_, pub := newKey(f, "k", alg)
		f.Add(setOf(jwkOf(f, pub, nil)))
	}
	f.Add([]byte(`{"keys":[{"kty":"oct","kid":"a","k":"AAAA"},{"kty":"EC","crv":"P-256","x":"","y":""}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		keys, err := ParseKeySet(text)
		if err != nil {
			return
		}
		if _, err := New(Options{Keys: keys}); err != nil {
			t.Error(err)
		}
	})
}

// A second opinion: whatever Verify believes go-jose believes too, with the same claims.
func FuzzAgainstAnotherImplementation(f *testing.F) {
	b := newBench(f)
	for _, k := range []Key{b.hs, b.esPriv, b.edPriv} {
		f.Add(sign(f, k, claimsFor("/live/")), uint16(0), byte(0))
		f.Add(sign(f, k, claimsFor("/live/")), uint16(30), byte(1))
	}
	f.Add(forge(`{"alg":"HS256","kid":"h"}`, `{"exp":1800003600,"path":["/live/"],"ip":"192.0.2.0/24","x":1}`, hs(b.secret())), uint16(0), byte(0))
	f.Add(forge(`{"kid":"h","alg":"HS256","typ":"JWT"}`, ` {"exp": 1800003600, "path":["\u002flive"]} `, hs(b.secret())), uint16(0), byte(0))
	f.Fuzz(func(t *testing.T, raw string, at uint16, flip byte) {
		if p := []byte(raw); len(p) > 0 {
			p[int(at)%len(p)] ^= flip
			raw = string(p)
		}
		c, err := b.all.Verify(raw)
		if err != nil {
			return
		}
		key := b.all.keys[c.KeyID][0]
		j, err := jose.ParseSignedCompact(raw, []jose.SignatureAlgorithm{jose.SignatureAlgorithm(key.Alg)})
		if err != nil {
			t.Fatalf("only we can read %q: %v", raw, err)
		}
		payload, err := j.Verify(key.verify)
		if err != nil {
			t.Fatalf("only we believe %q: %v", raw, err)
		}
		var theirs struct {
			Exp  int64    `json:"exp"`
			Path []string `json:"path"`
			Sub  string   `json:"sub"`
		}
		if err := json.Unmarshal(payload, &theirs); err != nil {
			t.Fatal(err)
		}
		if !c.Expires.Equal(time.Unix(theirs.Exp, 0)) || c.Subject != theirs.Sub || fmt.Sprint(c.Paths) != fmt.Sprint(theirs.Path) {
			t.Errorf("%q is %+v to us and %+v to others", raw, c, theirs)
		}
	})
}

// Nobody tells two issuers how to name their keys: each is believed by his own, and by no other's.
func TestIssuersMayNameTheirKeysAlike(t *testing.T) {
	ours, ourPub := newKey(t, "1", ES256)
	theirs, theirPub := newKey(t, "1", ES256)
	rsa, rsaPub := newKey(t, "1", EdDSA)
	ourPub.Issuer, theirPub.Issuer, rsaPub.Issuer = "shop", "club", "fan"
	v := newVerifier(t, Options{Keys: []Key{ourPub, theirPub, rsaPub}})
	for _, c := range []struct {
		key    Key
		issuer string
		want   error
	}{
		{ours, "shop", nil}, {theirs, "club", nil}, {rsa, "fan", nil},
		{ours, "club", ErrIssuer}, {theirs, "shop", ErrIssuer}, {rsa, "shop", ErrIssuer},
	} {
		claims := claimsFor("/")
		claims.Issuer = c.issuer
		if _, err := v.Check(sign(t, c.key, claims), Ask{Now: now, Path: "/x"}); !errors.Is(err, c.want) {
			t.Errorf("%s of %s: %v, want %v", c.key, c.issuer, err, c.want)
		}
	}
	one, two := ourPub, ourPub // behind one login service
	two.Issuer, two.Paths = "partner", []string{"/partner/"}
	shared := newVerifier(t, Options{Keys: []Key{one, two}})
	for issuer, want := range map[string]error{"shop": nil, "partner": ErrPath, "club": ErrIssuer} {
		claims := claimsFor("/")
		claims.Issuer = issuer
		if _, err := shared.Check(sign(t, ours, claims), Ask{Now: now, Path: "/x"}); !errors.Is(err, want) {
			t.Errorf("%s, with the key of two: %v, want %v", issuer, err, want)
		}
	}
	stranger, _ := newKey(t, "1", ES256)
	if _, err := v.Verify(sign(t, stranger, claimsFor("/"))); !errors.Is(err, ErrSignature) {
		t.Error(err)
	}
	theirPub.Issuer = ""
	if _, err := New(Options{Keys: []Key{ourPub, theirPub}}); err == nil {
		t.Error("a key of anybody has the id of an issuer's")
	}
}

// Who publishes an empty list takes his keys back; what is none changes nothing.
func TestAnEmptyKeySetHasNoKeys(t *testing.T) {
	if keys, err := ParseKeySet([]byte(`{"keys":[]}`)); err != nil || len(keys) != 0 {
		t.Error(keys, err)
	}
	for _, text := range []string{`{}`, `{"keys":null}`, `{"error":"down"}`, `{"keys":[{}]}`} {
		if _, err := ParseKeySet([]byte(text)); err == nil {
			t.Errorf("%s is a key set", text)
		}
	}
}
