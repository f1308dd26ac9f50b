package encoder

import (
	"errors"
	"slices"
	"time"

	"weir/encoder/input"
	"weir/encoder/internal/fragment"
)

// The faults of an input that delivers something in place of the channel.
const (
	notLive      = "not live"
	withoutVideo = "without video"
)

// How long such an input is read before weir requests it again. Its server may only send the channel to a new request.
const (
	recheckOffAir = 10 * time.Second
	recheckOnAir  = 30 * time.Second
)

// backupWait is how long a channel that starts waits for a backup, if its input may not deliver the channel.
const backupWait = openGrace / 2

var errRecheck = errors.New("the input is requested again, since it does not deliver the channel")

// content tracks whether the frames of an input are those of its channel. feed.mu guards it.
type content struct {
	// Of the current reading.
	since     time.Time // its first chunk; zero: it has had none
	clip      clipKind
	audioOnly bool

	wasLive      bool // an earlier reading was no clip
	hadVideo     bool // and it has had video
	hasEnded     bool // an earlier reading has reached the source's end
	expectsVideo bool // the channel is known to be no radio station
}

// fault returns notLive or withoutVideo; "": neither applies.
func (c *content) fault() string {
	switch {
	case c.clip != noClip:
		return notLive
	case c.audioOnly && c.expectsVideo:
		return withoutVideo
	}
	return ""
}

// mayBeMeant reports whether a clip may be a film that the operator wants to play.
func (c *content) mayBeMeant() bool { return c.clip != noClip && !c.wasLive && !c.hasEnded }

// isDue reports whether the input should be requested again. A film that is on air is played to its end.
func (c *content) isDue(onAir bool, now time.Time) bool {
	switch {
	case c.fault() == "":
		return false
	case onAir:
		return (c.clip == noClip || c.wasLive) && now.Sub(c.since) > recheckOnAir
	}
	return now.Sub(c.since) > recheckOffAir
}

func (c *content) isLiveVideo() bool { return !c.since.IsZero() && c.clip == noClip && !c.audioOnly }

// isLiveSince reports whether the reading has delivered the channel from before a time on.
func (c *content) isLiveSince(t time.Time) bool {
	return !c.since.IsZero() && c.since.Before(t) && c.fault() == ""
}

// reset records the end of a reading.
func (c *content) reset() {
	c.wasLive = c.wasLive || !c.since.IsZero() && c.clip == noClip
	c.hadVideo = c.hadVideo || c.isLiveVideo()
	c.since, c.clip, c.audioOnly = time.Time{}, noClip, false
}

// judge records what a reading is about to deliver.
func (f *feed) judge(h *fragment.Header, clip clipKind) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c, now := &f.content, time.Now()
	was := c.fault()
	audioOnly := h.Video() < 0
	c.hadVideo = c.hadVideo || audioOnly && c.isLiveVideo()
	if c.since.IsZero() {
		c.since = now
	}
	c.clip, c.audioOnly = clip, audioOnly
	if clip == replayed { // the reading before only seemed live
		c.wasLive, c.hadVideo = false, false
	}
	if was != "" && c.fault() == "" {
		f.liveness.begin(now)
	}
}

// noteEnd records that a reading has reached the end of its source.
func (f *feed) noteEnd() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.content.hasEnded = true
}

// hasVideo reports whether the input has live video, or has had some. That outlasts the viewers of a channel on demand.
func (f *feed) hasVideo() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.content.hadVideo || f.content.isLiveVideo()
}

// expectVideo says whether audio alone is a fault.
func (f *feed) expectVideo(expects bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.content.expectsVideo = expects
}

// recheck has an input that does not deliver the channel requested again, if that is due.
func (f *feed) recheck(onAir bool, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.content.isDue(onAir, now) && !f.in.Listens() {
		f.attempts.abort(errRecheck)
	}
}

// isStream reports whether an input is meant to have the channel live. The operator's own media say nothing about that.
func isStream(in *input.Input) bool { return in.Kind == input.Publish || in.URL() != "" && !in.Ends() }

// judgeContents finds out from all inputs and the lists whether the channel has video, unless its ladder says that. The caller holds c.mu.
func (c *channel) judgeContents(now time.Time) {
	showsVideo := slices.ContainsFunc(c.sources, func(s *source) bool { return s.isStream && s.hasVideo() })
	hasVideo := c.followsSource() && (showsVideo || c.env.isTelevision != nil && c.env.isTelevision(c.Name))
	for i, s := range c.sources {
		if s.isStream {
			s.expectVideo(hasVideo)
			s.recheck(c.isRunning(i), now)
		}
	}
	if r := c.current; r != nil && c.followsSource() && !hasVideo && r.feed.fault() == notLive {
		c.published.Height = 0 // a clip does not turn a radio station into television
	}
}

// followsSource reports whether it depends on the inputs if the channel has video.
func (c *channel) followsSource() bool { return c.Ladder.Copies() && !c.Ladder.AudioOnly() }

// isRunning reports whether an input is on air, or about to be.
func (c *channel) isRunning(i int) bool {
	return slices.ContainsFunc([]*run{c.current, c.next}, func(r *run) bool { return r != nil && r.index == i && !isOver(r) })
}

// isDoubtful reports whether a channel that starts should look at its backups before it takes an input. Players do not
// follow from audio to video. A radio station is looked at only once.
func (c *channel) isDoubtful(i int, state []condition) bool {
	mayLackVideo := state[i].audioOnly && !c.wasRadio && c.followsSource() && c.sources[i].isStream
	return c.current == nil && (state[i].substitute || mayLackVideo)
}

// awaitsBackup reports whether the channel keeps a doubtful input off the air, since another one is being opened.
func (c *channel) awaitsBackup(i int, state []condition, now time.Time) bool {
	if !c.isDoubtful(i, state) {
		return false
	}
	for j, s := range c.sources {
		opening := s.cancel != nil && !state[j].ready && !state[j].failing && now.Sub(s.openedAt) < backupWait
		if j != i && opening && s.in.URL() != "" {
			return true
		}
	}
	return false
}
