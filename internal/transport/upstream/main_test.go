package upstream

import (
	"flag"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// Tests that are parallel here wait for a clock and not for a core. What is said with
	// -parallel counts all the same: it is read later.
	_ = flag.Set("test.parallel", "12")
	goleak.VerifyTestMain(m)
}

// soon is how long a test waits for what takes a moment on a quiet machine. What never
// happens fails all the same; what a busy machine does late does not.
const soon = 30 * time.Second
