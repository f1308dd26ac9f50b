package evening

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weir/bench/tier"
)

// inheritNoSettings removes all that would change weir's defaults from the environment, until the test ends. The runner
// of the tiers sets WEIR_IGNORE_MACHINE, and a developer's WEIR_ADMIN would send the commands to another node.
func inheritNoSettings(t *testing.T) {
	ofRuntime := []string{"GOMEMLIMIT", "GOGC", "GOMAXPROCS"}
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if !strings.HasPrefix(name, "WEIR_") && !slices.Contains(ofRuntime, name) {
			continue
		}
		t.Setenv(name, "") // its cleanup restores the value
		if err := os.Unsetenv(name); err != nil {
			t.Fatal(err)
		}
	}
}

// An evening that inherits the runner's settings passes where an operator's weir refuses viewers.
func TestAProcessInheritsNoSettings(t *testing.T) {
	inherited := map[string]bool{tier.IgnoreMachineKey: false, "WEIR_ADMIN": false, "GOMEMLIMIT": false, "WEIRD": true}
	for name := range inherited {
		t.Setenv(name, "1")
	}
	inheritNoSettings(t)
	env := exec.Command("weir").Environ()
	for name, want := range inherited {
		got := slices.ContainsFunc(env, func(variable string) bool { return strings.HasPrefix(variable, name+"=") })
		if got != want {
			t.Errorf("a process inherits %s: %v, want %v", name, got, want)
		}
	}
}
