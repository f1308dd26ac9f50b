// Package live is the [media.Source] of a channel: its live window, and its past on disk.
//
// A publisher hands a [Playlist] one [Version] after the other, which never change. Each version is
// listed once, at the first request for it. Requests for what is not published yet
// (blocking playlist reload, preload hints) wait for it without a goroutine of the publisher.
//
// A hinted part that will not come is a 404 at once. A channel of whole segments offers blocking reload
// without parts.
//
// A rendition that arrives in chunks is published in parts (docs/internals/decisions/live-channels.md). Readers see
// only whole chunks, so an interrupted upload is a shorter segment. The open segment has its number from the first part
// on, and becomes a gap after a kill. Blocking requests wait for block_for and then get 503; the default is 9
// s, because players give up after 10 s.
package live

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
)

// EndedLife is for how long caches may show a playlist that ended: it could come back as
// another stream.
const EndedLife = time.Minute

// ReasonStalled is the reason of the error of requests that timed out because the encoder published
// nothing new. They are counted apart: the origin is not at fault.
const ReasonStalled = "no_new_segment"

// A Goal is a place in a rendition that a request waits for.
type Goal struct {
	MSN  uint64
	Part int // -1: the whole segment
	// hinted: it is the part of the preload hint, and the request waits until it is there or
	// will never be.
	hinted  bool
	orWhole bool // see [media.Query]
}

// String names the segment or part.
func (g Goal) String() string {
	if g.Part < 0 {
		return "segment " + strconv.FormatUint(g.MSN, 10)
	}
	return "part " + strconv.Itoa(g.Part) + " of segment " + strconv.FormatUint(g.MSN, 10)
}

// A Playlist is the live playlist of a rendition: its newest version, and the requests that wait for
// a later one.
type Playlist struct {
	name  string // of the rendition
	group *Group // of the channel's renditions
	m     *Metrics

	now     atomic.Pointer[Version]
	waiting atomic.Int64        // requests that wait
	removed []daterange.Removed // date ranges that it listed until lately, the oldest first; the publisher's

	mu       sync.Mutex // guards what follows
	barriers []*barrier
	over     bool // no request may wait any more
}

// A barrier is where requests wait that have the same goal and about the same deadline, so that a new
// part wakes only those that it is for, and one timer does for all of them. There are few barriers,
// as requests may only wait for the next few segments and parts.
type barrier struct {
	goal  Goal
	until time.Time // no request here has an earlier deadline, or one later by more than grain of its wait
	timer *time.Timer
	open  chan struct{} // closed when the goal is met, and when waiting ends with an error
	err   error         // set before open is closed
	n     int           // requests that wait; guarded by Playlist.mu
}

// grain is by which share of their wait the deadlines of requests at one barrier may differ: a request
// may time out so much before its own deadline.
const grain = 1.0 / 64

// NewPlaylist returns the playlist of a rendition that has not begun to publish: first is its version.
func NewPlaylist(name string, g *Group, m *Metrics, first *Version) *Playlist {
	c := &Playlist{name: name, group: g, m: m}
	c.now.Store(first)
	g.add(c)
	return c
}

// Latest returns the newest version.
func (c *Playlist) Latest() *Version { return c.now.Load() }

// Waiting returns how many requests wait.
func (c *Playlist) Waiting() int { return int(c.waiting.Load()) }

// Parked returns how many requests wait, and at how many barriers.
func (c *Playlist) Parked() (requests, barriers int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, at := range c.barriers {
		requests += at.n
	}
	return requests, len(c.barriers)
}

// Publish publishes next and wakes the requests that it is for. One goroutine at a time calls it.
func (c *Playlist) Publish(next *Version) {
	c.prepare(next)
	c.now.Store(next)
	var met []*barrier
	c.mu.Lock()
	keep := c.barriers[:0]
	for _, at := range c.barriers {
		if next.meets(at.goal) {
			met = append(met, at)
		} else {
			keep = append(keep, at)
		}
	}
	clear(c.barriers[len(keep):])
	c.barriers = keep
	c.mu.Unlock()
	for _, at := range met {
		at.timer.Stop()
		close(at.open)
	}
}

var (
	errTimeout  = errors.New("timed out waiting for the segment or part")
	errStopping = errors.New("the origin is stopping")
)

// Await returns the first version that meets g, now or later; errTimeout if there is none within the
// time given from since on, errStopping if no request may wait, and otherwise ctx's cause.
func (c *Playlist) Await(ctx context.Context, g Goal, since time.Time, within time.Duration) (*Version, error) {
	c.waiting.Add(1)
	defer c.waiting.Add(-1)
	for {
		s, at := c.enter(g, since, within)
		if at == nil {
			return s, nil
		}
		select {
		case <-at.open:
			if at.err != nil {
				return nil, at.err
			}
		case <-ctx.Done():
			c.leave(at)
			return nil, context.Cause(ctx)
		}
	}
}

// enter returns the newest version if it meets g, else the barrier to wait at.
func (c *Playlist) enter(g Goal, since time.Time, within time.Duration) (*Version, *barrier) {
	if s := c.now.Load(); s.meets(g) {
		return s, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// A version that is published from here on finds the barrier.
	s := c.now.Load()
	if s.meets(g) {
		return s, nil
	}
	if c.over {
		at := &barrier{open: make(chan struct{}), err: errStopping}
		close(at.open)
		return s, at
	}
	until := since.Add(within)
	for _, at := range c.barriers {
		if early := until.Sub(at.until); at.goal == g && early >= 0 && float64(early) <= grain*float64(within) {
			at.n++
			return s, at
		}
	}
	at := &barrier{goal: g, until: until, open: make(chan struct{}), n: 1}
	at.timer = time.AfterFunc(time.Until(until), func() { c.expire(at) })
	c.barriers = append(c.barriers, at)
	return s, at
}

// leave is called by a request that stops waiting at a barrier. The last one removes it.
func (c *Playlist) leave(at *barrier) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at.n--
	if at.n == 0 && c.remove(at) {
		at.timer.Stop()
	}
}

