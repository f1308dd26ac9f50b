package audience

import (
	"net/netip"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/edge/internal/cmcd"
)

const (
	// sampleInterval is how often a viewer's bitrate and latency are read.
	sampleInterval = 10 * time.Second
	// sameIncident is for how long further reports are taken for the same stall or error: the requests for sound,
	// pictures and playlists each tell of it, and an event report once more.
	sameIncident = 3 * time.Second
	// stallMemory is for how long after a stall a viewer counts as stalling.
	stallMemory = time.Minute
)

// A session is one viewer of one channel. Its times are durations since the Counter began.
type session struct {
	channel *channel
	heard   time.Duration // its last request that was looked at

	watches   bool          // it has fetched a segment
	pictures  bool          // rendition is known to have pictures
	country   [2]byte       // zero: not known
	last      time.Duration // its last segment
	watched   time.Duration // the time between its segments
	billed    time.Duration // how much of that was added to the channel's
	rendition string        // that it watches
	own       uint64        // a hash of rendition
	beside    uint64        // likewise of the one that it fetches beside it, as a rule the sound
	sampleAt  time.Duration // when its bitrate and latency are read next

	client netip.Addr
	player *player // nil: it sends no CMCD
}

// A player is what a session's player has reported.
type player struct {
	firstFrame time.Duration
	bitrate    int64
	latency    time.Duration
	observeAt  time.Duration // when bitrate and latency go into the histograms next

	stalls      int
	stalled     time.Duration // all that were measured
	lastStall   time.Duration
	unmeasured  bool          // the length of the last stall is not known yet
	rebuffering time.Duration // when an event said that it began, by the player's clock; 0: it plays

	errors    int
	lastError time.Duration
}

// fetched notes a request for a segment of a rendition. It reports whether that is the rendition that the viewer
// watches: the last one with pictures, if the playlists or the player say which have some.
func (s *session) fetched(now time.Duration, rendition string, r *Request) bool {
	if s.watches && now > s.last && now-s.last <= Window {
		s.watched += now - s.last
	}
	s.watches, s.last = true, max(s.last, now)
	hash := xxhash.Sum64String(rendition)
	known := hash == s.own || hash == s.beside
	if known && (s.pictures || now < s.sampleAt) {
		return hash == s.own
	}
	pictures := r.Catalog != nil && r.Catalog.HasPictures(r.Path) || r.CMCD.Present() && r.CMCD.Read().Pictures
	if !pictures && (s.pictures || known) {
		if !known {
			s.beside = hash
		}
		return hash == s.own
	}
	if !s.pictures && hash != s.own {
		s.beside = s.own
	}
	s.rendition, s.own, s.pictures = s.channel.rendition(rendition), hash, pictures
	return true
}

// sampleDue reports whether it is time to read the viewer's bitrate and latency.
func (s *session) sampleDue(now time.Duration) bool {
	if now < s.sampleAt {
		return false
	}
	s.sampleAt = now + sampleInterval
	return true
}

// report takes what the player says. It returns the code of an error that is new.
func (s *session) report(r *cmcd.Report, now time.Duration) (code string) {
	if s.player == nil {
		s.player = new(player)
	}
	p, m := s.player, s.channel.playerMetrics()
	if r.FirstFrame > 0 && p.firstFrame == 0 {
		p.firstFrame = r.FirstFrame
		m.firstFrame.Observe(r.FirstFrame.Seconds())
	}
	p.sample(r, now, m)
	p.stall(r, now, m)
	if code = r.Error; code == "" && r.State == 'f' {
		code = "fatal"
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

// stall counts a stall once, and its length once: as the player states it, or from the events around it.
func (p *player) stall(r *cmcd.Report, now time.Duration, m *playerMetrics) {
	length, during := r.Stalled, p.rebuffering > 0
	switch {
	case r.State == 'r' && !during && !r.Background:
		p.rebuffering = r.Time
	case r.State != 'r' && r.State != 0 && during && r.Time > 0:
		if since := r.Time - p.rebuffering; length == 0 && since < 10*time.Minute {
			length = since
		}
		p.rebuffering, p.lastStall = 0, now
	}
	if r.Background { // browsers slow down hidden pages
		return
	}
	if r.Starved || r.State == 'r' || r.Stalled > 0 && !p.unmeasured {
		if !during && (p.stalls == 0 || now-p.lastStall >= sameIncident) {
			p.stalls, p.unmeasured = p.stalls+1, true
			m.stalls.Inc()
		}
		p.lastStall = now
	}
	if length > 0 && p.unmeasured {
		p.stalled, p.unmeasured = p.stalled+length, false
		m.stallLength.Observe(length.Seconds())
	}
}

// stalling reports whether the viewer has had a stall lately.
func (p *player) stalling(now time.Duration) bool {
	return p.stalls > 0 && now-p.lastStall < stallMemory
}
