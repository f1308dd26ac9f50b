package keys

import (
	"testing"
	"time"

	"weir/token"
)

func testKey(t *testing.T, id string) (public, private token.Key) {
	t.Helper()
	priv, pub, err := token.GenerateKey(token.ES256, id)
	if err != nil {
		t.Fatal(err)
	}
	if public, err = token.ParseKey(id, token.ES256, pub); err != nil {
		t.Fatal(err)
	}
	if private, err = token.ParseKey(id, token.ES256, priv); err != nil {
		t.Fatal(err)
	}
	return public, private
}

// A reload takes a key and a key set out of the config, and the issuer publishes other keys while it
// is prepared: tokens of the old key are refused from then on, whatever is published later.
func TestRemovedKeysStayRemovedWhenKeySetsChangeDuringReload(t *testing.T) {
	old, signs := testKey(t, "old")
	stays, _ := testKey(t, "stays")
	v, err := NewVerifier(VerifierOptions{Settings: VerifierSettings{Token: token.Options{Keys: []token.Key{old, stays}},
		KeySets: []KeySet{{URL: "http://127.0.0.1:1/keys", Issuer: "shop"}}}})
	if err != nil {
		t.Fatal(err)
	}
	raw, err := token.Sign(signs, token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}})
	if err != nil {
		t.Fatal(err)
	}
	accepted := func() bool {
		_, err := v.Source().Load().Read(raw)
		return err == nil
	}
	commit, err := v.Prepare(VerifierSettings{Token: token.Options{Keys: []token.Key{stays}}})
	if err != nil {
		t.Fatal(err)
	}
	v.publish()
	if !accepted() {
		t.Error("refused before the reload")
	}
	commit()
	if accepted() {
		t.Error("accepted after the reload")
	}
	v.publish()
	if accepted() {
		t.Error("accepted when other keys were published after the reload")
	}
}
