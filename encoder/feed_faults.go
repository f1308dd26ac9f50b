package encoder

import (
	"cmp"
	"context"
	"time"

	"weir/internal/base/backoff"
)

// detect keeps a detector running on the feed until ctx is done or the reading ends.
func (f *feed) detect(ctx context.Context) {
	for ctx.Err() == nil {
		x := f.join(time.Now(), false)
		if x == nil { // no video key frame is buffered yet
			backoff.Sleep(ctx, tick)
			continue
		}
		err := f.monitor.check(ctx, x, f.noteFault)
		f.forgetFault()
		f.leave(x)
		if err == nil { // the source has changed, or the reading is over
			continue
		}
		f.journal.noteDetectorFailure(err, maxBackoff)
		if !backoff.Sleep(ctx, maxBackoff) {
			return
		}
	}
}

// noteFault records the detector's result, and logs changes.
func (f *feed) noteFault(fault string, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	was := f.liveness.noteFault(fault, now)
	f.journal.noteFault(was, fault)
}

// forgetFault lets an input without a detector count as healthy.
func (f *feed) forgetFault() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.liveness.forgetFault()
}

// fault returns what is wrong with the frames of the input; "": nothing is.
func (f *feed) fault() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return cmp.Or(f.content.fault(), f.liveness.currentFault())
}
