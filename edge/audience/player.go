package audience

import (
	"time"

	"weir/edge/internal/cmcd"
)

const (
	// sameIncident is for how long further reports are taken for the same error, or for the same stall of a player
	// that has no states: the requests for audio, video and playlists each report it.
	sameIncident = 3 * time.Second
	// aftermath is for how long after a stall or a seek the flag bs still tells of that: it comes with the next segment.
	aftermath = 10 * time.Second
	// stallMemory is for how long after a stall a viewer counts as stalling.
	stallMemory = time.Minute
	// A player may report stallBurst stalls, and one more for each second.
	stallBurst = 5
)

// A player is what a session's player has reported. Times are the session's unless they say otherwise.
type player struct {
	began      time.Duration // its first report
	firstFrame time.Duration
	bitrate    int64
	latency    time.Duration
	observeAt  time.Duration // when bitrate and latency go into the histograms next

	state    byte          // 0: it has reported none
	plays    bool          // it has played since it began or sought: an empty buffer is a stall now
	byEvents bool          // it posts its changes of state, so those in its requests are ignored
	order    int64         // of the newest state: sn of a request, or ts of an event
	inStall  bool          // its state says that it stalls
	stallAt  time.Duration // since when: by the player's clock if byEvents
	told     time.Duration // until when bs tells of what is counted already

	stalls     int
	stalled    time.Duration // the lengths that are known
	lastStall  time.Duration
	unmeasured bool // the length of the last stall is not known yet

	errors    int
	lastError time.Duration
}

// unsettled reports whether the next request may end a start, a seek or a stall, and so has to be read.
func (p *player) unsettled() bool {
	return p.state != 0 && !p.byEvents && (p.inStall || !p.plays)
}

// stalling reports whether the viewer has had a stall lately.
func (p *player) stalling(now time.Duration) bool {
	return p.stalls > 0 && now-p.lastStall < stallMemory
}

// take takes a report. It returns the code of an error that is new.
func (p *player) take(r *cmcd.Report, now time.Duration, m *playerMetrics) (code string) {
	if r.FirstFrame > 0 && p.firstFrame == 0 {
		p.firstFrame, p.plays = r.FirstFrame, true
		m.firstFrame.Observe(r.FirstFrame.Seconds())
	}
	code = r.Error
	switch {
	case code != "":
	case r.Event == cmcd.Failure:
		code = "unnamed"
	case r.Event == cmcd.NoEvent && r.State == cmcd.Failed && p.state != cmcd.Failed && !p.byEvents:
		code = "fatal"
	}
	p.sample(r, now, m)
	if r.State != 0 && p.inOrder(r) {
		p.change(r, now, m)
	}
	if (r.Starved || r.Stalled > 0) && !r.Background {
		p.starved(r.Stalled, now, m)
	}
	if code == "" || p.errors > 0 && now-p.lastError < sameIncident {
		return ""
	}
	p.errors, p.lastError = p.errors+1, now
	m.errors.Inc()
	return code
}

// sample notes bitrate and latency. Each viewer has the same weight in the histograms, however often it reports.
func (p *player) sample(r *cmcd.Report, now time.Duration, m *playerMetrics) {
	if r.Bitrate > 0 {
		p.bitrate = r.Bitrate
	}
	if r.Latency > 0 {
		p.latency = r.Latency
	}
	if now < p.observeAt || p.bitrate == 0 && p.latency == 0 {
		return
	}
	p.observeAt = now + sampleInterval*9/10 // so that the next sample is never just too early
	if p.bitrate > 0 {
		m.bitrate.Observe(float64(p.bitrate))
	}
	if p.latency > 0 {
		m.latency.Observe(p.latency.Seconds())
	}
}

// inOrder reports whether a report has the player's newest state. Events overtake each other, and a blocking
// request is read only when it is answered.
func (p *player) inOrder(r *cmcd.Report) bool {
	switch {
	case r.Event == cmcd.StateChange && !p.byEvents && r.State == cmcd.Playing:
		return true // a page may post the first frame alone
	case r.Event == cmcd.StateChange && !p.byEvents:
		p.byEvents, p.order, p.stallAt = true, 0, r.Time
	case r.Event == cmcd.OtherEvent || r.Event == cmcd.Failure || p.byEvents != (r.Event != cmcd.NoEvent):
		return false
	}
	order := r.Sequence
	if p.byEvents {
		order = r.Time.Milliseconds()
	}
	if order < p.order && order > 1 { // a player that loads anew begins to count again
		return false
	}
	p.order = order
	return true
}

// change follows the player's state. Players also say that they rebuffer while they start or seek, which is no
// stall, and browsers slow down hidden pages.
func (p *player) change(r *cmcd.Report, now time.Duration, m *playerMetrics) {
	clock := now
	if p.byEvents {
		clock = r.Time
	}
	p.state = r.State
	switch {
	case r.State == cmcd.Rebuffering && !p.inStall && p.plays && !r.Background:
		p.inStall, p.stallAt = true, clock
		p.count(now, m)
	case p.inStall && r.State == cmcd.Rebuffering:
		p.lastStall = now
	case p.inStall:
		p.inStall, p.lastStall, p.told = false, now, now+aftermath
		if length := clock - p.stallAt; r.Stalled == 0 && length <= cmcd.MaxWait {
			p.measure(length, m)
		}
	}
	switch {
	case r.State == cmcd.Seeking || r.State == cmcd.Starting:
		p.plays, p.told = false, now+aftermath
	case r.State == cmcd.Playing:
		p.plays = true
	}
}

// starved takes the flag bs and the length bsd, which may tell of a stall that no state has shown.
func (p *player) starved(length, now time.Duration, m *playerMetrics) {
	known := p.inStall || p.byEvents || now < p.told || p.state != 0 && !p.plays || length > 0 && p.unmeasured && p.state == 0
	if !known {
		p.count(now, m)
		p.told = now + sameIncident
	}
	if !p.inStall {
		p.measure(length, m)
	}
}

func (p *player) count(now time.Duration, m *playerMetrics) {
	if p.stalls < stallBurst+int((now-p.began)/time.Second) {
		p.stalls, p.lastStall, p.unmeasured = p.stalls+1, now, true
		m.stalls.Inc()
	}
}

// measure notes the length of the last stall, unless it is known.
func (p *player) measure(length time.Duration, m *playerMetrics) {
	if length > 0 && p.unmeasured {
		p.stalled, p.unmeasured = p.stalled+length, false
		m.stallLength.Observe(length.Seconds())
	}
}
