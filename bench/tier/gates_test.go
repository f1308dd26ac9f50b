package tier

import (
	"fmt"
	"testing"
)

// The rolling upgrades wait for what operators do.
func TestTheGatesAreReadFromTheManual(t *testing.T) {
	for machines, want := range map[string]string{"edges": "{[cluster status --check] }", "origins": "{[status] in sync}"} {
		if gate, err := UpgradeGate(machines); err != nil || fmt.Sprint(gate) != want {
			t.Errorf("%s: %v, %v", machines, gate, err)
		}
	}
}
