package core

import (
	"strings"
	"testing"
)

// Keys belong to edges by their names: one that changes with an upgrade moves them, and one
// that two edges have lets one of them in alone.
func TestDefaultNamesOfEdges(t *testing.T) {
	f := func(host, want string) {
		t.Helper()
		if got := DefaultName(host, "8090"); got != want {
			t.Errorf("%s: %s, want %s", host, got, want)
		}
	}
	f("edge1", "edge1-8090")
	f("Edge_1.fra.example", "Edge-1.fra.example-8090")
	f(strings.Repeat("x", 50), strings.Repeat("x", 50)+"-8090")
	f("video-edge-cache-production-frankfurt-1-7d9f8b6c5d-x2x7k", "video-edge-cache-production-frankfurt-1-7d9f8b6c5d-x2x7k-8090")
	long := strings.Repeat("replica-of-an-edge.", 4)
	names := map[string]bool{}
	for _, host := range []string{long + "1", long + "2", long + "é", long + "è"} {
		name := DefaultName(host, "65535")
		if len(name) > maxName || !strings.HasPrefix(name, "replica-of-an-edge.replica-of-an-edge.") || !strings.HasSuffix(name, "-65535") || names[name] {
			t.Errorf("%s: %s of %d letters, among %v", host, name, len(name), names)
		}
		names[name] = true
	}
}
