package trial

import (
	"bytes"
	"flag"
	"os/exec"
	"testing"

	"weir/bench/tier"
)

var upgradeFrom = flag.String("from", "", "the version or commit to upgrade from, in the place of the last release")

// released returns the path of the last release's binary, and the name of its specimens.
func released(t *testing.T) (weir, specimen string) {
	t.Helper()
	last, err := tier.LastRelease()
	must(t, err)
	if *upgradeFrom != "" {
		last.Commit, err = tier.Commit(*upgradeFrom)
		must(t, err)
	}
	weir, err = tier.Release(last.Commit)
	must(t, err)
	return weir, specimenName(last)
}

// offers reports whether the help of a release's command has a word.
func offers(release, command, word string) bool {
	help, _ := exec.Command(release, command, "--help").CombinedOutput() // it fails without that command
	return bytes.Contains(help, []byte(word))
}
