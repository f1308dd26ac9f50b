package tier

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// Release returns the path of the weir of a version in RELEASES, or of any commit. It builds it into bin/releases of
// this checkout unless it is there.
func Release(ref string) (weir string, err error) {
	commit, err := Commit(ref)
	if err != nil {
		return "", err
	}
	root, err := SourceRoot()
	if err != nil {
		return "", err
	}
	weir = filepath.Join(root, "bin", "releases", "weir-"+commit)
	lock, err := awaitLock(weir + ".lock") // tests that start together would each build it
	if err != nil {
		return "", err
	}
	defer lock.Close()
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
	building := fmt.Sprint(weir, ".", filepath.Base(dir)) // an interrupted build leaves no half of a binary
	if err := Build(dir, building); err != nil {
		return "", err
	}
	return weir, os.Rename(building, weir)
}

// LastWeir is [Release] for the last release, which is the only one that tests run.
func LastWeir() (weir string, err error) {
	last, err := LastRelease()
	if err != nil {
		return "", err
	}
	return Release(last.Commit)
}

// awaitLock waits until no other goroutine or process has the lock on a file. Closing the file frees it.
func awaitLock(name string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(name, os.O_RDONLY|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", name, err), file.Close())
	}
	return file, nil
}

// Unpack writes the source of a version in RELEASES, or of any commit, into a directory, and bundles its own pages.
func Unpack(ref, dir string) error {
	commit, err := Commit(ref)
	if err != nil {
		return err
	}
	root, err := SourceRoot()
	if err != nil {
		return err
	}
	const script = `git -C "$1" archive "$2" | tar -x -C "$3"`
	unpack := exec.Command("bash", "-eo", "pipefail", "-c", script, "unpack", root, commit, dir)
	if text, err := unpack.CombinedOutput(); err != nil {
		return fmt.Errorf("unpack %s: %w\n%s", ref, err, text)
	}
	if err := bundlePages(dir); err != nil {
		return fmt.Errorf("bundle the pages of %s: %w", ref, err)
	}
	return nil
}

// PagesKey names the variable of the environment that holds the bundled pages of the weir under test, if that is
// an earlier release. It is for the tests that serve weir's player themselves.
const PagesKey = "WEIR_TEST_PAGES"

// Pages returns the directory of the pages that [Unpack] has bundled in dir.
func Pages(dir string) (string, error) {
	dist := filepath.Join(dir, "ui", "dist")
	_, err := os.Stat(dist)
	return dist, err
}

// bundlePages runs the pages' build of the source in dir.
func bundlePages(dir string) error {
	// Without npm the script succeeds, and a binary without pages would stay in bin/releases.
	if _, err := exec.LookPath("npm"); err != nil {
		return fmt.Errorf("%w (it comes with Node.js)", err)
	}
	if text, err := exec.Command(filepath.Join(dir, "ui", "build")).CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, text)
	}
	return nil
}

// Commit returns the full hash for a version in RELEASES, or for git's name of a commit.
func Commit(ref string) (commit string, err error) {
	releases, err := Releases()
	if err != nil {
		return "", err
	}
	for _, release := range releases {
		if release.Version == ref {
			ref = release.Commit
		}
	}
	hash, err := exec.Command("git", "rev-parse", "--verify", "--end-of-options", ref+"^{commit}").Output()
	if err != nil {
		return "", fmt.Errorf("%s is neither a version in %s nor a commit here "+
			"(it takes a clone, and a shallow one needs git fetch --unshallow): %w", ref, releasesFile, err)
	}
	return strings.TrimSpace(string(hash)), nil
}
