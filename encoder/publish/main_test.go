package publish

import (
	"testing"

	"go.uber.org/goleak"
)

// Neither the package nor the libraries leave a goroutine behind.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}
