package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const peerKey = "0123456789abcdef0123456789abcdef"

// loadPair loads an origin's config with key files beside it, and returns its errors and warnings as text.
func loadPair(t *testing.T, text string) (c *Origin, bad, warn string) {
	t.Helper()
	dir := write(t, "origin.yaml", text, "peer.key", peerKey+"\n", "short.key", peerKey[:31]+"\n", "empty.key", "\n")
	c, warnings, err := LoadOrigin(filepath.Join(dir, "origin.yaml"))
	if err != nil {
		bad = err.Error()
	}
	return c, bad, warnings.Error()
}

func TestPairsLoadWithoutWarnings(t *testing.T) {
	f := func(text string, want ...string) {
		t.Helper()
		c, bad, warn := loadPair(t, text)
		if bad+warn != "" || !slices.Equal(c.Peer.Origins, want) || !slices.Equal(c.Peer.Keys, []string{peerKey}) {
			t.Errorf("origins %q, errors %q, warnings %q", c.Peer.Origins, bad, warn)
		} else if strings.Contains(string(c.Effective()), peerKey) {
			t.Error("the effective config shows the key")
		}
	}
	f("peer: {origins: [origin1.invalid:8082, origin2.invalid:8082], key_file: peer.key}", "origin1.invalid:8082", "origin2.invalid:8082")
	f("peer:\n  origins: origin2:8082\n  key_file: peer.key", "origin2:8082")
	f("peer:\n  origins:\n    - '[2001:db8::2]:8082'\n  key_file: peer.key", "[2001:db8::2]:8082")
	f("peer: {listen: 127.0.0.1:8082, origins: [127.0.0.1:8082, 127.0.0.1:8092], key_file: peer.key}", "127.0.0.1:8082", "127.0.0.1:8092")
	f("peer: {listen: 127.0.0.1:8082, origins: [127.0.0.2:8082], key_file: peer.key}", "127.0.0.2:8082")
}

func TestAnEncoderNeedsNoKeyOfThePair(t *testing.T) {
	for _, key := range []string{"", ", key_file: missing.key", ", key_file: peer.key"} {
		dir := write(t, "origin.yaml", "peer: {origins: [a:8082, b:8082]"+key+"}", "peer.key", peerKey)
		if c, warn, err := LoadEncoder(filepath.Join(dir, "origin.yaml")); err != nil || len(warn) > 0 || len(c.Peer.Keys) > 0 || !c.Peer.On() {
			t.Errorf("%q: error %v, warnings %v, or the key was read", key, err, warn)
		}
	}
}

func TestMistakesOfAPairAreErrors(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, bad, warn := loadPair(t, text); !strings.Contains(bad, want) || strings.Contains(bad, "\n") || strings.Contains(bad, "hunter2") || warn != "" {
			t.Errorf("errors %q, warnings %q; want only %q", bad, warn, want)
		}
	}
	origins := func(list string) string { return "peer:\n  key_file: peer.key\n  origins: " + list }
	f(origins("[http://origin2:8080/]"), `:3: peer.origins[0]: "http://origin2:8080" is a URL: allowed is `+peerExample+"; did you mean origin2:8082?")
	f(origins("[https://me:hunter2@origin2:8082]"), "a user or password is not allowed")
	f(origins("[origin2]"), "has no port")
	f(origins("['2001:db8::2']"), "did you mean [2001:db8::2]:8082?")
	f(origins("a:8082, b:8082"), "two stand in brackets")
	f(origins("[0.0.0.0:8082]"), "names no machine")
	f(origins("[origin2:0]"), "is not a host and port")
	f(origins("[a:8082, b:8082, c:8082]"), "3 origins are named, and a pair is two")
	f(origins("[a:8082, A:8082]"), "peer.origins[1]: A:8082 is given twice")
	f(origins("[localhost:8082]"), "names only this origin")
	f(origins("[localhost:8082, 127.0.0.1:8082]"), "names only this origin")
	f(origins("[127.0.0.1:8080]"), "has the port of listen")
	f(origins("[a:8082]")+"\n  listen: :8081", "peer.listen: :8081 takes the port of ingest.listen")
	f("peer: {origins: [a:8082]}", "name it in peer.key_file")
	f("peer: {origins: [a:8082], key_file: missing.key}", "peer.key_file: open ")
	f("peer: {origins: [a:8082], key_file: short.key}", "short.key:1: a secret is 32 to 256")
	f("peer: {origins: [a:8082], key_file: empty.key}", "holds no secret")

	f("channels: {news: {encoders: [news@a]}}", `channels.news.encoders[0]: "news@a" is not the name of an encoder`)
	f("channels: {news: {encoders: ['@a']}}", "did you mean a?")
	f("channels:\n  news:\n    encoders: [@a, @b]", ":3: not YAML: a value cannot begin with @")
	f("channels: {news: {encoders: [a, Backup]}}", "did you mean backup?")
	f("channels: {news: {encoders: [a-name-of-17-runes]}}", "1 to 16")
	f("channels:\n  news:\n    encoders: a, b", "several stand in brackets")
	f("channels: {defaults: {encoders: [a, b, a]}, news: {}}", "channels.defaults.encoders[2]: a is given twice")
}

