package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// What players could not follow is told before they try.
func TestSteeringIsChecked(t *testing.T) {
	const head = "origins: [http://o1:8080]\n"
	f := func(text string, want ...string) {
		t.Helper()
		_, warn, err := LoadEdge(filepath.Join(write(t, "edge.yaml", head+text), "edge.yaml"))
		said := fmt.Sprint(err, warn)
		for _, w := range want {
			if !strings.Contains(said, w) {
				t.Errorf("%s: %s, want %q", text, said, w)
			}
		}
		if len(want) == 0 && (err != nil || strings.Contains(said, "steering")) {
			t.Errorf("%s: %s", text, said)
		}
	}
	const cluster = "cluster: {bind: 127.0.0.1:7946, peers: 127.0.0.1:8091, join: [127.0.0.1:7946]}\n"
	f(cluster + "steering: {public: https://e1.example, ttl: 30s}\n")
	f(cluster + "steering: {public: 'http://[::1]'}\n")
	f(cluster+"steering: {public: 'https://e1.example:8443'}\n", "steering.public", "Media3", "port 8443")
	f(cluster+"steering: {public: 'http://[::1]:443'}\n", "steering.public", "Media3", "port 443")
	f(cluster+"steering: {public: e1.example}\n", "edge.yaml:3: steering.public: \"e1.example\" is not allowed", "https://edge1.example")
	f(cluster+"steering: {public: https://E1.example:443/}\n", "steering.public", "without a path", "did you mean https://e1.example?")
	f(cluster+"steering: {public: 'https://*.example'}\n", "steering.public", "is not allowed")
	f(cluster+"steering: {public: https://e1.example, ttl: 1500ms}\n", "steering.ttl: 1.5s", "whole seconds")
	f(cluster+"steering: {ttl: 5s}\n", "steering.ttl", "does nothing", "steering.public")
	f("steering: {public: https://e1.example}\n", "steering.public", "needs a cluster")
	f(cluster+"playlists: {read: false}\nsteering: {public: https://e1.example}\n", "steering.public", "contradicts playlists.read false")
}
