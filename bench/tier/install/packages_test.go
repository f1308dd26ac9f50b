package install

import (
	"debug/elf"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"weir/bench/tier"
)

// Whoever gets a package can build it again and compare. The second build has another directory,
// umask, time zone and dates of files, and no repository.
func TestPackagesBuiltTwiceAreTheSame(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	page := step(t, "make package")
	tier.Need(t, "git")
	first, root, again := filepath.Dir(Deb(t)), checkout(t), t.TempDir()
	version := regexp.MustCompile(`weir_(.*)_`).FindStringSubmatch(filepath.Base(Deb(t)))[1]
	date := host(t, "", "sh", "-c", `date -d "$(TZ=UTC tar --full-time -tvzf "$0" | awk 'NR == 1 {print $4, $5}') UTC" +%s`, archive(t, archs()[0]))
	host(t, root, "bash", "-euo", "pipefail", "-c", `umask 077
		tar -c --exclude={./.git,./bin,./dist,./coverage,node_modules,artefacts} . | tar -x --touch --no-same-permissions -C "$0"`, again)
	host(t, again, "env", "-u", "DIST", "TZ=Asia/Tokyo", "VERSION="+version, "SOURCE_DATE_EPOCH="+strings.TrimSpace(date), "ARCHS="+strings.Join(archs(), " "),
		"bash", "-ec", "umask 077\n"+page)
	a, b := sums(t, first), sums(t, again+"/dist")
	if want := 3*len(archs()) + 1; len(a) != want || len(b) != want {
		t.Errorf("the builds made %d and %d files, and should make %d", len(a), len(b), want)
	}
	for _, name := range slices.Sorted(maps.Keys(a)) {
		if a[name] != b[name] {
			t.Errorf("%s differs between two builds", name)
		}
	}
}

// lintian also finds a program of the wrong architecture.
func TestLintianHasNoComplaint(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	tier.Need(t, "lintian")
	for _, arch := range archs() {
		t.Log(host(t, "", "lintian", "--fail-on", "error,warning", packaged(t, "weir_*_"+arch+".deb")))
	}
}

// The three formats have the same files, and the program of their architecture.
func TestRPMHasWhatDebAndArchiveHave(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	tier.Need(t, "rpm", "dpkg-deb")
	for _, arch := range archs() {
		deb, tar := t.TempDir(), t.TempDir()
		host(t, "", "dpkg-deb", "--extract", packaged(t, "weir_*_"+arch+".deb"), deb)
		host(t, tar, "tar", "--strip-components=1", "-xzf", archive(t, arch))
		inRPM := host(t, "", "rpm", "--query", "--package", "--queryformat", "[%{FILEMODES:perms} %{FILEUSERNAME} %{FILEFLAGS:fflags} %{FILENAMES}\n]", rpm(t, arch))
		says(t, inRPM, "-rwxr-xr-x root  /usr/bin/weir\n", "-rw-r--r-- root cn /etc/weir/origin.yaml", "-rw-r--r-- root cn /etc/weir/edge.yaml",
			"-rw-r--r-- root cn /etc/weir/encoder.yaml", "-rw-r--r-- root cn /etc/weir/weir.yaml", "/usr/share/man/man1/weir-edge.1.gz", "/usr/share/doc/weir/docs/install.md", "/usr/share/weir/alerts.yml")
		for name := range strings.FieldsSeq(host(t, tar, "find", "bin", "etc", "lib", "libexec", "share", "-type", "f")) {
			if !strings.HasPrefix(name, "etc/") {
				name = "usr/" + name
			}
			if !strings.Contains(inRPM, " /"+name+"\n") {
				t.Errorf("%s: the .rpm lacks %s", arch, name)
			}
			name = strings.NewReplacer("site-functions", "vendor-completions", "LICENSE", "copyright").Replace(name)
			if _, err := os.Stat(filepath.Join(deb, name)); err != nil {
				t.Errorf("%s: the .deb lacks %s", arch, name)
			}
		}
		says(t, host(t, deb, "cat", "usr/share/doc/weir/licences.txt"), "The Go Authors", "github.com/quic-go/quic-go@", "hls.js")
		if out, _ := exec.Command("grep", "-rlE", "@(PREFIX|SYSCONFDIR|LOCALSTATEDIR)@", deb+"/etc", deb+"/usr/lib", deb+"/usr/libexec").Output(); len(out) > 0 {
			t.Errorf("placeholders are left in %s", out)
		}
		for _, program := range []string{deb + "/usr/bin/weir", tar + "/bin/weir"} {
			f, err := elf.Open(program)
			if err != nil {
				t.Fatal(err)
			}
			if want := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch]; f.Machine != want {
				t.Errorf("the program for %s is for %s", arch, f.Machine)
			}
			_ = f.Close()
		}
	}
}

// apt and dnf take each later build for an upgrade.
func TestVersionsAreValidAndRise(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	tier.Need(t, "git", "dpkg", "rpm")
	dir, last := t.TempDir(), "0"
	host(t, dir, "install", "-D", checkout(t)+"/deploy/package/version", "deploy/package/version")
	const prelude = `unset VERSION; export GIT_CONFIG_GLOBAL=/dev/null
		commit() { git add . && GIT_COMMITTER_DATE="$1 12:00:00 +0100" git -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m .; }
		release() { echo "$1 $(git rev-parse HEAD)" >>RELEASES; commit "$2"; git checkout -q HEAD~; }
	`
	f := func(change, want string) {
		t.Helper()
		got := strings.TrimSpace(host(t, dir, "sh", "-ec", prelude+change+"\ndeploy/package/version"))
		if !regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), "HASH", "[0-9a-f]{8}") + "$").MatchString(got) {
			t.Errorf("after %s: the version is %s, not %s", change, got, want)
		}
		host(t, "", "dpkg", "--compare-versions", last, "lt", got)
		if order := host(t, "", "rpm", "--eval", `%{lua:print(rpm.vercmp("`+last+`", "`+got+`"))}`); order != "-1\n" {
			t.Errorf("rpm does not sort %s before %s: %s", last, got, order)
		}
		last = got
	}
	f("echo 1.1.0 >RELEASES; export VERSION=1.1.0", "1.1.0")
	f("", "1.1.0+dev")
	f("echo 1.1.0+git20291231110000.19f3e6b4 >>RELEASES", "1.1.0+git20291231110000.19f3e6b4+dev")
	f("git init -q -b main; commit 2030-01-01", "1.1.0+git20300101110000.HASH")
	f("release 1.2.0-rc.1 2030-01-02", "1.2.0~rc.1")
	f("git checkout -q main", "1.2.0~rc.1+git20300102110000.HASH")
	f("release 1.2.0 2030-01-03", "1.2.0")
	f("git checkout -q main", "1.2.0+git20300103110000.HASH")
	f("echo >>deploy/package/version", "1.2.0+git20300103110000.HASH.dirty")
	f("export VERSION=v1.2.1", "1.2.1")
	says(t, host(t, dir, "sh", "-c", "! VERSION=nightly deploy/package/version"), "nightly is no version", "VERSION=1.2.0")
}

// make package does not ship a key file that lies in the checkout.
func TestASecretIsNotPackaged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	host(t, dir, "tar", "--strip-components=1", "-xzf", archive(t, runtime.GOARCH))
	says(t, host(t, checkout(t), "sh", "-ec", `mkdir "$0/checkout"; cp -r deploy docs *.md LICENSE "$0/checkout"; cd "$0/checkout"
		touch deploy/cdn/pull.key; ! deploy/package/tree ../tree ../bin/weir`, dir), "look like secrets", "deploy/cdn/pull.key")
}
