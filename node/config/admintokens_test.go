package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The config check names what is wrong with admin tokens and admin.tls, and never prints a secret.
func TestAdminTokensAndTLSAreChecked(t *testing.T) {
	const secret = "secret-0123456789abcdef"
	f := func(keys, lines, want string) {
		t.Helper()
		dir := write(t, "origin.yaml", "admin: {listen: ':9180', tokens_file: keys, "+keys+"}\n")
		for name, text := range map[string]string{"keys": lines, "token": secret} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		c, _, err := LoadOrigin(filepath.Join(dir, "origin.yaml"))
		said := fmt.Sprint(err)
		if err == nil {
			said = string(c.Effective()) + fmt.Sprintf("%#v", c.Admin.Tokens)
		}
		if !strings.Contains(said, want) || strings.Contains(said, secret) {
			t.Errorf("%s with %q: %s, want %q", keys, lines, said, want)
		}
	}
	f("", "ann "+secret+"\nbob x"+secret+" read-only", "tokens: ann, bob")
	f("", "ann "+secret+" Read-Only\r\n", "tokens: ann")
	f("", "ann "+secret+" invite", "ann invite")
	f("", "# none\n", "tokens_file")
	f("", "ann "+secret+" readonly", "NAME SECRET read-only")
	f("", secret, "NAME SECRET")
	f("", "ann 0123456789", "16 to 256")
	f("", "admin "+secret, "choose another")
	f("", "ann "+secret+"\nbob "+secret, "the same secret")
	f("token_file: token", "ann "+secret+" read-only", "ann has the secret of admin.token_file")
	f("tls: {cert_file: a.pem}", "", "needs both cert_file and key_file")
	f("tls: {as_viewers: true}", "", "serves no viewers over TLS")
}
