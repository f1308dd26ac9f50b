package tier

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// scratchRepository makes a new repository the working directory. The function that it returns runs a script there,
// in which "commit DATE" commits all files and "record VERSION" adds the last commit to RELEASES.
func scratchRepository(t *testing.T) (sh func(script string) string) {
	t.Helper()
	Need(t, "git", "tar")
	root, err := SourceRoot()
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	const prelude = `unset VERSION; export GIT_CONFIG_GLOBAL=/dev/null TZ=Asia/Tokyo
		commit() {
			git add .
			GIT_COMMITTER_DATE="$1 12:00:00 +0100" \
				git -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m .
		}
		record() { echo "$1 $(git rev-parse HEAD)" >>RELEASES; }
	`
	sh = func(script string) string {
		t.Helper()
		out, err := exec.Command("sh", "-ec", prelude+script, root).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	sh(`git init -q -b main; tar -c -C "$0" .gitattributes deploy/package/version | tar -x
		mkdir ui; printf '#!/bin/sh\nprintf released >"$0.out"' >ui/build; chmod +x ui/build
		echo /bin >.gitignore; commit 2020-01-01; record 1.0.0`)
	return sh
}

// An operator who sees a plain number runs exactly that release.
func TestOnlyARecordedCommitBuildsAsItsVersion(t *testing.T) {
	sh := scratchRepository(t)
	f := func(script, want string) {
		t.Helper()
		if got := sh(script + "\ndeploy/package/version"); got != want {
			t.Errorf("after %s: the version is %s, want %s", script, got, want)
		}
	}
	release := "+git20200102110000." + sh("commit 2020-01-02; git rev-parse HEAD")[:8]
	f("git tag v9.0.0", "1.0.0"+release)

	later := "1.1.0+git20200103110000." + sh("record 1.1.0; commit 2020-01-03; git rev-parse HEAD")[:8]
	f("", later)
	f(`git clone -q --depth 1 "file://$PWD" bin/shallow; cd bin/shallow`, later)
	f("git archive --prefix=bin/archive/ HEAD | tar -x; cd bin/archive", later)
	f("cd bin/shallow; rm -rf .git", "1.1.0+dev")
	f("cd bin/archive; export VERSION=v1.2.0-rc.1", "1.2.0~rc.1")
	f("git clone -q --no-tags . bin/clone; cd bin/clone; git checkout -q HEAD~; git branch -qD main", "1.1.0")
	f("cd bin/clone; echo >>RELEASES", "1.1.0"+release+".dirty")

	// A release without a number of its own.
	last := "1.1.0+git20200104110000." + sh("record " + later + "; commit 2020-01-04; git rev-parse HEAD")[:8]
	f("", last)
	f("git checkout -q main~", later)
	f("git checkout -q main~2", "1.1.0")
}

// A release without a number of its own is recorded with the version that the script prints.
func TestASnapshotAfterAReleaseCandidateCanBeRecorded(t *testing.T) {
	sh := scratchRepository(t)
	version := sh("record 1.1.0-rc.1; commit 2020-01-02; deploy/package/version")
	sh("record " + version)
	if last, err := LastRelease(); last.Version != version {
		t.Errorf("the last release is %q (%v), want %s", last.Version, err, version)
	}
}

// Otherwise make timing compares today's player with itself.
func TestAReleaseIsUnpackedWithItsOwnPages(t *testing.T) {
	Need(t, "npm")
	sh := scratchRepository(t)
	sh("rm -r ui; commit 2020-01-02")
	dir := t.TempDir()
	if err := Unpack("1.0.0", dir); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(filepath.Join(dir, "ui", "build.out")); string(got) != "released" {
		t.Errorf("the release has the pages %q (%v)", got, err)
	}
}

// A test must not get the binary of a commit that main has left.
func TestBinariesAreCachedByTheirCommit(t *testing.T) {
	sh := scratchRepository(t)
	commit := sh("git rev-parse HEAD")
	sh("mkdir -p bin/releases; touch bin/releases/weir-" + commit)
	for _, ref := range []string{"1.0.0", "main", commit[:7]} {
		if weir, err := Release(ref); filepath.Base(weir) != "weir-"+commit {
			t.Errorf("the binary of %s is %q (%v)", ref, weir, err)
		}
	}
	if _, err := Release("1.0"); err == nil || !strings.Contains(err.Error(), "neither a version") {
		t.Errorf("an unknown version: %v", err)
	}
	sh("echo 1.1.0 " + commit[:8] + " >>RELEASES")
	if _, err := Releases(); err == nil || !strings.Contains(err.Error(), "full hash") {
		t.Errorf("a short hash in RELEASES: %v", err)
	}
}

// A build takes minutes, and the upgrade tests all start with the last release.
func TestTestsThatStartTogetherBuildAReleaseOnce(t *testing.T) {
	Need(t, "npm")
	sh := scratchRepository(t)
	bin := sh(`mkdir bin; cd bin; pwd
		printf '#!/bin/sh\necho built >>"$0.log"; sleep 0.2; touch "$3"' >go; chmod +x go`)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	var tests sync.WaitGroup
	for range 3 {
		tests.Go(func() {
			if _, err := Release("1.0.0"); err != nil {
				t.Error(err)
			}
		})
	}
	tests.Wait()
	if got := sh("cat bin/go.log"); got != "built" {
		t.Errorf("the builds are %q, want one", got)
	}
}
