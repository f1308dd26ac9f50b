package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"weir/bench/tier"
)

// A transfer is one request of curl and the answer that it is to get.
type transfer struct {
	name    string
	path    string
	options []string
	status  int
	header  string // a line of the answer's header, in lower case; may be empty
	body    []byte // not compared if nil
}

// curl, whose TLS and HTTP/2 share no code with Go's, gets the same bytes over HTTP/2 and
// HTTP/1.1, by TLS 1.2 and 1.3. Each run keeps one connection: after a refused POST, and after
// requests that the event loops pass on as unusual, the next usual one is answered on it.
func TestCurlOverTLS(t *testing.T) {
	story(t, tier.Wire)
	tier.Need(t, "curl")
	e := buildFileEdge(t)
	small, large := e.files[smallFile], e.files[largeFile]
	usual := transfer{"a usual GET", smallFile, nil, 200, fmt.Sprint("content-length: ", len(small)), small}
	transfers := []transfer{
		usual,
		{"a large file", largeFile, nil, 200, "", large},
		{"a range", largeFile, []string{"--range", "70000-199999"}, 206, fmt.Sprint("content-range: bytes 70000-199999/", len(large)), large[70000:200000]},
		{"HEAD", largeFile, []string{"--head"}, 200, fmt.Sprint("content-length: ", len(large)), nil},
		{"a condition", smallFile, []string{"--header", `If-None-Match: "1"`}, 304, `etag: "1"`, []byte{}},
		{"a missing file", "/vod/missing.m4s", nil, 404, "", nil},
		{"an unusual GET, with a length", smallFile, []string{"--header", "Content-Length: 0"}, 200, "", small},
		usual,
		{"an unusual GET, with an Upgrade", largeFile, []string{"--header", "Upgrade: example"}, 200, "", large},
		usual,
		{"POST", smallFile, []string{"--data", "a=1"}, 405, "allow: get, head, options", nil},
		usual,
	}
	for _, protocol := range []struct{ version, counted string }{{"2", "h2"}, {"1.1", "h1"}} {
		for _, tlsVersion := range []string{"1.2", "1.3"} {
			t.Run("HTTP "+protocol.version+" TLS "+tlsVersion, func(t *testing.T) {
				handshakes := `weir_tls_handshakes_total{listener="viewers-tls",result="` + protocol.counted + `"}`
				before := e.metric("edge", handshakes)
				e.curl(t, protocol.version, tlsVersion, transfers)
				if n := e.metric("edge", handshakes) - before; n != 1 {
					t.Errorf("%s rose by %v, want 1", handshakes, n)
				}
			})
		}
	}
	for _, suite := range []string{"TLS_CHACHA20_POLY1305_SHA256", "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384"} {
		e.curl(t, "2", "1.3", []transfer{{"a large file by " + suite, largeFile, []string{"--tls13-ciphers", suite}, 200, "", large}})
	}
	e.sawNoAbuse(t, "edge")
	e.endsInOrder(t)
}

// curl makes the transfers in one run of curl, which verifies the edge's certificate, and fails the
// test for each answer that is wrong or took a new connection.
func (e *fileEdge) curl(t *testing.T, httpVersion, tlsVersion string, transfers []transfer) {
	t.Helper()
	dir := t.TempDir()
	file := func(i int, kind string) string { return filepath.Join(dir, strconv.Itoa(i)+kind) }
	args := []string{"--disable", "--silent", "--show-error", "--fail-early"}
	for i, tr := range transfers {
		if i > 0 {
			args = append(args, "--next")
		}
		args = append(args, "--http"+httpVersion, "--tlsv"+tlsVersion, "--tls-max", tlsVersion, "--cacert", e.certificate(),
			"--noproxy", "*", "--max-time", "60", "--output", file(i, ".body"), "--dump-header", file(i, ".header"),
			"--write-out", `HTTP/%{http_version} %{response_code}, new connections: %{num_connects}\n`)
		args = append(append(args, tr.options...), "https://"+e.address+tr.path)
	}
	out, err := exec.CommandContext(t.Context(), "curl", args...).CombinedOutput()
	results := strings.Split(strings.TrimSpace(string(out)), "\n")
	if err != nil || len(results) != len(transfers) {
		t.Fatalf("curl, %d transfers: %v\n%s", len(transfers), err, out)
	}
	for i, tr := range transfers {
		connections := 0
		if i == 0 {
			connections = 1
		}
		if want := fmt.Sprintf("HTTP/%s %d, new connections: %d", httpVersion, tr.status, connections); results[i] != want {
			t.Errorf("transfer %d, %s: %q, want %q", i, tr.name, results[i], want)
		}
		header, err := os.ReadFile(file(i, ".header"))
		if err != nil || !strings.Contains(strings.ToLower(string(header)), "\r\n"+tr.header+"\r\n") {
			t.Errorf("transfer %d, %s: %v, want %q in\n%s", i, tr.name, err, tr.header, header)
		}
		body, _ := os.ReadFile(file(i, ".body")) // curl makes no file for an answer without a body
		if tr.body != nil && !bytes.Equal(body, tr.body) {
			t.Errorf("transfer %d, %s: %d bytes that are not the %d of the file", i, tr.name, len(body), len(tr.body))
		}
	}
}
