package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/token"
)

var update = flag.Bool("update", false, "rewrite the expected texts in testdata")

// weir runs one command as a shell would.
func weir(t *testing.T, stdin string, args ...string) (code int, out, errs string) {
	t.Helper()
	t.Setenv("COLUMNS", "80")
	var o, e bytes.Buffer
	code = run(t.Context(), env{strings.NewReader(stdin), &o, &e}, args)
	return code, o.String(), e.String()
}

// unusedAddr returns an address on which nothing listens until the test ends.
func unusedAddr(t testing.TB) string {
	t.Helper()
	return testport.Loopback(t, 1)()
}

// What an operator reads first at night is written down: every --help, and what
// is said to common mistakes (testdata/*.txt).
func TestHelpAndMistakes(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "768MiB") // which defaults follow
	unused := unusedAddr(t)
	cases := map[string][]string{
		"help":                {"--help"},
		"help-none":           {},
		"bad-demo-origins":    {"demo", "--origins", "3"},
		"help-demo":           {"help", "demo"},
		"help-origin":         {"origin", "--help"},
		"help-edge":           {"edge", "--help"},
		"help-check":          {"check", "--help"},
		"check-encoder":       {"check", "-q", "--kind", "encoder", "testdata/encoder.yaml"},
		"check-encoder-auto":  {"check", "-q", "testdata/encoder.yaml"},
		"bad-check-as-origin": {"check", "-q", "--kind", "origin", "testdata/encoder.yaml"},
		"bad-check-encoder":   {"check", "--kind", "encoder", "testdata/either.yaml"},
		"help-backup":         {"backup", "--help"},
		"help-restore":        {"restore", "--help"},
		"help-doctor":         {"doctor", "--help"},
		"bad-doctor-viewers":  {"doctor", "--no-config", "--viewers", "0"},
		"bad-doctor-audience": {"doctor", "--channel", "final", "--viewers", "half a million"},
		"bad-doctor-bitrate":  {"doctor", "--bitrate", "5Mbit/s"},
		"bad-doctor-config":   {"doctor", "--config", "testdata/none.yaml"},
		"bad-completion":      {"completion", "csh"},
		"help-token":          {"token", "--help"},
		"help-token-keygen":   {"token", "keygen", "--help"},
		"help-token-sign":     {"token", "sign", "--help"},
		"help-token-verify":   {"token", "verify", "--help"},
		"help-token-explain":  {"token", "explain", "--help"},
		"help-token-revoke":   {"token", "revoke", "--help"},
		"bad-revoke":          {"token", "revoke"},
		"help-channel":        {"channel", "--help"},
		"help-channel-list":   {"channel", "list", "--help"},
		"help-channel-import": {"channel", "import", "--help"},
		"help-channel-end":    {"channel", "end", "--help"},
		"help-channel-show":   {"channel", "show", "--help"},
		"help-channel-switch": {"channel", "switch", "--help"},
		"bad-channel-switch":  {"channel", "switch", "news"},
		"bad-channel-encoder": {"channel", "end", "news@b"},
		"help-channel-rm":     {"channel", "remove", "--help"},
		"help-daterange":      {"channel", "daterange", "--help"},
		"help-viewers":        {"viewers", "--help"},
		"help-report":         {"report", "--help"},
		"help-store":          {"store", "--help"},
		"help-store-adopt":    {"store", "adopt", "--help"},
		"help-vod":            {"vod", "--help"},
		"help-purge":          {"purge", "--help"},
		"help-purge-url":      {"purge", "url", "--help"},
		"help-vod-cut":        {"vod", "cut", "--help"},
		"help-vod-add":        {"vod", "add", "--help"},
		"bad-vod-add":         {"vod", "add", "no-such-film.mkv"},
		"help-cluster":        {"cluster", "--help"},
		"help-cluster-status": {"cluster", "status", "--help"},
		"help-cluster-owner":  {"cluster", "owner", "--help"},
		"help-cluster-drain":  {"cluster", "drain", "--help"},
		"help-cluster-keys":   {"cluster", "keys", "--help"},
		"bad-cluster":         {"cluster", "status", "--admin", "http://" + unused},
		"bad-cluster-owner":   {"cluster", "owner"},
		"bad-when":            {"vod", "cut", "news", "a", "--start", "20:15"},
		"bad-unreachable":     {"channel", "list", "--admin", "http://" + unused},
		"bad-admin-url":       {"channel", "list", "--admin", "origin1:9180"},
		"bad-admin-token":     {"channel", "list", "--admin-token", "testdata/right.yaml"},
		"bad-set":             {"channel", "daterange", "news", "--id", "a", "--set", "TITLE=x"},
		"bad-command":         {"orgin"},
		"bad-flag":            {"edge", "--orign", "http://o:8080"},
		"bad-no-origin":       {"edge"},
		"bad-addresses":       {"edge", "--origin", "o:8080", "--listen", "8090", "--join", "e1"},
		"bad-ingest":          {"origin", "--ingest", "0.0.0.0:8081"},
		"bad-peer":            {"origin", "--peer", "origin2:8082"},
		"bad-peer-key":        {"origin", "--peer", "origin2:8082", "--peer-key", "testdata/none.key"},
		"bad-no-file":         {"edge", "--config", "testdata/none.yaml"},
		"bad-admin":           {"origin", "--admin", ":9180"},
		"bad-check":           {"check", "testdata/wrong.yaml", "testdata/right.yaml"},
		"check":               {"check", "testdata/right.yaml"},
		"check-quiet":         {"check", "-q", "testdata/right.yaml"},
		"help-bench":          {"bench", "connections", "--help"},
		"bad-bench":           {"bench", "connections", "--url", "http://127.0.0.1:1/x"},
		"help-bench-players":  {"bench", "players", "--help"},
		"help-bench-storm":    {"bench", "storm", "--help"},
		"bad-bench-protocol":  {"bench", "connections", "--protocol", "h3"},
		"bad-bench-part":      {"bench", "players", "--part-size", "25"},
		"help-bench-viewers":  {"bench", "viewers", "--help"},
		"bad-bench-user":      {"bench", "viewers", "http://ann:secret@a:8090/live/x/index.m3u8"},
		"bad-bench-viewers":   {"bench", "viewers", "--steps", "20,000 in 1m", "http://a:8090/live/x/index.m3u8"},
		"bad-kind":            {"check", "testdata/either.yaml"},
		"bad-typo":            {"check", "testdata/typo.yaml"},
		"bad-other-kind":      {"origin", "--config", "testdata/right.yaml"},
		"bad-token":           {"token", "verify", "x.y.z"},
	}
	for name, args := range cases {
		t.Run(name, func(t *testing.T) {
			code, out, errs := weir(t, "", args...)
			got := "$ weir " + strings.Join(args, " ") + "\n" + out
			if errs != "" {
				got += "--- standard error\n" + errs
			}
			got += "--- exit code " + string(rune('0'+code)) + "\n"
			got = strings.ReplaceAll(got, unused, "127.0.0.1:1") // the port differs from run to run
			golden := filepath.Join("testdata", name+".txt")
			if *update {
				if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, _ := os.ReadFile(golden)
			if d := cmp.Diff(string(want), got); d != "" {
				t.Errorf("-want +got (run with -update to accept):\n%s", d)
			}
			if strings.HasPrefix(name, "bad-") == (code == 0) {
				t.Errorf("exit code %d", code)
			}
		})
	}
}

