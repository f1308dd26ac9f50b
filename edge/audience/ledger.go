package audience

import (
	"math"
	"strings"
	"sync/atomic"
	"time"

	"weir/edge/history"
	"weir/edge/internal/request"
	"weir/internal/format/dash"
	"weir/internal/protocol/lowlatency"
)

// This file says what a session adds to the history: once a minute, and when it ends.

const (
	// What one player can add in a minute, whatever it reports.
	mostStalls  = 30
	mostWaiting = time.Minute // of stalls, and for its first frame

	// Above manyViewers on all edges, one who goes on watching is among the distinct viewers of only one minute in markEvery.
	manyViewers = 20_000
	markEvery   = 10

	// longestPause is for how long a viewer may pause a video before the playback has ended.
	longestPause = 5 * time.Minute
	maxPauses    = 100_000
)

// A form is how a viewer plays. Where their requests show several, the highest holds.
type form uint8

const (
	noForm form = iota
	asHLS
	inLowLatency
	asDASH
	asMPEGTS
	asFile
	asCatchUp
)

func (f form) String() string {
	return [...]string{"", "hls", "low latency", "dash", "mpeg-ts", "file", "catch-up"}[f]
}

func formOf(r *Request) form {
	switch {
	case isCatchUp(r.Path):
		return asCatchUp
	case r.Delivery == AsFile:
		return asFile
	case r.Delivery == Endless:
		return asMPEGTS
	case request.IsMPD(r.Path), dash.IsSlot(r.Path):
		return asDASH
	case lowlatency.IsPart(r.Path):
		return inLowLatency
	}
	return asHLS
}

func isCatchUp(path string) bool {
	return strings.HasPrefix(path, "/live/") && request.IsRecorded(path)
}

// A Progress is the tenth of a video that a request reaches into, from 1 on; 0: not known.
type Progress uint8

// ProgressOf returns that of a share of a video's length.
func ProgressOf(share float64) Progress {
	if !(share > 0) {
		return 0
	}
	return Progress(min(math.Ceil(share*history.Tenths), history.Tenths))
}

// A ledger has what the history needs of a session. Responses add their bytes to it, also after the session has ended.
type ledger struct {
	total atomic.Pointer[atomic.Int64] // of the channel
	sent  atomic.Int64

	// The rest is guarded by the mutex of the session's shard.
	device   uint64
	opened   time.Duration // when its viewer last turned to it
	starts   int32         // that are not in the history yet
	started  bool          // it has had one
	reached  Progress
	fetched  bool // it has done so since it was last among the distinct viewers
	marked   bool // it has been among those
	hasFrame bool // its time to the first frame is in the history

	// How much of the session's sums is in the history.
	last, watched, stalled time.Duration
	bytes, cdnBytes        int64
	stalls, errors         int32
}

// Add implements [web.ByteCounter].
func (l *ledger) Add(n int64) int64 {
	l.total.Load().Add(n)
	return l.sent.Add(n)
}

func (s *session) traits() traits {
	return traits{title: s.channel.name, agent: s.viewer.player, site: s.site, country: s.country, form: s.form}
}

// settle returns what a session has added since the last call. Unless mark is set, it may leave its viewer out of the
// distinct ones. The caller holds the mutex of its shard.
func (s *session) settle(mark bool) item {
	l, p, sent := s.ledger, &s.player, s.ledger.sent.Load()
	it := item{traits: s.traits(), device: l.device, reports: s.reports, starts: int(l.starts),
		watched: s.watched - l.watched, bytes: sent - l.bytes, cdnBytes: s.cdn.bytes - l.cdnBytes, errors: p.errors - int(l.errors)}
	if s.watches { // else it plays elsewhere
		it.stalls = min(p.stalls-int(l.stalls), mostStalls)
		it.stalled = min(p.stalled-l.stalled, max(s.lastSeen-s.viewer.began, 0), mostWaiting)
	}
	if !l.hasFrame {
		it.firstFrame, l.hasFrame = min(p.firstFrame, mostWaiting), p.firstFrame > 0
	}
	if (s.offloaded || it.cdnBytes > 0) && s.cdn.meter.name != AutoscaledEdges {
		it.cdn = s.cdn.meter.name
	} else {
		it.cdnBytes = 0 // autoscaled edges count their own
	}
	l.fetched = l.fetched || s.last != l.last || it.watched > 0 || s.watches && !l.marked
	if l.fetched && (mark || !l.marked || l.starts > 0) {
		it.counts, l.fetched, l.marked = true, false, true
	}
	l.last, l.watched, l.stalled, l.bytes, l.cdnBytes = s.last, s.watched, p.stalled, sent, s.cdn.bytes
	l.starts, l.stalls, l.errors = 0, int32(p.stalls), int32(p.errors)
	return it
}

// leaveCDN keeps for the history what a session has had from its CDN, before it counts the bytes of another. The caller
// holds sh.mu.
func (c *Counter) leaveCDN(sh *shard, s *session) {
	if !s.rehearses && len(sh.items) < c.roomForSessions() {
		sh.items = append(sh.items, s.settle(true))
	}
	s.ledger.cdnBytes = 0
}

// A pause is a video that its viewer has stopped fetching.
type pause struct {
	traits
	reached Progress
	since   time.Duration
}

// book adds a session's part of the running minute to the items. The caller holds the mutex of its shard.
func (n *count) book(s *session, ended bool) {
	if s.rehearses {
		return
	}
	l := s.ledger
	it := s.settle(ended || n.stopping || !n.isLarge || (l.device+uint64(n.tallies.minute/60))%markEvery == 0)
	switch {
	case l.reached == 0, !ended && !(n.stopping && l.reached == history.Tenths): // it goes on, if need be at another edge
	case l.reached < history.Tenths && len(n.pauses) < maxPauses:
		n.pauses[attemptOf(s.channel.prefix, l.device)] = pause{s.traits(), l.reached, n.now}
	default:
		it.reached, l.reached = l.reached, 0
	}
	n.items = append(n.items, it)
}

// endPauses ends the playbacks that nobody has gone on with.
func (n *count) endPauses() {
	for key, p := range n.pauses {
		if n.stopping || n.now-p.since >= longestPause-Window {
			n.tallies.add(&item{traits: p.traits, reached: p.reached})
			delete(n.pauses, key)
		}
	}
}
