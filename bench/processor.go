package bench

import (
	"os/exec"
	"strings"
)

// NoProcessorLimit returns the line of an edge's config that lets a benchmark fill the processor without being refused.
// It is empty if the program is a release of weir that lacks the limit. An empty program stands for this release.
func NoProcessorLimit(program string) string {
	const line = "overload: {processor_percent: 0}\n"
	if program == "" {
		return line
	}
	check := exec.Command(program, "check", "--kind=edge", "--quiet", "/dev/stdin")
	check.Stdin = strings.NewReader("listen: 127.0.0.1:0\norigins: [http://127.0.0.1:8080]\n" + line)
	out, err := check.CombinedOutput()
	if err != nil && strings.Contains(string(out), "processor_percent") { // any other error shows when the edge starts
		return ""
	}
	return line
}
