package tier

import (
	"runtime"
	"syscall"
	"testing"
	"time"
)

// WithinCPU calls f, and fails the test if its goroutine has used more than this CPU time. Other work on the machine does
// not count. It is for a bound far above the usual cost, such as one that catches quadratic work.
func WithinCPU(t testing.TB, most time.Duration, f func()) {
	t.Helper()
	if Racing {
		most *= 10
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := threadTime(t)
	f()
	if used := threadTime(t) - before; used > most {
		t.Errorf("it took %v of CPU time, want at most %v", used, most)
	}
}

func threadTime(t testing.TB) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_THREAD, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
