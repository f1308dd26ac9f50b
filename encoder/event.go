package encoder

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"weir/encoder/input"
	"weir/encoder/ladder"
)

// Outside the time of its event a channel has no run, so that no origin receives anything. It may still read its inputs:
// a publisher stays connected, and the operator can preview them.
const (
	// warmUp is how long before the start weir connects to a source, so that it is there in time.
	warmUp = 30 * time.Second
	// pullAfterEnd is how long after the end weir keeps reading a source that it has connected to.
	pullAfterEnd = 2 * time.Minute
	// waitForExtraTime is how long after the end a publisher may be connected, and a file keeps its position.
	waitForExtraTime = 30 * time.Minute
	// startSlack allows for the error of a frame's date.
	startSlack = 100 * time.Millisecond
)

// A channel that is set up leastLate after its start has been restarted or moved. A start that is more than mostLate
// before its file came to this machine was left in the settings by another event.
const leastLate, mostLate = 15 * time.Second, 24 * time.Hour

// joinLate has the file of an event that has started play from where it would be now. It is for a new channel.
func (c *channel) joinLate(now time.Time) {
	if len(c.sources) == 0 || c.sources[0].in.Kind != input.File || now.Sub(c.Start) <= leastLate {
		return
	}
	arrived := now
	var file unix.Stat_t
	if unix.Stat(c.sources[0].in.FileName(), &file) == nil { // FFmpeg reports a file that is missing
		arrived = time.Unix(file.Ctim.Unix()) // a copy may keep the time of modification
	}
	if arrived.Sub(c.Start) < mostLate {
		c.sources[0].began.Store(new(c.Start))
	}
}

// An ending is the task that ends a channel for its viewers.
type ending struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// isWanted reports whether the channel should be on air, and ends it when its event is over. The caller holds c.mu.
func (c *channel) isWanted(ctx context.Context, now time.Time, workers *sync.WaitGroup) bool {
	switch {
	case c.over:
		return false
	case !c.End.IsZero() && !now.Before(c.End):
		c.log.Info("event reached its end time: ending the channel")
		c.end(ctx, c.End, workers)
		return false
	}
	return !c.Stopped && !now.Before(c.Start)
}

// end has EXT-X-ENDLIST published once all runs have drained. The caller holds c.mu.
func (c *channel) end(ctx context.Context, at time.Time, workers *sync.WaitGroup) {
	ctx, cancel := context.WithCancel(ctx)
	done, out := make(chan struct{}), c.out
	c.over, c.ending = true, ending{cancel, done}
	workers.Go(func() {
		defer close(done)
		defer cancel()
		c.runs.Wait()
		out.Finish(ctx, at)
	})
}

// reschedule gives the channel new times. The caller holds c.mu.
func (c *channel) reschedule(start, end time.Time) {
	if c.over && !(start.Equal(c.Start) && end.Equal(c.End)) {
		c.rescheduled = true
	}
	for _, s := range c.sources {
		if !start.Equal(c.Start) {
			s.began.Store(nil)
		}
		if c.over && !start.Equal(c.Start) && s.in.Waits() { // another event plays the file from its beginning
			s.close()
		}
	}
	c.Start, c.End = start, end
}

// reopen lets a channel go on that has received new times after its end. Its inputs stay open. Origins take what it
// publishes next for a new stream, as after a restart.
func (c *channel) reopen(ctx context.Context) {
	c.mu.Lock()
	due, ending := c.rescheduled, c.ending
	c.mu.Unlock()
	if !due {
		return
	}
	ending.cancel()
	<-ending.done
	c.stopUploads()
	c.mu.Lock()
	c.out, c.published = c.out.Successor(), ladder.Published{}
	c.over, c.rescheduled = false, false
	c.mu.Unlock()
	c.startUploads(ctx)
}

// standBy takes the channel off the air, and reads those inputs that have to be ready. The caller holds c.mu.
func (c *channel) standBy(ctx context.Context, now time.Time, workers *sync.WaitGroup) {
	c.endRuns()
	for i, s := range c.sources {
		if c.keepsReady(i, now) && c.mayConnect(s, standby, now) {
			s.open(ctx, now, workers)
		} else {
			s.close()
		}
	}
}

// keepsReady reports whether an input is read while the channel is off the air. The caller holds c.mu.
func (c *channel) keepsReady(index int, now time.Time) bool {
	s := c.sources[index]
	isOpen, sinceEnd := s.cancel != nil, now.Sub(c.End)
	switch {
	case c.rescheduled: // the next step knows
		return isOpen
	case c.Stopped, c.played, s.in.Kind == input.Slate, c.over && sinceEnd > waitForExtraTime:
		return false
	case s.in.Listens():
		return true
	case s.in.Waits():
		return c.over && isOpen
	case index > 1, index == 1 && c.Cold:
		return false
	case now.Sub(c.previewed) < previewLinger:
		return true
	case c.over:
		return isOpen && sinceEnd < pullAfterEnd
	}
	return !s.in.Paced() && c.Start.Sub(now) < warmUp // a stored programme would lose its beginning
}

// isRehearsal reports whether a run's frame of that date is from before the start, which viewers must not see. The caller
// holds c.mu.
func (c *channel) isRehearsal(r *run, date time.Time) bool {
	return c.sources[r.index].openedAt.Before(c.Start) && date.Before(c.Start.Add(-startSlack))
}
