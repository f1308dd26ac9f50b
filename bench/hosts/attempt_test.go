package hosts

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// An attempt is a run of a test of what takes place as time goes by. Where a machine is too busy
// for it, that is no fault of an edge: what fails in one attempt counts when it does in three.
type attempt struct {
	testing.TB

	mu       sync.Mutex // guards what follows
	failed   bool
	missed   []string
	cleanups []func()
}

// bestOfThree runs until nothing fails, three times at most. All runs are logged.
func bestOfThree(test *testing.T, run func(t testing.TB)) {
	t := recorder{test}
	t.Helper()
	for i := 1; ; i++ {
		a := &attempt{TB: t}
		done := make(chan struct{})
		go func() {
			defer close(done)
			defer a.end()
			run(a)
		}()
		<-done
		if !a.Failed() || t.Failed() {
			return
		}
		if i == 3 {
			t.Fatalf("each of three attempts failed, the last with:\n%s", a.misses())
		}
		t.Logf("attempt %d failed", i)
	}
}

// hard is the test itself, for what must not be in any attempt: wrong bytes, a playlist that lies.
func hard(t testing.TB) testing.TB {
	if a, ok := t.(*attempt); ok {
		return a.TB
	}
	return t
}

// misses are the messages with which the attempt failed.
func (a *attempt) misses() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return strings.Join(a.missed, "\n")
}

// end does what Cleanup was given, the last first.
func (a *attempt) end() {
	for {
		a.mu.Lock()
		n := len(a.cleanups)
		if n == 0 {
			a.mu.Unlock()
			return
		}
		f := a.cleanups[n-1]
		a.cleanups = a.cleanups[:n-1]
		a.mu.Unlock()
		f()
	}
}

// Cleanup implements [testing.TB], as the others do that follow.
func (a *attempt) Cleanup(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cleanups = append(a.cleanups, f)
}

func (a *attempt) Failed() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.failed
}

func (a *attempt) Fail() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failed = true
}

func (a *attempt) FailNow() { a.Fail(); runtime.Goexit() }

func (a *attempt) Error(args ...any) {
	a.Helper()
	a.Fail()
	what := strings.TrimSuffix(fmt.Sprintln(args...), "\n")
	a.Log("missed:", what)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.missed = append(a.missed, what)
}

func (a *attempt) Errorf(format string, args ...any) {
	a.Helper()
	a.Error(fmt.Sprintf(format, args...))
}
func (a *attempt) Fatal(args ...any) { a.Helper(); a.Error(args...); runtime.Goexit() }
func (a *attempt) Fatalf(format string, args ...any) {
	a.Helper()
	a.Fatal(fmt.Sprintf(format, args...))
}
