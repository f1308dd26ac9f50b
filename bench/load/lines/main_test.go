package lines

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"weir/bench/internal/fixture/tun"
	"weir/bench/tier"
)

// insideKey names the variable of the environment that tells the tests that they run in namespaces of their own.
const insideKey = "WEIR_LINES_INSIDE"

// serverAddress is where viewers reach the servers. RFC 2544 sets 198.18.0.0/15 aside for benchmarks.
const serverAddress = "198.18.0.1"

// errNoNetwork is why the tests have no network of their own; nil: they have one.
var errNoNetwork = errors.New("go test -short makes no network")

func TestMain(m *testing.M) {
	flag.Parse()
	switch {
	case testing.Short():
		os.Exit(m.Run())
	case os.Getenv(insideKey) != "":
		errNoNetwork = prepareNetwork()
		os.Exit(m.Run())
	}
	os.Exit(tier.WithBinary(func(weir string) int {
		err := runInside(weir)
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			return max(exit.ExitCode(), 1)
		}
		if err != nil {
			errNoNetwork = fmt.Errorf("make namespaces: %w", err)
			return m.Run()
		}
		return 0
	}))
}

// runInside runs the tests in new namespaces for the network, mounts and, without root, users.
func runInside(weir string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self, os.Args[1:]...)
	cmd.Env = append(os.Environ(), insideKey+"=1", tier.BinaryKey+"="+weir)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS}
	if os.Getuid() != 0 {
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	return cmd.Run()
}

// prepareNetwork gives the servers their address. The viewers' namespaces get their names in a private /run, so they
// end with the tests.
func prepareNetwork() error {
	if err := syscall.Mount("none", "/run", "tmpfs", 0, ""); err != nil {
		return fmt.Errorf("mount a private /run: %w", err)
	}
	probe, err := tun.Open("probe")
	if err != nil {
		return err
	}
	defer probe.Close()
	return ip("link set lo up", "addr add "+serverAddress+" dev lo", "netns add probe", "netns del probe")
}

// needTools fails a test that lacks a program.
func needTools(t testing.TB) {
	t.Helper()
	tier.Need(t, "ffmpeg", "ip", "nsenter")
}

// ip runs commands of iproute2.
func ip(commands ...string) error {
	for _, command := range commands {
		if err := run(exec.Command("ip", strings.Fields(command)...)); err != nil {
			return err
		}
	}
	return nil
}

func run(cmd *exec.Cmd) error {
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, text)
	}
	return nil
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
