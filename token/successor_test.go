package token

import (
	"bytes"
	"errors"
	"testing"
	"time"
)

// A token that the verifier has cached must end with its key too.
func TestAKeyAcceptsTheTokensOfThoseBesideIt(t *testing.T) {
	var keys [2]Key
	var tokens [2]string
	for i := range keys {
		private, public, err := GenerateKey(ES256, "links")
		if err == nil {
			keys[i], err = ParseKey("links", ES256, private)
		}
		if err == nil {
			tokens[i], err = Sign(keys[i], Claims{Paths: []string{"/"}, Expires: time.Now().Add(time.Hour)})
		}
		if a, b := keys[i].PEM(); err != nil || !bytes.Equal(a, private) || !bytes.Equal(b, public) {
			t.Fatalf("the halves differ from those that were generated: %v", err)
		}
	}
	var former *Verifier
	for _, step := range []struct {
		key      Key
		old, new error
	}{{keys[0], nil, ErrSignature}, {keys[1].Beside(keys[0]), nil, nil}, {keys[1], ErrSignature, nil}} {
		v, err := New(Options{Keys: []Key{step.key}, Former: former})
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range []error{step.old, step.new} {
			if _, err := v.Verify(tokens[i]); !errors.Is(err, want) {
				t.Errorf("token %d: %v, want %v", i, err, want)
			}
		}
		former = v
	}
}

// Else whoever has the former key could have a token of their own renewed for ever.
func TestARenewedTokenEndsWithTheKeyOfTheFirst(t *testing.T) {
	former, _ := newKey(t, "links", ES256)
	next, _ := newKey(t, "links", ES256)
	both, now := next.Beside(former), time.Now()
	claims := Claims{Expires: now.Add(time.Minute), Signed: Signed{Container: "regex:.*", Renew: time.Minute, Transport: 1}}
	for want, by := range map[error]Key{ErrSignature: former, nil: next} {
		raw, err := Sign(by, claims)
		if err != nil {
			t.Fatal(err)
		}
		c, err := newVerifier(t, Options{Keys: []Key{both}}).Verify(raw)
		if err == nil {
			raw, err = RenewSigned(both, raw, c, now)
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, err := newVerifier(t, Options{Keys: []Key{next}}).Verify(raw); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}