// A key made here signs a token that is good where the edge's config says so,
// and is refused with the viewer's reason code where it does not.
func TestTokensFromKeyToVerdict(t *testing.T) {
	for _, alg := range []string{"ES256", "EdDSA", "HS256", "RS256"} {
		dir := t.TempDir()
		t.Chdir(dir)
		code, snippet, errs := weir(t, "", "token", "keygen", "--alg", alg, "--out", "k1")
		if code != 0 {
			t.Fatal(errs)
		}
		code, _, errs = weir(t, "", "token", "keygen", "--alg", alg, "--out", "k1")
		if code != 1 || !strings.Contains(errs, "exists") {
			t.Errorf("a key was overwritten: %d %s", code, errs)
		}
		private := "k1.pem"
		if alg == "HS256" {
			private = "k1.secret"
		}
		if info, err := os.Stat(private); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%v %v", info, err)
		}
		if err := os.WriteFile("edge.yaml", []byte("origins: [http://o:8080]\n"+snippet), 0o644); err != nil {
			t.Fatal(err)
		}
		if code, _, errs := weir(t, "", "check", "-q", "edge.yaml"); code != 0 {
			t.Fatal("what keygen prints is no config: ", errs)
		}
		code, raw, errs := weir(t, "", "token", "sign", "--key", private, "--path", "/live/news/", "--ttl", "1h", "--subject", "ann")
		if code != 0 {
			t.Fatal(errs)
		}
		raw = strings.TrimSpace(raw)
		code, out, errs := weir(t, "", "token", "verify", "--config", "edge.yaml", "--path", "/live/news/index.m3u8", raw)
		if code != 0 || !strings.Contains(out, `"sub": "ann"`) || !strings.Contains(errs, "valid for another") {
			t.Errorf("%d %s %s", code, out, errs)
		}
		refused := func(reason, stdin string, args ...string) {
			t.Helper()
			code, _, errs := weir(t, stdin, append([]string{"token", "verify", "--config", "edge.yaml"}, args...)...)
			if code != 1 || !strings.Contains(errs, "refused: "+reason) {
				t.Errorf("want %s: %d %s", reason, code, errs)
			}
		}
		refused("token_path", "", "--path", "/live/sport/index.m3u8", raw)
		refused("token_path", raw+"\n", "--path", "/live/newsroom", "-")
		refused("token_", "", raw[:len(raw)-8]+"AAAAAAAA")
		code, url, _ := weir(t, "", "token", "sign", "--key", private, "--path", "/live/", "--url", "http://e:8090/live/a/index.m3u8")
		if want := "http://e:8090/t/"; code != 0 || !strings.HasPrefix(url, want) || !strings.HasSuffix(url, "/live/a/index.m3u8\n") {
			t.Errorf("%d %s", code, url)
		}
		if code, _, errs := weir(t, "", "token", "verify", "--config", "edge.yaml", strings.TrimSpace(url)); code != 0 {
			t.Error(errs)
		}
		if code, _, _ := weir(t, "", "token", "sign", "--key", private, "--path", "/live/", "--ttl", "-1h"); code != 2 {
			t.Error("a token that has expired was signed")
		}
	}
}

