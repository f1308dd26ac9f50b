package encoder

import (
	"cmp"
	"context"
	"errors"
	"io"
	"syscall"
	"time"

	"weir/encoder/input"
	"weir/internal/base/backoff"
)

// The backoff before an input is reopened or a run restarted. It doubles with each failure, and resets after a stable
// period.
const (
	minBackoff        = 500 * time.Millisecond
	maxBackoff        = 10 * time.Second
	backoffResetAfter = 30 * time.Second
)

// run reads until ctx is done, or a file is over.
func (f *feed) run(ctx context.Context) {
	defer f.end()
	reopened := false // the last reading was restarted without backoff; twice in a row is a failure
	for wait := time.Duration(0); ctx.Err() == nil; {
		began := time.Now()
		var err error
		if f.in.Kind == input.Publish {
			err = f.readPublisher(ctx)
		} else {
			err = f.read(ctx, nil)
		}
		cutOff := f.wasCutOff(err, time.Now())
		f.reset()
		f.monitor.wait()
		if ctx.Err() != nil {
			return
		}
		reopened = errors.Is(err, errStreamsChanged) && !reopened
		if reopened || errors.Is(err, errRecode) {
			continue
		}
		if errors.Is(err, errRecheck) {
			backoff.Sleep(ctx, HangUp)
			continue
		}
		if isSourceChange(err) && time.Since(began) > time.Second {
			f.journal.noteChange("source changed: reopening the input", err.Error())
			continue
		}
		if err == nil && f.in.Ends() && (f.memory.isFinite() || f.in.Kind == input.File) {
			f.noteOver()
			f.journal.notePlayed()
			return
		}
		if f.in.Kind == input.Publish && !f.publishers.hasKept() { // no backoff: reconnecting is up to the publisher
			f.journal.notePublisherEnd(err)
			if err != nil {
				f.noteFailure(err)
			}
			continue
		}
		if err == nil {
			f.noteEnd()
			err = errors.New("the source ended")
		}
		wait = nextBackoff(wait, time.Since(began))
		if cutOff {
			wait = 0
		}
		f.noteFailure(err)
		f.journal.noteRetry(err, wait)
		if !backoff.Sleep(ctx, wait) {
			return
		}
	}
}

// nextBackoff returns the backoff after a reading that lasted so long. last is the one before it; 0: there was none.
func nextBackoff(last, lasted time.Duration) time.Duration {
	if lasted > backoffResetAfter {
		return minBackoff
	}
	return backoff.Next(last, minBackoff, maxBackoff)
}

// cutOffAfter is how long a stream must have been live for its server's hanging up to need no backoff.
const cutOffAfter = 10 * time.Second

// wasCutOff reports whether the current reading, which has ended with err, was a live stream by HTTP whose server has
// hung up. Some providers do that every 20 s. Their backlog bridges the hole only if the next request comes at once.
func (f *feed) wasCutOff(err error, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	hungUp := err == nil || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
	return hungUp && f.shouldBeLive && f.content.isLiveSince(now.Add(-cutOffAfter))
}

// readPublisher waits for a publisher, and runs one reading of its stream.
func (f *feed) readPublisher(ctx context.Context) error {
	s, isNew := f.publishers.next(ctx)
	if s == nil {
		return nil
	}
	if isNew {
		f.memory.noteListing(input.Listing{}) // what the last publisher needed may only cost this one quality and ad breaks
		f.launcher.forgetReader()
	}
	defer context.AfterFunc(ctx, s.end)() // only its disconnection ends a read from a stalled publisher
	err := f.read(ctx, s)
	endedByWeir := errors.Is(err, errStreamsChanged) || errors.Is(err, errRecode) || errors.Is(err, errStalled)
	if s.failure == nil && (endedByWeir || isSourceChange(err)) {
		f.publishers.keep(s)
	} else {
		s.end()
	}
	if errors.Is(err, errReplaced) {
		return nil
	}
	return cmp.Or(s.failure, err)
}

// begin records the start of a reading, which cancel ends.
func (f *feed) begin(cancel context.CancelCauseFunc) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.attempts.begin(cancel)
	f.fanout.offerTexts(nil)
	f.fanout.offerRelay(nil)
	f.fanout.offerSplices(nil)
}

// reopen has a live input read anew, if the follower is of its current reading.
func (f *feed) reopen(x *follower, why error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fanout.isLive() && f.fanout.header() == x.header && !f.in.Paced() {
		f.attempts.abort(why)
	}
}

// reset ends all followers and drops the buffer, at the end of a reading.
func (f *feed) reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.attempts.end()
	f.fanout.reset()
	f.liveness.reset()
	f.content.reset()
	f.journal.forgetDrift()
}

func (f *feed) noteFailure(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.attempts.fail(err)
}

func (f *feed) noteOver() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.attempts.finish()
}

// end disconnects a publisher that was kept for the next reading, and clears the status.
func (f *feed) end() {
	f.publishers.dropKept()
	f.memory.forgetHLS()
	f.memory.noteWhole(response{})
	f.mu.Lock()
	defer f.mu.Unlock()
	f.attempts.forgetError() // the status is closed, not resting
	f.launcher.forgetReader()
}
