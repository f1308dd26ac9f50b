package threshold

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// An operator who looks a threshold up finds the one that edges use.
func TestTheReferenceHasEveryThreshold(t *testing.T) {
	var want []string
	for _, m := range regexp.MustCompile(`(?m)^\t\w+ += (\S+)(?: +// (.*))?$`).FindAllStringSubmatch(read(t, "threshold.go"), -1) {
		share, err := strconv.ParseFloat(m[1], 64)
		if err != nil {
			t.Fatal(err)
		}
		want = append(want, fmt.Sprintf("%.4g %% | %s", 100*share, m[2]))
	}
	_, section, _ := strings.Cut(read(t, "../../../docs/reference/load.md"), "\n### Thresholds of load\n")
	section, _, _ = strings.Cut(section, "\n#")
	var got []string
	for _, m := range regexp.MustCompile(`(?m)^\|[^|]*\| (\d.*) \|$`).FindAllStringSubmatch(section, -1) {
		got = append(got, m[1])
	}
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("load.md has\n%s\n\nand threshold.go has\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
