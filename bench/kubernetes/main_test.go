package kubernetes

import (
	"errors"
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
	repository = "../.."
	binKey     = "WEIR_KUBERNETES_BIN"      // the directory of the weir on trial
	insideKey  = "WEIR_KUBERNETES_ISOLATED" // set where the tests have namespaces of their own
)

func TestMain(m *testing.M) {
	if os.Getenv(insideKey) != "" {
		os.Exit(m.Run())
	}
	code, err := buildAndRun(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// buildAndRun builds weir and runs the tests, in namespaces of their own where it may make them: their
// addresses, mounts and processes then end with them.
func buildAndRun(m *testing.M) (code int, err error) {
	dir, err := os.MkdirTemp("", "weir-kubernetes-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if _, err := output(exec.Command("go", "build", "-C", repository, "-o", filepath.Join(dir, "weir"), "./cmd/weir")); err != nil {
		return 0, err
	}
	if err := errors.Join(os.Chmod(dir, 0o755), os.Setenv(binKey, dir)); err != nil {
		return 0, err
	}
	if isolated() == nil {
		return m.Run(), nil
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

// needPods skips a test that runs pods on a machine that cannot. In CI that is a failure.
func needPods(t *testing.T) {
	t.Helper()
	var lacks []string
	if os.Getenv(insideKey) == "" {
		lacks = append(lacks, "the right to make namespaces (root on Linux)")
	}
	for _, program := range []string{"ip", "nft", "nsenter", "setpriv", "ffmpeg", "promtool"} {
		if _, err := exec.LookPath(program); err != nil {
			lacks = append(lacks, program)
		}
	}
	switch {
	case len(lacks) > 0 && os.Getenv("CI") != "":
		t.Fatalf("pods need %s", strings.Join(lacks, ", "))
	case len(lacks) > 0:
		t.Skipf("pods need %s", strings.Join(lacks, ", "))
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

// eventually waits until f returns nil.
func eventually(t *testing.T, what string, f func() error) {
	t.Helper()
	began := time.Now()
	for err := f(); err != nil; err = f() {
		if time.Since(began) > time.Minute {
			t.Fatalf("%s: %v", what, err)
		}
		time.Sleep(200 * time.Millisecond)
	}
	if took := time.Since(began); took > time.Second {
		t.Logf("%s after %.0f s", what, took.Seconds())
	}
}
