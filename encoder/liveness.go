package encoder

import "time"

// liveness tracks whether an input delivers usable frames, and since when. feed.mu guards it.
type liveness struct {
	gap      time.Duration // a longer pause between frames restarts healthySince
	reported Faults        // those for which the channel does not fail over

	healthySince time.Time // start of uninterrupted delivery; zero: no frames arrive
	last         time.Time // when the last frame arrived, or when the next paced chunk is due
	paused       bool      // the input is a file that waits to go on air
	fault        string    // black, frozen or silent, as the detector reports; "": none
}

// begin records that a reading starts to deliver.
func (l *liveness) begin(now time.Time) {
	l.healthySince = now
	l.last = now
}

// arrive records a chunk. Only the leading track ends a stall, since audio may go on without the video.
func (l *liveness) arrive(now time.Time, leading bool) {
	if l.isInterrupted(now) {
		l.healthySince = now
	}
	if leading {
		l.last = now
	}
}

// expect keeps the time until at from counting as a stall.
func (l *liveness) expect(at time.Time) { l.last = at }

// pause keeps the time until resume from counting as a stall.
func (l *liveness) pause() { l.paused = true }

func (l *liveness) resume() {
	if l.paused {
		l.last = time.Now()
	}
	l.paused = false
}

// noteFault records the detector's result, and returns the one before.
func (l *liveness) noteFault(fault string, now time.Time) (was string) {
	was = l.fault
	gaveWay := l.givesWay()
	l.fault = fault
	if gaveWay && !l.givesWay() {
		l.healthySince = now
	}
	return was
}

// forgetFault drops the result of a detector that has ended.
func (l *liveness) forgetFault() { l.fault = "" }

// reset records the end of a reading. The time since its last frame goes on counting.
func (l *liveness) reset() {
	l.healthySince = time.Time{}
	l.fault = ""
	l.paused = false
}

// quietFor returns the time since the last frame.
func (l *liveness) quietFor(now time.Time) time.Duration {
	if l.last.IsZero() || l.paused {
		return 0
	}
	return now.Sub(l.last)
}

// healthyFor returns the duration of uninterrupted delivery.
func (l *liveness) healthyFor(now time.Time) time.Duration {
	if l.healthySince.IsZero() {
		return 0
	}
	return now.Sub(l.healthySince)
}

// givesWay reports whether the input has a fault for which the channel fails over.
func (l *liveness) givesWay() bool { return l.fault != "" && l.reported.limit(l.fault) == 0 }

func (l *liveness) isInterrupted(now time.Time) bool { return now.Sub(l.last) > l.gap }
func (l *liveness) isPaused() bool                   { return l.paused }
func (l *liveness) currentFault() string             { return l.fault }