func TestAWrongFlagOfAPairIsOneError(t *testing.T) {
	key := filepath.Join(write(t, "peer.key", peerKey), "peer.key")
	_, _, err := LoadOrigin("", Flag{"--peer", "peer.origins", []string{"origin2"}}, Flag{"--peer-key", "peer.key_file", []string{key}})
	if ps := problems(t, err); len(ps) != 1 {
		t.Errorf("%v", ps)
	}
}

func TestLikelyMistakesOfAPairAreWarnings(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, bad, warn := loadPair(t, text); bad != "" || !strings.Contains(warn, want) || strings.Contains(warn, "\n") || want == "" && warn != "" {
			t.Errorf("errors %q, warnings %q; want only %q", bad, warn, want)
		}
	}
	f("peer: {origins: [origin2:8080], key_file: peer.key}", "has the port of listen, and origins talk to each other's peer.listen: did you mean origin2:8082?")
	f("peer: {origins: [origin2:8081], key_file: peer.key}", "has the port of ingest.listen")
	f("peer: {listen: 127.0.0.1:8082, origins: [origin2:8082], key_file: peer.key}", "cannot be reached from other machines")
	f("peer: {key_file: peer.key}", "peer.key_file: does nothing")
	f("channels: {news: {return_after: 5s}}", "prefers none of its encoders")
	f("channels: {news: {return_after: 5s, encoders: [a, b]}}", "")
	if name, err := os.Hostname(); err == nil && checkHost(name) == nil && name != "localhost" {
		f("peer: {origins: ['"+name+":8082'], key_file: peer.key}", "names only this machine")
	}
}

func TestPeerKeysMeanTheSameWhicheverEditorSavedThem(t *testing.T) {
	for name, save := range editors {
		dir := write(t, "origin.yaml", save("peer:\n  origins: [origin2:8082]\n  key_file: peer.key\n"), "peer.key", save(peerKey+"\n# the next one\n"+peerKey+"00\n"))
		c, _, err := LoadOrigin(filepath.Join(dir, "origin.yaml"))
		if err != nil || !slices.Equal(c.Peer.Keys, []string{peerKey, peerKey + "00"}) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnlyFormingAPairInAFleetNeedsARestart(t *testing.T) {
	f := func(old, new *Origin, live bool) {
		t.Helper()
		if got, want := Diff(old, new), []Change{{"peer.origins", live}, {"peer.key_file", live}}; !slices.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	}
	paired := func(origin, key string) *Origin {
		c := DefaultOrigin()
		c.Peer.Origins, c.Peer.Keys = []string{origin}, []string{key}
		return c
	}
	f(DefaultOrigin(), paired("a:8082", "one"), true)
	f(paired("a:8082", "one"), DefaultOrigin(), true)
	inFleet := func(c *Origin) *Origin {
		c.Database = "postgres://db.example/weir"
		return c
	}
	f(inFleet(DefaultOrigin()), inFleet(paired("a:8082", "one")), false)
	f(inFleet(paired("a:8082", "one")), inFleet(DefaultOrigin()), true)
	f(paired("a:8082", "one"), paired("b:8082", "two"), true)
	survivor, completed := inFleet(DefaultOrigin()), inFleet(paired("a:8082", "one"))
	survivor.Fleet.Pair, completed.Fleet.Pair = "pair", "pair"
	f(survivor, completed, true)
}