// Support asks why a viewer is refused: the command says in words what their token holds.
func TestATokenIsExplained(t *testing.T) {
	t.Chdir(t.TempDir())
	if code, _, errs := weir(t, "", "token", "keygen", "--out", "k1"); code != 0 {
		t.Fatal(errs)
	}
	code, raw, errs := weir(t, "", "token", "sign", "--key", "k1.pem", "--path", "/live/news/", "--subject", "ann", "--ip", "192.0.2.0/24",
		"--from", "2026-11-25T20:15:00Z", "--until", "2126-11-25T22:00:00Z")
	if code != 0 {
		t.Fatal(errs)
	}
	raw = strings.TrimSpace(raw)
	f := func(code int, out, errs string, args ...string) {
		t.Helper()
		got, o, e := weir(t, "", append([]string{"token", "explain", raw}, args...)...)
		if got != code || !strings.Contains(strings.Join(strings.Fields(o), " "), out) || !strings.Contains(e, errs) {
			t.Errorf("%q: %d, want %d\n%s%s", args, got, code, o, e)
		}
	}
	f(0, "sub ann the customer it was issued to", "not verified")
	f(0, "from 2026-11-25T20:15:00Z opens no playlist of what was on before", "not verified")
	f(0, "header alg ES256", "valid for what it says", "--key", "k1.pub.pem")
	f(0, "", "valid for /live/news/index.m3u8, for another ", "--key", "k1.pub.pem", "--path", "/live/news/index.m3u8", "--client", "192.0.2.7")
	f(1, "ip 192.0.2.0/24", "refused: token_address", "--key", "k1.pub.pem", "--path", "/live/news/index.m3u8", "--client", "198.51.100.1")
	f(1, "", "refused: token_address", "--key", "k1.pub.pem", "--path", "/live/news/index.m3u8")
	f(1, "", "refused: token_time", "--key", "k1.pub.pem", "--client", "192.0.2.7", "--path", "/live/news/@20261125T200000Z/index.m3u8")
	f(0, "", "valid for", "--key", "k1.pub.pem", "--client", "192.0.2.7", "--path", "/live/news/@20261125T201500Z/index.m3u8")
	f(2, "", "--client", "--key", "k1.pub.pem", "--client", "x", "--path", "/live/news/index.m3u8")
	if code, _, errs := weir(t, "", "token", "explain", "x.y"); code != 1 || !strings.Contains(errs, "token_malformed") {
		t.Error(code, errs)
	}
}

