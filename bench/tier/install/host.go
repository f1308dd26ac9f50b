package install

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"weir/bench/tier"
)

// checkout returns the root of the repository.
func checkout(t testing.TB) string {
	t.Helper()
	return filepath.Dir(strings.TrimSpace(host(t, "", "go", "env", "GOMOD")))
}

// host runs a command on the host that must succeed, and returns what it printed.
func host(t testing.TB, dir string, command ...string) string {
	t.Helper()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v:\n%s", strings.Join(command, " "), err, out)
	}
	return string(out)
}

// rootFS returns the directory of a root file system, which .ci/rootfs makes if it is missing.
func rootFS(t testing.TB, name string) string {
	t.Helper()
	tier.Long(t)
	if os.Geteuid() != 0 {
		t.Fatal("this test needs root")
	}
	tier.Need(t, "ip", "nsenter", "apt-get")
	if err := exec.Command("unshare", "--mount", "--net", "--pid", "--fork", "true").Run(); err != nil {
		t.Fatalf("this test needs namespaces, which a container may forbid: %v", err)
	}
	if os.Getenv("WEIR_DIST") == "" {
		go build() // Deb reports its error; meanwhile debootstrap has the other processor
	}
	root := checkout(t)
	host(t, root, ".ci/rootfs")
	return filepath.Join(root, "bin/_rootfs", name)
}

// build runs make package into bin/dist, once for all tests of a process, and returns what it printed.
var build = sync.OnceValues(func() ([]byte, error) {
	const script = `cd "$(dirname "$(go env GOMOD)")" && exec make package DIST=bin/dist ARCHS="$0"`
	return exec.Command("sh", "-c", script, strings.Join(archs(), " ")).CombinedOutput()
})

// Deb returns the .deb for the host's architecture. It is built once for all tests of a process,
// unless WEIR_DIST names a directory that make package has filled.
func Deb(t testing.TB) string {
	t.Helper()
	return packaged(t, "weir_*_"+runtime.GOARCH+".deb")
}

// archs returns the architectures to build for: the host's, or those of ARCHS.
func archs() []string { return strings.Fields(cmp.Or(os.Getenv("ARCHS"), runtime.GOARCH)) }

// packaged returns the one file of make package that matches a pattern.
func packaged(t testing.TB, pattern string) string {
	t.Helper()
	tier.Long(t)
	dist := os.Getenv("WEIR_DIST")
	if dist == "" {
		if out, err := build(); err != nil {
			t.Fatalf("make package: %v:\n%s", err, out)
		}
		dist = filepath.Join(checkout(t), "bin", "dist")
	}
	files, _ := filepath.Glob(filepath.Join(dist, pattern))
	if len(files) != 1 {
		t.Fatalf("%s should have one %s, and has %q", dist, pattern, files)
	}
	return files[0]
}
