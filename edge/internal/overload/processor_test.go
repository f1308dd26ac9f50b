package overload

import (
	"testing"
	"time"
)

// A processorRun feeds a levelControl with samples of the processor.
type processorRun struct {
	levelControl
	now   time.Time
	usage Usage
}

// run returns the highest level while the process uses a share of the processor, and is behind for a share of the time.
func (r *processorRun) run(d time.Duration, used, behind float64) (highest int) {
	for range d / measureInterval {
		r.now = r.now.Add(measureInterval)
		r.usage.Processor = used
		r.usage.Backlog += time.Duration(behind * float64(measureInterval))
		_, level := r.step(r.now, r.usage)
		highest = max(highest, level)
	}
	return highest
}

// Only a lasting lack of processor time refuses viewers, and never those who watch.
func TestProcessorLevels(t *testing.T) {
	f := func(name string, d time.Duration, used, behind, limit float64, want int) {
		t.Helper()
		r := processorRun{usage: Usage{MaxProcessor: limit}}
		if level := r.run(d, used, behind); level != want || r.Refuses(Prefetch) {
			t.Errorf("%s: level %d refuses %v, want level %d", name, level, r.refused(), want)
		}
		r.run(10*time.Second, 0.1, 0)
		if r.Level.Load() != 0 || r.slowStart.on.Load() {
			t.Errorf("%s: the edge has not recovered", name)
		}
	}
	f("a burst", 5*time.Second, 1, 1, 1, 0)
	f("a burst on three listeners", 5*time.Second, 1, 3, 1, 0)
	f("busy", time.Minute, 0.65, 0.2, 1, 0)
	f("full", 9*time.Second, 1, 0, 1, 3)
	f("starved by other programs", time.Minute, 0.3, 1, 1, 3)
	f("far beyond a configured share", time.Minute, 1, 0, 0.5, 3)
	f("switched off", time.Minute, 1, 1, 0, 0)
}

// The players that were refused do not all get in at the moment when there is room for some.
func TestNewSessionsArePacedAfterAFullProcessor(t *testing.T) {
	r := processorRun{usage: Usage{MaxProcessor: 1}}
	f := func(after time.Duration, least, most int) {
		t.Helper()
		r.run(after, 0.75, 0)
		admitted := 0
		for admitted < 5000 && !r.Refuses(Joining) && r.slowStart.take() {
			admitted++
		}
		if admitted < least || admitted > most {
			t.Errorf("%d are admitted at once, want %d to %d", admitted, least, most)
		}
	}
	f(time.Minute, 5000, 5000)
	r.run(time.Minute, 1, 0)
	f(6*time.Second, 1, 1)
	f(20*time.Second, 8, 16)
	f(time.Minute, 5000, 5000)
}
