package kubernetes

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	repository = "../../.."
	binKey     = "WEIR_KUBERNETES_BIN"      // the directory of the weir on trial
	insideKey  = "WEIR_KUBERNETES_ISOLATED" // set where the tests have namespaces of their own
)

// Copies of tier.BinaryKey and tier.SkipLong. To import bench/tier, this module would have to take
// weir's versions of its libraries.
const (
	binaryKey = "WEIR_TEST_BINARY"
	skipLong  = "tier: runs without -short"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() || os.Getenv(insideKey) != "" {
		os.Exit(m.Run())
	}
	code, err := runIsolated(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// runIsolated provides weir and runs the tests, in namespaces of their own where it may make them: their
// addresses, mounts and processes then end with them.
func runIsolated(m *testing.M) (code int, err error) {
	dir, err := os.MkdirTemp("", "weir-kubernetes-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := provide(filepath.Join(dir, "weir")); err != nil {
		return 0, err
	}
	if _, err := output(exec.Command("install", "testdata/postgres", filepath.Join(dir, "postgres-entrypoint"))); err != nil {
		return 0, err
	}
	if err := errors.Join(os.Chmod(dir, 0o755), os.Setenv(binKey, dir)); err != nil {
		return 0, err
	}
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env = append(os.Environ(), insideKey+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = isolated()
	var exit *exec.ExitError
	switch err := cmd.Run(); {
	case errors.Is(err, syscall.EPERM):
		return m.Run(), nil
	case errors.As(err, &exit):
		return 1, nil
	default:
		return 0, err
	}
}

// provide copies the weir under test into a file. Under plain go test it builds one.
func provide(file string) error {
	cmd := exec.Command("go", "build", "-C", repository, "-o", file, "./cmd/weir")
	if weir := os.Getenv(binaryKey); weir != "" {
		cmd = exec.Command("cp", weir, file)
	}
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if _, err := output(cmd); err != nil {
		return err
	}
	return os.Chmod(file, 0o755)
}

// need skips a test under -short, and otherwise fails it unless the programs are on the PATH.
func need(t *testing.T, programs ...string) {
	t.Helper()
	if testing.Short() {
		t.Skip(skipLong)
	}
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%s is not installed: make deps installs the tools of all tiers", program)
		}
	}
}

// needPods is need for a test that runs pods.
func needPods(t *testing.T) {
	t.Helper()
	need(t, "ip", "nft", "nsenter", "setpriv", "ffmpeg", "promtool")
	if os.Getenv(insideKey) == "" {
		t.Fatal("pods need the right to make namespaces: run as root")
	}
}

// output runs a command and returns its standard output.
func output(cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &stderr)
	}
	return string(out), err
}

// shell runs a script in a directory, with weir in its PATH.
func shell(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+os.Getenv(binKey)+":"+os.Getenv("PATH"))
	out, err := output(cmd)
	check(t, err)
	return out
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// patience bounds a wait or a request. It only catches a hang.
const patience = 3 * time.Minute

// eventually waits until f returns nil.
func eventually(t *testing.T, what string, f func() error) {
	t.Helper()
	began := time.Now()
	for err := f(); err != nil; err = f() {
		if time.Since(began) > patience {
			t.Fatalf("%s: %v", what, err)
		}
		time.Sleep(200 * time.Millisecond)
	}
	if took := time.Since(began); took > time.Second {
		t.Logf("%s after %.0f s", what, took.Seconds())
	}
}

// isolated starts a process with a network, mounts, a host name and process IDs of its own.
func isolated() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWNET,
		Unshareflags: syscall.CLONE_NEWNS, // which Go makes private
	}
}
