package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"weir/token"
)

// Support is not told that a token is good while the edge answers token_revoked.
func TestARevokedTokenIsNotCalledValid(t *testing.T) {
	t.Chdir(t.TempDir())
	_, keys, _ := weir(t, "", "token", "keygen", "--out", "k1")
	_, raw, _ := weir(t, "", "token", "sign", "--key", "k1.pem", "--path", "/live/", "--subject", "ann")
	f := func(config, file string, code int, want string) {
		t.Helper()
		for name, text := range map[string]string{"edge.yaml": "origins: [http://o:8080]\n" + strings.Replace(keys, "tokens: {", "tokens: {"+config, 1), "revoked.json": file} {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, command := range []string{"verify", "explain"} {
			if got, _, errs := weir(t, raw, "token", command, "-c", "edge.yaml", "-"); got != code || !strings.HasPrefix(errs, want) {
				t.Errorf("%s: %d %s, want %d %s", command, got, errs, code, want)
			}
		}
	}
	of := func(subject string) string {
		now := time.Now()
		text, err := json.Marshal([]token.Revocation{{By: token.BySubject, Value: subject, Made: now, Before: now.Add(time.Minute), Until: now.Add(time.Hour)}})
		if err != nil {
			t.Fatal(err)
		}
		return string(text) + "\n"
	}
	const kept = "revoked_file: revoked.json, "
	f(kept, of("bob"), 0, "valid")
	f(kept, of("bob")+of("ann"), 1, "refused: token_revoked")
	f(kept, "{", 0, "revocations were not checked: tokens.revoked_file: ")
	f("", of("ann"), 0, "revocations were not checked")
}
