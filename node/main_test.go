package node

import (
	"os"
	"testing"

	"weir/bench/tier"
)

func TestMain(m *testing.M) {
	tier.IgnoreMachine()
	os.Exit(m.Run())
}
