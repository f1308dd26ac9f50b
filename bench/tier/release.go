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
	FirstRelease = "7712784"
	LastRelease  = "83b6faa3"
)

// Release returns the path of the weir of a commit. It builds it into bin/releases of this checkout
// unless it is there.
func Release(commit string) (weir string, err error) {
	top, err := exec.Command("git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return "", fmt.Errorf("release %s needs a clone of the repository: %w", commit, err)
	}
	root := strings.TrimSpace(string(top))
	weir = filepath.Join(root, "bin", "releases", "weir-"+commit)
	if _, err := os.Stat(weir); err == nil {
		return weir, nil
	}
	dir, err := os.MkdirTemp("", "weir-release-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	unpack := exec.Command("bash", "-o", "pipefail", "-c", `git -C "$1" archive "$2" | tar -x -C "$3"`, "unpack", root, commit, dir)
	if text, err := unpack.CombinedOutput(); err != nil {
		return "", fmt.Errorf("unpack commit %s (a shallow clone needs git fetch --unshallow): %w\n%s", commit, err, text)
	}
	building := fmt.Sprint(weir, ".", os.Getpid()) // no other test sees half a file
	if err := Build(dir, building); err != nil {
		return "", err
	}
	return weir, os.Rename(building, weir)
}
