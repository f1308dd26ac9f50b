package main

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// The package's upgrade goes by weir check, so that has to refuse what the start would.
func TestANodeWithoutKeysStartsOnlyIfItIsPublic(t *testing.T) {
	for kind, text := range map[string]string{"origin": "store: {memory: 64MiB}\n", "edge": "origins: [http://127.0.0.1:1]\n"} {
		file := fileWith(t, t.TempDir(), "node.yaml", text)
		if code, _, errs := weir(t, "", "check", "-q", file); code != exitFail || !strings.Contains(errs, `"public: true"`) {
			t.Errorf("weir check of an %s: exit code %d\n%s", kind, code, errs)
		}
		ended, stop := context.WithCancel(t.Context())
		stop() // a node that does start stops at once
		args := []string{kind, "--config", file, "--listen", ":0", "--admin", "127.0.0.1:0"}
		var log lines
		if code := run(ended, env{strings.NewReader(""), io.Discard, &log}, args); code != exitUsage || !strings.Contains(log.String(), "--public") {
			t.Errorf("weir %s: exit code %d\n%s", kind, code, &log)
		}
		if code, _, errs := weir(t, "", "check", "-q", fileWith(t, t.TempDir(), "node.yaml", text+"public: true")); code != exitOK {
			t.Errorf("weir check of a public %s: exit code %d\n%s", kind, code, errs)
		}
	}
}

// A unit's reload and the package's upgrade must not refuse a node whose keys come by flags.
func TestCheckTakesTheFlagsOfTheNode(t *testing.T) {
	dir := t.TempDir()
	f := func(kind, text string, want int, args ...string) {
		t.Helper()
		file := fileWith(t, dir, "node.yaml", text)
		if code, _, errs := weir(t, "", append([]string{"check", "-q", "--kind", kind, "--", file}, args...)...); code != want {
			t.Errorf("%s %q: exit code %d, want %d\n%s", kind, args, code, want, errs)
		}
	}
	const origin, edge = "store: {memory: 64MiB}\n", "origins: [http://127.0.0.1:1]\n"
	f("origin", origin, exitFail)
	f("origin", origin, exitOK, "--config", "other.yaml", "--pull-key", fileWith(t, dir, "pull.keys", "edges 0123456789abcdef"))
	f("edge", edge, exitOK, "--token-key="+fileWith(t, dir, "k", strings.Repeat("5e", 32)))
	f("edge", edge+"listen: 127.0.0.1:8090", exitFail, "--listen", ":8090")
	f("edge", edge, exitUsage, "--pull-key", "pull.keys")
	f("encoder", origin, exitOK, "--origin", "http://127.0.0.1:1")
	f("encoder", origin, exitOK, "--config", "other.yaml", "--origin", "http://127.0.0.1:1")
}

// Each of these reloads would leave the running node without a key. All but the first are right once it has restarted.
func TestAReloadDoesNotTakeTheLastKeyAway(t *testing.T) {
	f := func(kind, rest, keys string, reloads ...string) {
		t.Helper()
		dir, viewers := t.TempDir(), unusedAddr(t)
		fileWith(t, dir, "k", strings.Repeat("5e", 32))
		fileWith(t, dir, "pull.keys", "edges 0123456789abcdef")
		rest += "listen: " + viewers + "\nadmin: {listen: 127.0.0.1:0}\ndrain: {delay: 0s}\n"
		fileWith(t, dir, "node.yaml", rest+keys)
		ctx, stop := context.WithCancel(t.Context())
		var log lines
		done := make(chan int, 1)
		go func() {
			done <- run(ctx, env{strings.NewReader(""), io.Discard, &log}, []string{kind, "--config", filepath.Join(dir, "node.yaml")})
		}()
		defer func() { stop(); <-done }()
		log.await(t, "msg=ready")
		for _, text := range reloads {
			text, said, _ := strings.Cut(text, " # ")
			fileWith(t, dir, "node.yaml", rest+text)
			if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
				t.Fatal(err)
			}
			log.await(t, "nothing changed", said, "public: true")
			resp, err := http.Get("http://" + viewers + "/live/news/index.m3u8")
			if err != nil {
				t.Fatal(err)
			}
			_ = resp.Body.Close()
			if resp.StatusCode != http.StatusForbidden {
				t.Errorf("%s after %q: a stranger gets %d", kind, text, resp.StatusCode)
			}
		}
	}
	const proxied = "proxy_protocol: [127.0.0.2]\n"
	f("edge", proxied+"origins: [http://"+unusedAddr(t)+"]\n", "tokens: {keys: [{id: k, alg: HS256, file: k}]}",
		"public: false # proxy_protocol: other machines",
		"subscribers: {secret_file: k} # until a restart applies subscribers.secret_file",
		"hooks: {authorize: 'http://127.0.0.1:1/may'} # until a restart applies hooks.authorize")
	f("origin", proxied+"ingest: {listen: 127.0.0.1:0}\n", "access: {mode: pull-key, keys_file: pull.keys}", "public: false # proxy_protocol: other machines")
}
