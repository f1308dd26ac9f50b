package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An operator can have the paths of a web site logged, but not those with the passwords of subscribers.
func TestHarmlessPathsLeaveOutTheLoginsOfApps(t *testing.T) {
	f := func(keys, want string) {
		t.Helper()
		dir := write(t, "edge.yaml", "origins: [http://o1:8080]\n"+keys+"\n")
		if err := os.WriteFile(filepath.Join(dir, "secret"), []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := LoadEdge(filepath.Join(dir, "edge.yaml")); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", keys, err, want)
		}
	}
	const subscribers = "subscribers: {secret_file: secret}\n"
	f("log: {harmless_paths: [/]}", "<nil>")
	f("log: {harmless_paths: [images]}", "as in /images/")
	f(subscribers+"log: {harmless_paths: [/images/]}", "<nil>")
	f(subscribers+"log: {harmless_paths: [/]}", "passwords of subscribers")
	f(subscribers+"log: {harmless_paths: [/live/]}", "passwords of subscribers")
}