// A viewer abroad is refused, and support sees where they are taken to be, or what is missing to
// know it.
func TestACountryIsExplained(t *testing.T) {
	t.Chdir(t.TempDir())
	code, snippet, errs := weir(t, "", "token", "keygen", "--out", "k1")
	if code != 0 {
		t.Fatal(errs)
	}
	db, err := mmdbwriter.New(mmdbwriter.Options{IncludeReservedNetworks: true})
	if err != nil {
		t.Fatal(err)
	}
	_, france, _ := net.ParseCIDR("198.51.100.0/24")
	if err := db.Insert(france, mmdbtype.Map{"country": mmdbtype.Map{"iso_code": mmdbtype.String("FR")}}); err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if _, err := db.WriteTo(&text); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{
		"countries.mmdb": text.String(),
		"without.yaml":   "origins: [http://o:8080]\n" + snippet,
		"edge.yaml":      "origins: [http://o:8080]\n" + strings.Replace(snippet, "{keys", "{countries_file: countries.mmdb, keys", 1),
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code, raw, errs := weir(t, "", "token", "sign", "--key", "k1.pem", "--path", "/live/", "--country", "DE", "--country", "AT")
	if code != 0 {
		t.Fatal(errs)
	}
	f := func(code int, errs string, args ...string) {
		t.Helper()
		for _, say := range []string{"explain", "verify"} {
			got, o, e := weir(t, "", append([]string{"token", say, strings.TrimSpace(raw), "--path", "/live/news/index.m3u8"}, args...)...)
			if got != code || !strings.Contains(o, "country") || !strings.Contains(e, errs) {
				t.Errorf("%s %q: %d, want %d\n%s%s", say, args, got, code, o, e)
			}
		}
	}
	f(1, "token_country: token is for another country: the viewer is in FR", "--config", "edge.yaml", "--client", "198.51.100.1")
	f(1, "the viewer's country is not known", "--config", "edge.yaml", "--client", "10.0.0.1")
	f(1, "tokens.countries_file", "--config", "without.yaml", "--client", "198.51.100.1")
	f(1, "tokens.countries_file", "--key", "k1.pub.pem", "--client", "198.51.100.1")
	f(0, "valid for", "--config", "edge.yaml", "--client", "198.51.100.1", "--country", "AT")
	if code, _, errs := weir(t, "", "token", "sign", "--key", "k1.pem", "--path", "/", "--country", "Germany"); code != 2 || !strings.Contains(errs, "ISO 3166-1") {
		t.Error(code, errs)
	}
}

// An issuer's tokens open no more than its key set's paths, and explain says so as the edge does.
func TestExplainKnowsWhatAKeySetMayOpen(t *testing.T) {
	t.Chdir(t.TempDir())
	if code, _, errs := weir(t, "", "token", "keygen", "--out", "k1"); code != 0 {
		t.Fatal(errs)
	}
	public, err := os.ReadFile("k1.pub.pem")
	if err != nil {
		t.Fatal(err)
	}
	key, err := token.ParseKey("k1", token.ES256, public)
	if err != nil {
		t.Fatal(err)
	}
	set, err := token.FormatKeySet(key)
	if err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{
		"set.json":  string(set),
		"edge.yaml": "origins: [http://o:8080]\ntokens: {key_sets: [{url: https://login.example/keys, issuer: shop, paths: [/vod/], copy: set.json}]}\n",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code, raw, errs := weir(t, "", "token", "sign", "--key", "k1.pem", "--issuer", "shop", "--path", "/")
	if code != 0 {
		t.Fatal(errs)
	}
	for path, want := range map[string]int{"/vod/film.m3u8": 0, "/live/news/index.m3u8": 1} {
		if code, _, errs := weir(t, "", "token", "explain", strings.TrimSpace(raw), "--config", "edge.yaml", "--path", path); code != want {
			t.Errorf("%s: %d, want %d: %s", path, code, want, errs)
		}
	}
}

func TestVersionIsTold(t *testing.T) {
	code, out, _ := weir(t, "", "version")
	if code != 0 || !strings.HasPrefix(out, "weir ") {
		t.Error(code, out)
	}
}

// lines is a log that can be read while it is written.
type lines struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// await waits until the log has a line with all the words.
func (l *lines) await(t *testing.T, words ...string) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
	next:
		for line := range strings.Lines(l.String()) {
			for _, w := range words {
				if !strings.Contains(line, w) {
					continue next
				}
			}
			return
		}
	}
	t.Fatalf("no line with %q in\n%s", words, l)
}

