package e2e

import (
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/tier"
)

// h2specVerdict is the last line of h2spec 2.2.1 when nothing is wrong: 145 cases and the strict
// one. h2spec exits with 0 also when it skipped cases.
const h2specVerdict = "146 tests, 146 passed, 0 skipped, 0 failed"

// An edge's TLS port passes every case of h2spec, the conformance suite for HTTP/2 and HPACK: any
// client that keeps to the RFCs is served, and one that breaks them gets the error that they name.
// Afterwards the edge still serves the object from its cache.
func TestH2specPassesWhole(t *testing.T) {
	story(t, tier.Wire)
	h2spec := buildH2spec(t)
	e := buildFileEdge(t)
	host, port, err := net.SplitHostPort(e.address)
	if err != nil {
		t.Fatal(err)
	}
	e.serves(t, smallFile) // the cases about flow control need a body, and are skipped without one

	out, err := exec.CommandContext(t.Context(), h2spec, "--strict", "--tls", "--insecure",
		"--host", host, "--port", port, "--path", smallFile, "--timeout", "30").CombinedOutput()
	report := strings.TrimSpace(string(out))
	verdict := report[strings.LastIndexByte(report, '\n')+1:]
	if err != nil || verdict != h2specVerdict {
		if _, failures, ok := strings.Cut(report, "\nFailures:"); ok {
			report = failures
		}
		t.Errorf("h2spec: %v, want %q:\n%s", err, h2specVerdict, report)
	}
	t.Log(verdict)

	e.serves(t, smallFile)
	if n := e.fetches.Load(); n != 1 {
		t.Errorf("the edge fetched the object %d times, want once", n)
	}
	e.neverCounted(t, "edge", "weir_http_panics_total")
	e.endsInOrder(t)
}

// buildH2spec builds the h2spec that judge-h2/go.mod pins and returns its path. It has a module of
// its own so that its dependencies stay out of weir's.
func buildH2spec(t *testing.T) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "h2spec")
	build := exec.CommandContext(t.Context(), "go", "build", "-C", "judge-h2", "-o", binary, "github.com/summerwind/h2spec/cmd/h2spec")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build h2spec: %v\n%s", err, out)
	}
	return binary
}
