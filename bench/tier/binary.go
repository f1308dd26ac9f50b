package tier

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// BinaryKey names the variable of the environment that holds the path of the weir under test.
const BinaryKey = "WEIR_TEST_BINARY"

// IgnoreMachineKey names the variable of the environment that [IgnoreMachine] sets to 1.
const IgnoreMachineKey = "WEIR_IGNORE_MACHINE"

// IgnoreMachine keeps the nodes of this process and its children from warning of a busy or nearly full machine, and
// from refusing viewers for a full processor. It is for TestMain, and [WithBinary] calls it.
func IgnoreMachine() {
	_ = os.Setenv(IgnoreMachineKey, "1") // it fails only for an invalid name
}

// WithBinary calls run with the path of the weir under test, and returns its exit code. It is for
// TestMain. The runner builds weir once for all packages; under plain go test it is built here,
// into a directory that every user may read.
func WithBinary(run func(weir string) int) int {
	IgnoreMachine()
	if weir := os.Getenv(BinaryKey); weir != "" {
		return run(weir)
	}
	dir, err := os.MkdirTemp("", "weir-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	weir := filepath.Join(dir, "weir")
	if err = os.Chmod(dir, 0o755); err == nil {
		err = Build("", weir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return run(weir)
}

// Build builds the weir of the checkout that contains dir ("": the working directory) into the
// file out, with more flags for go build. Like make quick it uses no profile, and so shares Go's
// cache with the tests.
func Build(dir, out string, flags ...string) error {
	cmd := exec.Command("go", append(append([]string{"build", "-o", out}, flags...), "weir/cmd/weir")...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0")
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build weir: %w\n%s", err, text)
	}
	return nil
}
