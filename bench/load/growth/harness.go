package main

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"testing"
)

// A harness lets a measurement use the fixtures of the tests. It has only the methods that those call.
type harness struct {
	testing.TB

	cleanups []func()
	err      error
}

// withFixtures runs f as a test is run, and returns why it failed.
func withFixtures(f func(testing.TB)) error {
	h := &harness{}
	run := func(step func()) { // Fatal ends the goroutine
		done := make(chan struct{})
		go func() {
			defer close(done)
			step()
		}()
		<-done
	}
	run(func() { f(h) })
	for _, cleanup := range slices.Backward(h.cleanups) {
		run(cleanup)
	}
	return h.err
}

// Helper implements [testing.TB].
func (h *harness) Helper() {}

// Cleanup implements [testing.TB].
func (h *harness) Cleanup(f func()) { h.cleanups = append(h.cleanups, f) }

// Failed implements [testing.TB].
func (h *harness) Failed() bool { return h.err != nil }

// Logf implements [testing.TB].
func (h *harness) Logf(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

// Errorf implements [testing.TB].
func (h *harness) Errorf(format string, args ...any) {
	h.err = errors.Join(h.err, fmt.Errorf(format, args...))
}

// Fatalf implements [testing.TB].
func (h *harness) Fatalf(format string, args ...any) {
	h.Errorf(format, args...)
	runtime.Goexit()
}

// Fatal implements [testing.TB].
func (h *harness) Fatal(args ...any) { h.Fatalf("%s", fmt.Sprint(args...)) }

// TempDir implements [testing.TB].
func (h *harness) TempDir() string {
	dir, err := os.MkdirTemp("", "weir-growth-")
	if err != nil {
		h.Fatal(err)
	}
	h.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
