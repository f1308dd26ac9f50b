package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The config check names what keeps the page from reaching the origins, and never prints their token.
func TestTheOriginsAdminListenersAreChecked(t *testing.T) {
	const token = "origin-token-0123456789abcdef0123"
	f := func(keys, want string) *Edge {
		t.Helper()
		dir := write(t, "edge.yaml", "origins: [http://o1:8080]\nadmin: {"+keys+"}\n")
		if err := os.WriteFile(filepath.Join(dir, "token"), []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		c, warn, err := LoadEdge(filepath.Join(dir, "edge.yaml"))
		if said := fmt.Sprint(err, warn); !strings.Contains(said, want) || want == "" && strings.Contains(said, "admin.") {
			t.Errorf("%s: %s, want %q", keys, said, want)
		}
		return c
	}
	f("origins: [http://o1:9180/api]", "leave out everything after the port")
	f("origins: [http://o1:9180, http://o1:9180]", "given twice")
	f("origins: ["+strings.Repeat("http://o1:9180, ", 17)+"]", "at most 16")
	f("origins: [http://o1:9180], origin_token_file: missing", "admin.origin_token_file")
	f("origin_token_file: token", "does nothing")
	c := f("origins: [http://o1:9180/], origin_token_file: token, token_file: token", "")
	if shown := string(c.Effective()); c.Admin.OriginToken != token || strings.Contains(shown, token) || strings.Count(shown, "token # ********") != 2 {
		t.Errorf("token %q, shown as\n%s", c.Admin.OriginToken, shown)
	}
}