// SIGHUP is how an operator's tools reload a node: the log says what it did.
func TestHangupReloads(t *testing.T) {
	file := filepath.Join(t.TempDir(), "edge.yaml")
	rest := "listen: 127.0.0.1:0\nadmin: {listen: 127.0.0.1:0}\norigins: [http://" + unusedAddr(t) + "]\ndrain: {delay: 0s}\n"
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(rest+text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("")
	ctx, stop := context.WithCancel(t.Context())
	var log lines
	done := make(chan int, 1)
	go func() {
		done <- run(ctx, env{strings.NewReader(""), io.Discard, &log}, []string{"edge", "--config", file})
	}()
	log.await(t, "ready", "127.0.0.1:")
	hangup := func() {
		t.Helper()
		if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
	}
	write("log: {level: debug}\nquery: all\n")
	hangup()
	log.await(t, "reload: applied", "log.level")
	log.await(t, "need a restart", "query")
	write("lgo: {}\n")
	hangup()
	log.await(t, "nothing changed", "edge.yaml:5: lgo: unknown key, did you mean log?")
	stop()
	if code := <-done; code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// The disk with the config hangs, as a reload finds out (a pipe that nobody writes to hangs like
// it): the node serves on, and ends when it is told to.
func TestAReloadThatHangsDoesNotHoldUpTheEnd(t *testing.T) {
	tier.Long(t)
	file := filepath.Join(t.TempDir(), "origin.yaml")
	if err := os.WriteFile(file, []byte("drain: {delay: 0s}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var log lines
	done := make(chan int, 1)
	go func() {
		done <- run(ctx, env{strings.NewReader(""), io.Discard, &log},
			[]string{"origin", "--config", file, "--listen", "127.0.0.1:0", "--ingest", "127.0.0.1:0", "--admin", "127.0.0.1:0"})
	}()
	log.await(t, "ready", "127.0.0.1:")
	if err := errors.Join(os.Remove(file), syscall.Mkfifo(file, 0o600), syscall.Kill(os.Getpid(), syscall.SIGHUP)); err != nil {
		t.Fatal(err)
	}
	var disk *os.File // can be opened for writing without waiting once the reload reads
	for end := time.Now().Add(30 * time.Second); disk == nil && time.Now().Before(end); time.Sleep(time.Millisecond) {
		disk, _ = os.OpenFile(file, os.O_WRONLY|syscall.O_NONBLOCK, 0)
	}
	if disk == nil {
		t.Fatal("nothing is reloaded")
	}
	defer disk.Close() // the reload ends, and finds an empty config
	stop()
	select {
	case code := <-done:
		if code != 0 {
			t.Errorf("exit code %d:\n%s", code, &log)
		}
	case <-time.After(30 * time.Second):
		t.Fatal("does not end:\n", &log)
	}
}

// Somebody stops the terminal of a demo (^S): it plays on, and ends.
func TestADemoDoesNotNeedItsTerminal(t *testing.T) {
	tier.Long(t)
	read, stopped := io.Pipe()
	defer read.Close()
	done := make(chan int, 1)
	go func() {
		done <- run(t.Context(), env{strings.NewReader(""), stopped, stopped},
			strings.Fields("demo --edges 1 --ffmpeg none --duration 1s --log-level debug"))
	}()
	select {
	case code := <-done:
		if code != 0 {
			t.Errorf("exit code %d", code)
		}
	case <-time.After(60 * time.Second):
		t.Fatal("does not end")
	}
}

// A node started by the command says what an operator must know, and ends with
// code 0 when it is told to.
func TestCommandRunsANode(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "origin.yaml")
	if err := os.WriteFile(file, []byte("drain: {delay: 0s}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ warning, cmd string }{
		{"no publisher key", "origin --config " + file + " --listen 127.0.0.1:0 --ingest :0 --admin 127.0.0.1:0"},
		{"no token key", "edge --listen 127.0.0.1:0 --admin 127.0.0.1:0 --origin http://127.0.0.1:1 --log-format json"},
	} {
		ctx, stop := context.WithCancel(t.Context())
		var log lines
		done := make(chan int, 1)
		go func() { done <- run(ctx, env{strings.NewReader(""), io.Discard, &log}, strings.Fields(c.cmd)) }()
		log.await(t, "ready", "127.0.0.1:")
		if n := strings.Count(log.String(), c.warning); n != 1 {
			t.Errorf("%q is said %d times:\n%s", c.warning, n, &log)
		}
		stop()
		select {
		case code := <-done:
			if code != 0 {
				t.Errorf("exit code %d:\n%s", code, &log)
			}
		case <-time.After(30 * time.Second):
			t.Fatal("does not end:\n", &log)
		}
	}
}
