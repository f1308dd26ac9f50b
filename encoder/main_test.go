package encoder

import (
	"flag"
	"testing"
)

// TestMain runs more tests at once than a small machine has processors: they mostly wait for media in real time.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "5"); err != nil { // the command line is parsed later, and wins
		panic(err)
	}
	m.Run()
}
