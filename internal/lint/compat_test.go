package lint

import (
	"fmt"
	"regexp"
	"testing"
)

var (
	// compatMark begins a comment on code that exists only for the nodes of a release.
	compatMark = regexp.MustCompile(`COMPAT\(([^)]*)\)`)
	// releaseNumber matches the first two numbers of each version in RELEASES.
	releaseNumber = regexp.MustCompile(`(?m)^\d+\.\d+`)
)

// oldPeers finds the code for nodes of another release than the last numbered one.
func oldPeers(t *tree) (out []string) {
	numbers := releaseNumber.FindAllString(t.text("RELEASES"), -1)
	if len(numbers) == 0 {
		return []string{"RELEASES lists no release"}
	}
	last := numbers[len(numbers)-1]
	for _, file := range t.with(".go", ".ts", ".tsx") {
		t.lines(file, func(n int, line string) {
			if m := compatMark.FindStringSubmatch(line); m != nil && m[1] != last {
				out = append(out, fmt.Sprintf("%s:%d: delete the code for nodes of %s, since the last release is %s", file, n, m[1], last))
			}
		})
	}
	return out
}

func TestNoCodeIsForNodesBeforeTheLastRelease(t *testing.T) {
	const marked = "// COMPAT" + "(1.2): such an edge reads it\npackage a"
	complains(t, oldPeers, "a.go:1: delete the code for nodes of 1.2", "a.go", marked, "RELEASES", "1.2.0 x\n1.3.0 y\n")
	content(t, oldPeers, "a.go", marked, "RELEASES", "# 9.9\n1.1.0 x\n1.2.0 y\n1.2.0+git1 z\n")
	holds(t, oldPeers)
}