// expire times out the requests at a barrier, unless their goal was met meanwhile.
func (c *Playlist) expire(at *barrier) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.remove(at) {
		at.err = errTimeout
		close(at.open)
	}
}

// Dismiss ends all waiting, also of requests that are still to come.
func (c *Playlist) Dismiss() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.over = true
	for _, at := range c.barriers {
		at.timer.Stop()
		at.err = errStopping
		close(at.open)
	}
	c.barriers = nil
}

// remove removes a barrier, and reports whether there was one. The caller holds c.mu.
func (c *Playlist) remove(at *barrier) bool {
	i := slices.Index(c.barriers, at)
	if i < 0 {
		return false
	}
	c.barriers = slices.Delete(c.barriers, i, i+1)
	return true
}

// prepare sets what s takes from the versions before it, and describes its new segments.
func (c *Playlist) prepare(s *Version) {
	s.made, s.revision = time.Now(), c.Latest().revision
	if !s.continues(c.Latest()) {
		s.revision++
	}
	fresh := s.Window
	if s.revision == c.Latest().revision && len(fresh) > 0 && fresh[0].model.Location != nil { // it has only grown
		fresh = fresh[sort.Search(len(fresh), func(i int) bool { return fresh[i].model.Location == nil }):]
	}
	for _, seg := range fresh {
		if seg.model.Location == nil {
			seg.describe()
		}
	}
	if all := s.Ranges; len(s.Window) > 0 {
		s.Ranges = daterange.Within(all, s.Window[0].Date)
	} else {
		s.Ranges = nil
	}
	c.removed = daterange.RemovedLately(c.removed, c.Latest().Ranges, s.Ranges, s.made, hls.SkipUntil*s.TargetDuration())
	s.removed, s.lives = c.removed, s.livesOf()
	s.slip = c.Latest().slip.after(s)
}

// park waits for g, but no longer than within: then it returns 503. held is for how long it
// waited.
func (c *Playlist) park(ctx context.Context, g Goal, kind response.Kind, within time.Duration) (s *Version, held time.Duration, err error) {
	if s := c.Latest(); s.meets(g) {
		return s, 0, nil
	}
	since := time.Now()
	parked := c.m.parked[kind]
	parked.now.Inc()
	s, err = c.Await(ctx, g, since, within)
	held = time.Since(since)
	parked.now.Dec()
	parked.held.Observe(held.Seconds())
	switch {
	case errors.Is(err, errTimeout):
		e := response.Errorf(http.StatusServiceUnavailable, ReasonStalled, "%s: timed out after %v: the encoder publishes nothing new", g, within)
		e.RetryAfter = c.Latest().TargetDuration()
		return nil, held, e
	case errors.Is(err, errStopping):
		e := response.Errorf(http.StatusServiceUnavailable, "stopping", "%s: the origin is stopping", g)
		e.RetryAfter = time.Second
		return nil, held, e
	}
	return s, held, err
}

// awaitPart returns a part and its segment, and waits for it if playlists hint at it: "When processing
// requests for a URL or a byte range of a URL that includes one or more Partial Segments that
// are not yet completely available to be sent [...] the Server MUST refrain from transmitting
// any bytes belonging to a Partial Segment until all bytes of that Partial Segment can be
// transmitted" (HLSbis 6.2.6). A hint that comes to nothing is a 404 at once. held is for how long the request waited.
func (c *Playlist) awaitPart(ctx context.Context, p PartID) (seg *Segment, is *Part, held time.Duration, err error) {
	s := c.Latest()
	number, ok := dvr.NumberIn(p.Segment)
	if !ok {
		return nil, nil, 0, response.NoFile(p.String(), s.TargetDuration())
	}
	if msn, i, ok := s.Hint(); ok && msn == number && i == p.Index && s.NameOf(msn) == p.Segment {
		if s, held, err = c.park(ctx, Goal{MSN: number, Part: i, hinted: true}, response.Part, s.Block); err != nil {
			return nil, nil, held, err
		}
	}
	seg, is = s.partAt(number, p)
	if is != nil {
		return seg, is, held, nil
	}
	absent := &response.Refusal{Status: http.StatusNotFound, Reason: "no_such_part", Text: "no such part, or no more: " + response.Quote(p.String()), Keep: response.Soon}
	if s.Next <= number && number <= s.Next+maxAhead {
		// It may be there any moment: a request that comes too early, by mistake or on purpose, must
		// not have a cache tell those that are right that there is no such part.
		absent.Keep = 0
	}
	return nil, nil, held, absent
}

// Group is the playlists of a channel's renditions, by name.
type Group struct {
	all atomic.Pointer[map[string]*Playlist] // replaced, never changed
}

// add adds the playlist of a rendition. One goroutine at a time calls it.
func (g *Group) add(c *Playlist) {
	all := map[string]*Playlist{c.name: c}
	if was := g.all.Load(); was != nil {
		for name, x := range *was {
			if name != c.name {
				all[name] = x
			}
		}
	}
	g.all.Store(&all)
}
