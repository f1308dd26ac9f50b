package hosts

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
)

// A recorder is a test whose failures are printed again after all tests. The logs of nodes and the
// output of other tests follow a failure, so that the end of the output would not name it.
type recorder struct {
	*testing.T
}

// failures are the messages of all recorders.
var failures failureList

type failureList struct {
	mu    sync.Mutex // guards lines
	lines []string
}

func (l *failureList) add(test, message string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, test+": "+strings.TrimSuffix(message, "\n"))
}

// print writes all failures, if there are any.
func (l *failureList) print(w io.Writer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lines) > 0 {
		fmt.Fprintf(w, "what failed:\n%s\n", strings.Join(l.lines, "\n"))
	}
}

// Error implements [testing.TB], as the others do that follow.
func (r recorder) Error(args ...any) {
	r.Helper()
	failures.add(r.Name(), fmt.Sprintln(args...))
	r.T.Error(args...)
}

func (r recorder) Errorf(format string, args ...any) {
	r.Helper()
	r.Error(fmt.Sprintf(format, args...))
}

func (r recorder) Fatal(args ...any) { r.Helper(); r.Error(args...); r.FailNow() }

func (r recorder) Fatalf(format string, args ...any) {
	r.Helper()
	r.Fatal(fmt.Sprintf(format, args...))
}
