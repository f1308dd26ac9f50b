package playout

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/media"
)

// minWindow is how many segments a playlist lists at least: three target durations, also of the shortest programmes.
const minWindow = 14

// A channel airs one schedule. Requests read its history; only its planner replaces it.
type channel struct {
	*common
	name            string
	segmentDuration segmentDuration
	dvr             time.Duration
	window, depth   int64 // segments that are listed, and that can be fetched
	reader          reader
	cache           programmeCache
	versions        versions
	woken           chan struct{}

	config   atomic.Pointer[Channel]
	history  atomic.Pointer[history]   // nil: nothing has been on the air
	remade   atomic.Pointer[time.Time] // as [succession.Made]
	warnings atomic.Pointer[problem.List]
	highest  atomic.Int64 // of the segments that the clock has made due
	floor    atomic.Int64 // live playlists list no segment before it
	tried    atomic.Bool  // the schedule has been worked out
	listed   atomic.Bool  // players may know its numbers
	listing  sync.Mutex   // held to set listed, and to replace a history while listed is false

	// In a pair.
	settings   atomic.Pointer[settings]
	restored   atomic.Pointer[past]   // of the journal, until there is a history; nil: it has not been read
	programmes atomic.Pointer[string] // as in a channelState
	started    atomic.Bool            // it waits for the other origin no more, and has read the programmes that are due
	untaken    atomic.Pointer[error]  // why the other's history could not be taken
}

func newChannel(shared *common, name string, cfg Channel) *channel {
	p := segmentDurationOf(cfg.Segment)
	c := &channel{common: shared, name: name, segmentDuration: p, dvr: cfg.DVR, window: max(minWindow, p.from(millisOf(cfg.Window))), reader: reader{origin: shared.opts.Source, segmentDuration: p},
		woken: make(chan struct{}, 1)}
	c.depth = max(2*c.window+2, c.window+p.from(millisOf(cfg.Retention)), p.from(millisOf(cfg.DVR))) // HLSbis 6.2.2
	c.cache.reader, c.cache.programmes = c.reader, map[string]*cachedProgramme{}
	c.versions.live, c.versions.spans, c.versions.shown = map[string]*version{}, map[string]*version{}, map[string]*media.Listing{}
	c.versions.starts = map[string]*version{}
	c.configure(&cfg)
	c.remade.Store(new(time.Time))
	c.warnings.Store(new(problem.List))
	c.programmes.Store(new(string))
	return c
}

func (c *channel) configure(cfg *Channel) {
	c.config.Store(cfg)
	c.settings.Store(settingsOf(cfg))
}

// last returns the newest segment that is listed. A clock that is set back by a little makes it stall.
func (c *channel) last() int64 {
	for {
		was, n := c.highest.Load(), c.segmentDuration.listed(time.Now())
		if n <= was && c.segmentDuration.at(was-n) < 600*second {
			return was
		}
		if c.highest.CompareAndSwap(was, n) {
			return n
		}
	}
}

// firstOwn returns the number before which the history is that of a removed channel of this name. That is kept for its
// numbers, which must go on. The first playlists reach back a window, also on an origin whose clock is a little behind.
func (c *channel) firstOwn() int64 {
	made := c.made()
	if made.IsZero() || made.After(time.Now()) || c.opts.Backdate {
		return math.MinInt64
	}
	return c.segmentDuration.listed(made) - c.window - 2
}

// oldest returns the first segment that can be fetched while last is the newest.
func (c *channel) oldest(last int64) int64 { return max(last-c.depth, c.firstOwn()) }

func (c *channel) setHistory(h *history) {
	c.history.Store(h)
	c.revision.Add(1)
}

func (c *channel) wake() {
	loop.Wake(c.woken)
}

// toList returns the history for a media playlist. From then on its numbers are never replaced.
func (c *channel) toList() *history {
	if !c.listed.Load() {
		c.listing.Lock()
		defer c.listing.Unlock()
		c.listed.Store(true)
	}
	return c.history.Load()
}
