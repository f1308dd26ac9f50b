package synctest

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// On two processors each of these kills a binary with the race detector, though not in every run.
func TestTimersThatAreDueDoNotCrashTheDetector(t *testing.T) {
	f := func(wait func()) {
		t.Helper()
		Test(t, func(*testing.T) {
			var wg sync.WaitGroup
			for range 16 {
				wg.Go(func() {
					for range 5000 {
						wait()
					}
				})
			}
			wg.Wait()
		})
	}
	f(func() { <-time.After(0) })
	f(func() {
		fired := make(chan struct{})
		time.AfterFunc(0, func() { close(fired) })
		<-fired
	})
	f(func() {
		missed := time.After(time.Second)
		time.Sleep(2 * time.Second)
		<-missed
	})
}

// Tests with real sockets, and bubbles without the detector, keep all processors.
func TestOnlyABubbleUnderTheDetectorHasOneProcessor(t *testing.T) {
	const all = 3
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(all))
	want := all
	if racing {
		want = 1
	}
	Test(t, func(t *testing.T) {
		t.Cleanup(func() { // the last code that runs in a bubble
			if got := runtime.GOMAXPROCS(0); got != want {
				t.Errorf("%d processors in the bubble, want %d", got, want)
			}
		})
	})
	if got := runtime.GOMAXPROCS(0); got != all {
		t.Errorf("%d processors after the bubble, want %d", got, all)
	}
}

// A bubble that ends would give the processors back while another still runs.
func TestAParallelTestIsRefused(t *testing.T) {
	t.Parallel()
	defer func() {
		if said := fmt.Sprint(recover()); !strings.Contains(said, "t.Parallel") {
			t.Errorf("recovered %s, want a panic that names t.Parallel", said)
		}
	}()
	Test(t, func(*testing.T) {})
}
