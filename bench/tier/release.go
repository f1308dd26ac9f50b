package tier

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// The commits of weir's releases.
const (
	FirstRelease  = "7712784"
	SecondRelease = "83b6faa3" // the last one without subscribers and records
	LastRelease   = "319b528a"
)

// Release returns the path of the weir of a commit. It builds it into bin/releases of this checkout
// unless it is there.
func Release(commit string) (weir string, err error) {
	root, err := checkout()
	if err != nil {
		return "", err
	}
	weir = filepath.Join(root, "bin", "releases", "weir-"+commit)
	if _, err := os.Stat(weir); err == nil {
		return weir, nil
	}
	dir, err := os.MkdirTemp("", "weir-release-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	if err := Unpack(commit, dir); err != nil {
		return "", err
	}
	building := fmt.Sprint(weir, ".", filepath.Base(dir)) // no other test sees half a file
	if err := Build(dir, building); err != nil {
		return "", err
	}
	return weir, os.Rename(building, weir)
}

// Unpack writes the source of a commit into a directory, with this checkout's bundled pages.
func Unpack(commit, dir string) error {
	root, err := checkout()
	if err != nil {
		return err
	}
	const script = `git archive "$1" | tar -x -C "$2"; tar -c cmd/weir/pages/dist | tar -x -C "$2"`
	unpack := exec.Command("bash", "-eo", "pipefail", "-c", script, "unpack", commit, dir)
	unpack.Dir = root
	if text, err := unpack.CombinedOutput(); err != nil {
		return fmt.Errorf("unpack commit %s (a shallow clone needs git fetch --unshallow): %w\n%s", commit, err, text)
	}
	return nil
}

func checkout() (string, error) {
	top, err := exec.Command("git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return "", fmt.Errorf("a release is built from a clone of the repository, by git: %w", err)
	}
	return strings.TrimSpace(string(top)), nil
}
