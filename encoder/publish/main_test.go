package publish

import (
	"testing"

	"go.uber.org/goleak"
)

// Neither the package nor the libraries leave a goroutine behind. gosrt's client sometimes does, and only tests use it.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/datarhei/gosrt.DialWithContext.func1"))
}
