package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// An operator can have the paths of a web site logged, but not those with the passwords of subscribers.
func TestHarmlessPathsLeaveOutTheLoginsOfApps(t *testing.T) {
	f := func(keys, want string) {
		t.Helper()
		dir := write(t, "edge.yaml", "origins: [http://o1:8080]\n"+keys+"\n")
		if _, _, err := LoadEdge(filepath.Join(dir, "edge.yaml")); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", keys, err, want)
		}
	}
	const subscribers = "subscribers: {secret: 0123456789abcdef0123456789abcdef}\n"
	f("log: {harmless_paths: [/]}", "<nil>")
	f("log: {harmless_paths: [images]}", "as in /images/")
	f(subscribers+"log: {harmless_paths: [/images/]}", "<nil>")
	f(subscribers+"log: {harmless_paths: [/]}", "passwords of subscribers")
	f(subscribers+"log: {harmless_paths: [/live/]}", "passwords of subscribers")
}
