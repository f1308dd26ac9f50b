package encoder

import (
	"cmp"
	"time"

	"weir/encoder/ladder"
	"weir/internal/format/cmaf"
)

// A condition is a snapshot of an input's health.
type condition struct {
	open    bool          // it is being read, or about to be
	live    bool          // the current reading has delivered media
	ready   bool          // a key frame is buffered, so a run can start
	quiet   time.Duration // time since the last frame
	healthy time.Duration // duration of uninterrupted delivery
	fault   bool          // it is black, frozen, silent or a substitute
	partial bool          // but viewers still get its video or its audio: see [Channel.Assumed]
	failing bool          // its last reading failed
	over    bool
	fresh   bool // the channel has not opened it, or did so within openGrace

	substitute bool // it delivers a clip, or only the audio of a channel that has video
	audioOnly  bool
}

func (f *feed) condition(now time.Time) condition {
	f.mu.Lock()
	defer f.mu.Unlock()
	substitute := f.content.fault() != ""
	return condition{
		open:    f.attempts.isOpen(),
		live:    f.fanout.isLive(),
		ready:   f.fanout.isReady(),
		quiet:   f.liveness.quietFor(now),
		healthy: f.liveness.healthyFor(now),
		fault:   f.liveness.givesWay() || substitute,
		partial: f.liveness.givesWay() && f.monitor.partial.Load() && !substitute || f.content.mayBeMeant(),
		failing: f.attempts.isFailing(),
		over:    f.attempts.isOver(),

		substitute: substitute,
		audioOnly:  f.content.audioOnly,
	}
}

func (f *feed) status() InputStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.shown == "" {
		f.shown = f.in.String()
	}
	restarts, lastError := f.attempts.failures()
	s := InputStatus{
		Input:    f.shown,
		State:    "closed",
		Fault:    cmp.Or(f.content.fault(), f.liveness.currentFault()),
		Rate:     f.video.bitRate(),
		Restarts: restarts,
		Error:    cmp.Or(f.publishers.lastRefusal(), lastError),
		Detector: f.monitor.command(),
		Health:   f.health.Report(),
		Tracks:   f.journal.unusedStreams(),
	}
	s.Notes, s.Repairs = f.journal.report()
	s.Command, s.Said = f.launcher.report()
	switch {
	case f.attempts.isOver():
		s.State = "played"
	case f.fanout.isReady():
		s.State = "ready"
		s.Error = ""
	case f.attempts.isOpen():
		s.State = "opening"
	case f.attempts.isFailing():
		s.State = "resting"
	}
	return s
}

// failures returns how many readings have failed, and the error of the last one unless frames have arrived since.
func (f *feed) failures() (count int, lastError string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.attempts.failures()
}

// mayCopy reports whether the input's video can be the top rendition.
func (f *feed) mayCopy(segment time.Duration) bool { return f.whyUncopied(segment) == "" }

// whyUncopied returns why the input's video cannot be the top rendition; "": it can.
func (f *feed) whyUncopied(segment time.Duration) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.video.judge(f.fanout.header(), segment)
	return f.video.whyUncopied()
}

// refuseCopy rules out the input's video as the top rendition.
func (f *feed) refuseCopy(why string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.video.refuseCopy(why)
}

// isCopied reports whether viewers get the video as it is, or may when it goes on air.
func (f *feed) isCopied() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fanout.isCopied()
}

// media describes the tracks of a follower.
func (f *feed) media(x *follower) *ladder.Media {
	f.mu.Lock()
	first := f.fanout.buffered()
	uncopied := f.video.whyUncopied()
	f.mu.Unlock()
	m := describe(x.header, first, uncopied)
	if m.Video != nil {
		m.Video.Obstacle = f.obstacle()
	}
	return m
}

// obstacle returns why browsers cannot start to play the video, as far as is known yet.
func (f *feed) obstacle() cmaf.Obstacle {
	f.mu.Lock()
	defer f.mu.Unlock()
	return cmp.Or(f.video.obstacle, f.video.profile)
}
