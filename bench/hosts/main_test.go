package hosts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"weir/bench/manual"
)

// binary is the weir on trial, built once for all tests; the variable of the environment hands
// it to the tests that run among hosts.
var binary = os.Getenv(binaryKey)

const binaryKey = "WEIR_HOSTS_BINARY"

func TestMain(m *testing.M) {
	if binary != "" { // among hosts already
		os.Exit(among(m))
	}
	dir, err := os.MkdirTemp("", "weir-hosts-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	binary = filepath.Join(dir, "weir")
	build := exec.Command("go", "build", "-o", binary, "../../cmd/weir")
	build.Stderr = os.Stderr
	if err := build.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "build weir:", err)
		os.Exit(1)
	}
	code, err := enter()
	if err != nil {
		why = err.Error()
		code = runTests(m)
	}
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

// runTests runs the tests, and then repeats their failures.
func runTests(m *testing.M) int {
	defer failures.print(os.Stdout)
	return manual.Audit(m.Run)
}

// why there are no hosts but loopback addresses; "": there are.
var why string

// needHosts skips a test of what a loopback address cannot do.
func needHosts(t testing.TB) {
	t.Helper()
	if why != "" {
		t.Skipf("no hosts to cut off from each other: %s", why)
	}
}

// groundAddr is where the tests themselves are among hosts: 198.18.0.0/15 is set aside for
// benchmarks of networks (RFC 2544).
const groundAddr = "198.18.0.1"

// here is the address that nodes reach the tests at.
func here() string {
	if why != "" {
		return "127.0.0.1"
	}
	return groundAddr
}
