package encoder

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
)

// A faultMonitor runs the detectors of an input, one at a time. Any goroutine may call command; only the one that
// reads the input calls start and wait.
type faultMonitor struct {
	// These never change. See [feedOptions].
	in       *input.Input
	tools    *ffmpeg.Tools
	limits   *ffmpeg.Limits
	faults   Faults
	assumed  Faults
	reported Faults

	loop    sync.WaitGroup
	running atomic.Pointer[[]string] // the detector's command; nil: none runs
	partial atomic.Bool              // the last result of [detector.isPartial]
}

// start runs a loop of checks in the background, unless no fault has a limit.
func (m *faultMonitor) start(ctx context.Context, loop func(context.Context)) {
	if m.faults != (Faults{}) || m.reported != (Faults{}) {
		m.loop.Go(func() { loop(ctx) })
	}
}

// wait blocks until that loop has ended.
func (m *faultMonitor) wait() { m.loop.Wait() }

// check runs one FFmpeg on a follower's chunks, and reports its result every second. It returns an error if FFmpeg
// exits early.
func (m *faultMonitor) check(ctx context.Context, x *follower, report func(fault string, now time.Time)) error {
	d := &detector{limits: m.faults, assumed: m.assumed, reported: m.reported, since: map[string]time.Duration{}}
	args := d.args(x)
	proc, err := ffmpeg.Start(ffmpeg.Options{
		Program: m.tools.Program,
		Sandbox: m.tools.Sandbox,
		Args:    args,
		Input:   true,
		Limits:  m.limits,
		Line:    func(l ffmpeg.Line) { d.parseLine(l, x.position()) },
	})
	if err != nil {
		return err
	}
	m.running.Store(new(commandOf(proc, args, m.in)))
	defer m.running.Store(nil)
	_ = proc.Out.Close()
	defer context.AfterFunc(ctx, proc.Kill)()
	var polling sync.WaitGroup
	polling.Go(func() {
		t := time.NewTicker(time.Second)
		defer t.Stop()
		for {
			select {
			case now := <-t.C:
				m.partial.Store(d.isPartial(x.position(), x.header))
				report(d.fault(x.position()), now)
			case <-proc.Ended():
				return
			}
		}
	})
	write(ctx, x, proc)
	over := ctx.Err() != nil || x.isEnded()
	proc.Kill()
	err = proc.Wait()
	polling.Wait()
	if over {
		return nil
	}
	return cmp.Or(err, errEnded)
}

// command returns that of the detector; nil: none runs.
func (m *faultMonitor) command() []string {
	if command := m.running.Load(); command != nil {
		return *command
	}
	return nil
}
