package token

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

// Keys change while a match is on: each viewer whose key is still the same is known further, and
// what changed for the others counts at once.
func TestVerdictsOutliveAChangeOfKeys(t *testing.T) {
	priv, pub := newKey(t, "k1", ES256)
	other, otherPub := newKey(t, "k2", ES256)
	first := Options{Keys: []Key{pub, otherPub}, Issuers: []string{"shop"}, Memo: 100}
	raw, second := sign(t, priv, claimsFor("/live/news/")), sign(t, other, claimsFor("/live/news/"))
	f := func(what string, known bool, want error, change func(*Options)) {
		t.Helper()
		before := newVerifier(t, first)
		for _, raw := range []string{raw, second} {
			if _, err := before.Verify(raw); err != nil {
				t.Fatal(err)
			}
		}
		o := first
		o.Keys, o.Former = slices.Clone(first.Keys), before
		change(&o)
		v := newVerifier(t, o)
		_, err := v.Check(raw, Ask{Now: now, Path: "/live/news/1"})
		if !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", what, err, want)
		}
		if hit := testutil.ToFloat64(v.metrics.hits) == 1; hit != known {
			t.Errorf("%s: judged from memory: %v", what, hit)
		}
		if _, err := before.Verify(raw); err != nil { // a request that came before
			t.Errorf("%s: the former Verifier says %v", what, err)
		}
		if _, err := v.Check(raw, Ask{Now: now, Path: "/live/news/1"}); !errors.Is(err, want) {
			t.Errorf("%s: after that %v, want %v", what, err, want)
		}
	}
	f("nothing changed", true, nil, func(*Options) {})
	f("read again", true, nil, func(o *Options) {
		text, err := FormatKeySet(pub)
		if err != nil {
			t.Fatal(err)
		}
		again, err := ParseKeySet(text)
		if err != nil {
			t.Fatal(err)
		}
		o.Keys[0] = again[0]
	})
	f("less room", true, nil, func(o *Options) { o.Memo = 1 })
	f("another key", true, nil, func(o *Options) {
		_, third := newKey(t, "k3", ES256)
		o.Keys = append(o.Keys, third)
	})
	f("another key's end", true, nil, func(o *Options) { o.Keys = o.Keys[:1] })
	f("its key's end", false, ErrKey, func(o *Options) { o.Keys = o.Keys[1:] })
	f("another key of its name", false, ErrSignature, func(o *Options) { _, o.Keys[0] = newKey(t, "k1", ES256) })
	f("less for its key", false, ErrPath, func(o *Options) { o.Keys[0].Paths = []string{"/live/film/"} })
	f("nothing for its key", false, ErrPath, func(o *Options) { o.Keys[0].Paths = []string{} })
	f("its key is another one's", false, ErrIssuer, func(o *Options) { o.Keys[0].Issuer = "other" })
	f("other issuers", false, ErrIssuer, func(o *Options) { o.Issuers = []string{"other"} })
	f("an audience", false, ErrAudience, func(o *Options) { o.Audience = "weir" })
	f("other revocations", false, nil, func(o *Options) { o.Revoked = new(Revocations) })
}

// A token without a kid is good while there is one key, and never after a second one came,
// whoever was known before.
func TestATokenWithoutAKidNeedsASoleKey(t *testing.T) {
	priv, pub := newKey(t, "", HS256)
	raw := sign(t, priv, claimsFor("/"))
	one := newVerifier(t, Options{Keys: []Key{pub}})
	if _, err := one.Verify(raw); err != nil {
		t.Fatal(err)
	}
	pub.ID = "k1"
	_, more := newKey(t, "k2", HS256)
	if _, err := newVerifier(t, Options{Keys: []Key{pub, more}, Former: one}).Verify(raw); !errors.Is(err, ErrKey) {
		t.Error(err)
	}
}

// A token that was renewed rests on the key of the first one of its row too.
func TestARenewedTokenLosesItsFirstKey(t *testing.T) {
	_, firstPub := newKey(t, "first", ES256)
	priv, pub := newKey(t, "own", ES256)
	c := claimsFor("/live/")
	c.Root = Root{KeyID: "first", Issuer: "shop", IssuedAt: now.Add(-time.Hour)}
	raw := sign(t, priv, c)
	both := newVerifier(t, Options{Keys: []Key{firstPub, pub}})
	if _, err := both.Verify(raw); err != nil {
		t.Fatal(err)
	}
	if _, err := newVerifier(t, Options{Keys: []Key{pub}, Former: both}).Verify(raw); !errors.Is(err, ErrKey) {
		t.Errorf("without the first key: %v", err)
	}
	narrow := firstPub
	narrow.Paths = []string{"/vod/"}
	v := newVerifier(t, Options{Keys: []Key{narrow, pub}, Former: both})
	if _, err := v.Check(raw, Ask{Now: now, Path: "/live/x"}); !errors.Is(err, ErrPath) {
		t.Errorf("with a first key for less: %v", err)
	}
}

// Two requests come after a key opens less than before. What the first one found out is no proof for
// what the second one had read from memory a moment earlier.
func TestAVerdictIsNotStoodByForAnotherOne(t *testing.T) {
	priv, pub := newKey(t, "k1", ES256)
	raw := sign(t, priv, claimsFor("/live/"))
	before := newVerifier(t, Options{Keys: []Key{pub}})
	old, err := before.Verify(raw)
	if err != nil {
		t.Fatal(err)
	}
	pub.Paths = []string{"/live/film/"}
	v := newVerifier(t, Options{Keys: []Key{pub}, Former: before})
	c, err := v.Verify(raw)
	if err != nil || c == old {
		t.Fatal(c, err)
	}
	if v.standsBy(raw, old) || !v.standsBy(raw, c) {
		t.Error("claims of the former key are good for what the new one opens")
	}
}
