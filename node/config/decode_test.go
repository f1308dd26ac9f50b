package config

import (
	"fmt"
	"path/filepath"
	"testing"
)

// A node must start with the file that it had before an upgrade. yaml.v4 refuses these, or reads them otherwise.
func TestLenientYAMLKeepsItsMeaning(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		c, _, err := LoadOrigin(filepath.Join(write(t, "origin.yaml", text), "origin.yaml"))
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := fmt.Sprint(c.Access.CIDRs, c.Channels.Named["news"].Title); got != want {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
	f("access: {mode: cidr, cidrs: [fd00::]}", "[fd00::/128]")
	f("access:\n  mode: cidr\n  cidrs: [10.0.0.0/8]# the office\n", "[10.0.0.0/8]")
	f(`channels: {news: {title: "Today\'s"}}`, "[]Today's")
}
