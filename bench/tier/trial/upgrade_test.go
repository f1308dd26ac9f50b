package trial

import (
	"bytes"
	"flag"
	"os/exec"
	"slices"
	"testing"

	"weir/bench/tier"
)

var upgradeFrom = flag.String("from", "",
	"what to upgrade from: a version, a commit, all, or earlier for the cases that do not run without this flag")

// beforeRecords is the last release without records and subscribers.
const beforeRecords = "83b6faa3f0178a8b44cacfd6a28b6f67f1af514c"

// An upgrade says which releases a test starts from.
type upgrade struct {
	applies func(old string) bool // whether that binary has what the test needs; nil: all have
	also    string                // the commit of a release that runs without -from, besides the last one
}

// run runs a parallel subtest for each release that -from selects, and passes it the path of that release's binary.
func (u upgrade) run(t *testing.T, test func(t *testing.T, old string)) {
	releases, err := tier.Releases()
	if err != nil {
		t.Fatal(err)
	}
	for _, ref := range u.selected(*upgradeFrom, releases) {
		commit, err := tier.Commit(ref)
		if err != nil {
			t.Fatal(err)
		}
		old, err := tier.Release(commit)
		if err != nil {
			t.Fatal(err)
		}
		if u.applies != nil && !u.applies(old) {
			if *upgradeFrom == "" {
				t.Errorf("%s does not seem to have the feature, so no upgrade of it is tested", ref)
			}
			t.Logf("%s is left out: it does not have the feature", ref)
			continue
		}
		t.Run(shortHash(commit), func(t *testing.T) {
			t.Parallel()
			test(t, old)
		})
	}
}

// selected returns the versions or commits for a value of -from.
func (u upgrade) selected(from string, releases []tier.RecordedRelease) []string {
	var usual, earlier []string
	for i, release := range releases {
		if i == len(releases)-1 || release.Commit == u.also {
			usual = append(usual, release.Version)
		} else {
			earlier = append(earlier, release.Version)
		}
	}
	switch from {
	case "":
		return usual
	case "earlier":
		return earlier
	case "all":
		return slices.Concat(earlier, usual)
	}
	return []string{from}
}

// shortHash is the name of a commit's subtests and specimens.
func shortHash(commit string) string { return commit[:8] }

// offers reports whether the help of a release's command has a word.
func offers(release, command, word string) bool {
	help, _ := exec.Command(release, command, "--help").CombinedOutput() // it fails without that command
	return bytes.Contains(help, []byte(word))
}

// make release runs the upgrade tests without -from, and with -from earlier.
func TestAReleaseRunsEachUpgradeOnce(t *testing.T) {
	releases := []tier.RecordedRelease{
		{Version: "1", Commit: "a"}, {Version: "2", Commit: "b"}, {Version: "3", Commit: "c"},
	}
	f := func(u upgrade, from string, want ...string) {
		t.Helper()
		if got := u.selected(from, releases); !slices.Equal(got, want) {
			t.Errorf("-from %q with %q selects %q, want %q", from, u.also, got, want)
		}
	}
	f(upgrade{}, "", "3")
	f(upgrade{}, "earlier", "1", "2")
	f(upgrade{also: "b"}, "", "2", "3")
	f(upgrade{also: "b"}, "earlier", "1")
	f(upgrade{also: "b"}, "all", "1", "2", "3")
	f(upgrade{also: "b"}, "main", "main")
}
