// Package synctest is testing/synctest, made safe under the race detector.
//
// The runtime of Go 1.26 keeps one race context for all timers of a bubble. A timer that is
// already due (a tick that passed while its goroutine was busy, a wait of zero) runs on the thread
// that comes upon it, with no lock on that context: see unlockAndRun in runtime/time.go. When two
// threads do so at once they corrupt the detector's memory, and the test binary dies with SIGSEGV
// or "ThreadSanitizer: CHECK failed" (https://go.dev/issue/78156). Such timers are correct Go, and
// memberlist has them too, so under the detector a bubble gets one processor. The detector still
// finds data races: it goes by what orders two accesses, not by whether they overlap.
//
// This package can go when TestTimersThatAreDueDoNotCrashTheDetector passes many times on an idle
// machine with -race and without the call of GOMAXPROCS in Test.
package synctest

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// Test runs f in a bubble with a fake clock, as [synctest.Test] does. It panics in a parallel test.
func Test(t *testing.T, f func(*testing.T)) {
	t.Helper()
	// GOMAXPROCS holds for the whole process, so no other test may run meanwhile. Setenv is how
	// package testing is told so; nothing reads the variable.
	t.Setenv("SYNCTEST_NOT_PARALLEL", "1")
	if racing {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	synctest.Test(t, f)
}

// Wait blocks until every other goroutine of the bubble is durably blocked, as [synctest.Wait] does.
func Wait() { synctest.Wait() }
