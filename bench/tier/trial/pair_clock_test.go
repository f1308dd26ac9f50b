package trial

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var skew = flag.Duration("skew", 0, "by how much the second origin's clock is ahead, in whole seconds")

// buildSkewed returns a weir whose clock is so far ahead. A namespace can move only the monotonic clock, and Go does not
// read the time through the C library, so the build changes [time.Now].
func buildSkewed(t testing.TB, ahead time.Duration) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("build a weir with another clock: %v", err)
		}
	}
	root, err := exec.Command("go", "env", "GOROOT").Output()
	must(err)
	source := filepath.Join(strings.TrimSpace(string(root)), "src", "time", "time.go")
	text, err := os.ReadFile(source)
	must(err)
	const reads = "sec, nsec, mono := runtimeNow()\n"
	if !strings.Contains(string(text), reads) {
		must(fmt.Errorf("%s lacks %q", source, reads))
	}
	dir := t.TempDir()
	changed, overlay, weir := filepath.Join(dir, "time.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "weir")
	must(os.WriteFile(changed, []byte(strings.Replace(string(text), reads, fmt.Sprintf("%ssec += %d\n", reads, ahead/time.Second), 1)), 0o600))
	replace, err := json.Marshal(map[string]any{"Replace": map[string]string{source: changed}})
	must(err)
	must(os.WriteFile(overlay, replace, 0o600))
	if out, err := exec.Command("go", "build", "-overlay", overlay, "-o", weir, "../../../cmd/weir").CombinedOutput(); err != nil {
		must(fmt.Errorf("%w: %s", err, out))
	}
	return weir
}

// warnsOfClocks returns an error unless both origins name the difference.
func (s *site) warnsOfClocks() error {
	for i, by := range []time.Duration{s.plan.skew, -s.plan.skew} {
		var ready struct{ Warnings []string }
		if err := s.ask(s.origins[i], "/-/ready", &ready); err != nil {
			return err
		}
		if said := strings.Join(ready.Warnings, "\n"); !strings.Contains(said, "clock differs from this one's by "+by.String()) {
			return fmt.Errorf("%s warns of %q", s.origins[i].name, said)
		}
	}
	return nil
}
