package hosts

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"weir/bench/tier"
	"weir/bench/tier/manual"
)

// binary is the weir on trial.
var binary = os.Getenv(amongKey)

// amongKey names the variable of the environment that tells the tests that they run in namespaces
// of their own, and which binary. It is not [tier.BinaryKey]: the runner sets that outside them.
const amongKey = "WEIR_HOSTS_BINARY"

func TestMain(m *testing.M) {
	flag.Parse()
	switch {
	case testing.Short():
		os.Exit(runTests(m))
	case binary != "":
		os.Exit(among(m))
	}
	os.Exit(tier.WithBinary(func(weir string) int {
		binary = weir
		// The last release may need other modules, and Go cannot download them among the hosts.
		if _, err := tier.LastWeir(); err != nil {
			fmt.Fprintln(os.Stderr, err) // only the tests that need it fail
		}
		code, err := enter()
		if err != nil {
			why = err.Error()
			return runTests(m)
		}
		return code
	}))
}

// runTests runs the tests, and then repeats their failures.
func runTests(m *testing.M) int {
	defer failures.print(os.Stdout)
	return manual.Audit(m.Run)
}

// story begins a test that starts processes. It mostly waits, so it runs beside the others.
func story(t *testing.T) recorder {
	t.Helper()
	tier.Long(t)
	t.Parallel()
	return recorder{t}
}

// why there are no hosts but loopback addresses; "": there are.
var why string

// needHosts ends a test of what a loopback address cannot do.
func needHosts(t testing.TB) {
	t.Helper()
	if why != "" {
		t.Fatalf("no hosts to cut off from each other: %s", why)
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
