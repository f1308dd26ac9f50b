package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// The public URL goes into lists, pages and cookies as it is, so it has nothing that could end one of their fields.
func TestThePublicURLMayHaveAPlainPath(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		got, err := publicSite(text)
		if err == nil && got != want || err != nil && (strings.HasPrefix(want, "http") || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %q, %v; want %s", text, got, err, want)
		}
		if strings.Contains(fmt.Sprint(err), "tulips") {
			t.Errorf("the error has the password: %v", err)
		}
	}
	f("https://tv.example.com", "https://tv.example.com")
	f("https://TV.example.com:443/", "https://tv.example.com")
	f("http://[::1]:8080/media/TV-1.0/", "http://[::1]:8080/media/TV-1.0")
	f("tv.example.com", "did you mean https://tv.example.com?")
	f("rtmp://tv.example.com", "is not allowed")
	f("https://tv.example.com/tv?a", "is not allowed")
	f("https://ann:tulips@tv.example.com", "password")
	for _, path := range []string{"//tv", "/tv/..", "/a b", "/a%2Fb", `/a"b`, "/a;b", "/$1"} {
		f("https://tv.example.com"+path, "the names in its path")
	}
}

// Steering replaces only the host of a URL, which would lead players to a path that the edges do not have.
func TestASubPathContradictsSteering(t *testing.T) {
	dir := write(t, "edge.yaml", "origins: [http://o1:8080]\npublic_url: https://example.com/tv\nsteering: {public: https://edge1.example}\n")
	if _, _, err := LoadEdge(filepath.Join(dir, "edge.yaml")); !strings.Contains(fmt.Sprint(err), "the path in public_url") {
		t.Error(err)
	}
}
