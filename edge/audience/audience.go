// Package audience counts who watches on an edge, and how well their players say it goes.
//
// It promises that a request of a viewer who plays steadily costs one lookup; that memory and
// metric series are bounded whatever clients send; and that neither metrics nor a [Snapshot] have an address, a
// token or a session's name. The same holds for the tallies of the history: see [Counter.TakeHistory].
//
// # What is counted of CMCD
//
//   - Time to the first frame (version 2): msd.
//   - Stalls (version 1 and 2): sta=r after sta=p, else bs. Starts, seeks and hidden pages (bg) do not
//     count, but version 1 cannot tell a seek from a stall.
//   - Their length (version 2): bsd, else the time until the next state: exact from events, to the next
//     request otherwise.
//   - Bitrate (version 1 and 2): br of video, every 10 s.
//   - Latency (version 2): ltc, every 10 s.
//   - Errors (version 2): ec, e=e or sta=f; one in 3 s at most.
//
// Waits above 10 minutes, latencies above an hour and bitrates above 1 Gbit/s are left out. An edge reads 4
// KiB of each parameter, field or record.
//
// Bytes are those of bodies that went out, also of a download that was cut; over HTTP/3 and for unusual
// requests the piece that was cut is left out. Headers, TLS and requests that are passed through are not in
// them.
package audience

import (
	"cmp"
	"context"
	"math/bits"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/cmcd"
	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
	"weir/token"
)

// Window is for how long after their last segment or part a viewer counts as watching.
const Window = 30 * time.Second

// Options configures a [Counter].
type Options struct {
	Edge       string                  // its name
	Country    func(netip.Addr) string // returns an ISO 3166-1 code or ""; nil: none is known
	Edges      func() int              // returns how many the cluster has, with this one; nil: 1
	MaxViewers int                     // that are remembered, at 700 to 950 bytes each; 0: 1,000,000
	Registerer prometheus.Registerer   // nil: metrics are kept but not registered

	// HarmlessPaths returns the paths of other servers below which metrics may name any directory; nil: there are none.
	HarmlessPaths func() []string
}

// A Counter keeps a session for each viewer and channel.
type Counter struct {
	opts      Options
	began     time.Time // sessions keep their times as durations since then
	metrics   *metrics
	channels  *channels
	errors    playerErrors
	unsettled unsettled
	cdns      cdnMeters
	playbacks playbacks
	arrivals  arrivals
	shards    [shards]shard
	latest    atomic.Pointer[Snapshot]
	responses

	entries, refusals attempts

	counting  sync.Mutex         // held by Count; guards the rest
	addresses int                // how many the last count found
	viewers   int                // likewise
	swept     time.Duration      // when it last looked through the attempts
	playing   map[uint64]playing // by device
	pauses    map[uint64]pause   // by title and device
	tallies   *tallies
}

// With more shards their locks too would have to be read from memory; with fewer a count would hold each for longer.
const shards = 64

type shard struct {
	mu    sync.Mutex
	table          // guarded by mu, with all that it holds
	turns []turn   // guarded by mu
	items []item   // of sessions that have changed their CDN; guarded by mu
	_     [32]byte // cache lines of its own
}

// New returns a Counter without any sessions.
func New(o Options) *Counter {
	o.MaxViewers = cmp.Or(o.MaxViewers, 1_000_000)
	if o.Edges == nil {
		o.Edges = func() int { return 1 }
	}
	c := &Counter{opts: o, began: time.Now(), metrics: newMetrics(o.Registerer), playing: map[uint64]playing{}, pauses: map[uint64]pause{}}
	c.tallies = newTallies(o.Edge, c.began)
	c.channels = newChannels(c.metrics)
	c.playbacks.began = c.began
	c.latest.Store(&Snapshot{Edge: o.Edge, At: c.began})
	return c
}

// A Request is a request that the edge has admitted.
type Request struct {
	Now     time.Time
	Path    string // without a token
	Suffix  string // is added to the name of the channel, where several hosts may have its path
	Kind    Kind
	Claims  *token.Claims // nil: the request needs no token
	Client  netip.Addr
	Header  *web.Header
	CMCD    cmcd.Data
	Catalog Catalog
	Foreign bool // the origin is not known to be weir's, so its directories may be secrets

	Delivery Delivery // of what the Segment stands for

	Reached Progress // of a video, with the Segment

	Entry   bool // players start a title with it: its multivariant playlist, its MPD, or its beginning as one response
	Steered bool // the Entry lets the player take all segments from another edge

	Rehearsal  bool  // the viewer is a test subscriber
	Subscriber bool  // Claims are those of a subscriber
	Created    int64 // when that was added, in Unix seconds

	// CDN names the one that sends the segments, if the request stands for them. Handout may be set until Record.
	CDN     string
	Handout Handout

	identity // set by Expect
}

// An identity says whose a request is.
type identity struct {
	known             bool
	prefix, rendition string
	eventful          bool // its CMCD may tell of more than steady playback
	needsSession      bool
	id                uint64 // of the session
}

// A Kind is what a request is for.
type Kind uint8

// The kinds of requests.
const (
	File     Kind = iota // anything but the following, and all that fails: it begins no channel
	Playlist             // it begins a channel, and makes nobody a viewer: a paused player reloads it too
	Segment              // or a part
	Event                // a record of an event report
)

// A Catalog knows what the renditions of channels are.
type Catalog interface {
	// HasPictures reports whether a segment is known to be of a video rendition. It does not block.
	HasPictures(path string) bool
}

// Expect may be called ahead of [Counter.Record], so that the processor reads the viewer's session from memory
// while the caller makes the response. Between the two the caller may not change r.Kind to any but File, nor whose request it is.
func (c *Counter) Expect(r *Request) {
	r.known = true
	r.prefix, r.rendition = split(r.Path)
	if r.Suffix != "" {
		r.prefix += r.Suffix
	}
	r.eventful, r.needsSession = false, false
	var sid uint64
	if r.CMCD.Present() {
		sid, r.eventful = r.CMCD.Skim()
	} else if r.Kind != Segment && !r.Entry {
		return
	}
	r.id, r.eventful = mix(xxhash.Sum64String(r.prefix), viewerOf(r, sid)), r.eventful || r.Kind == Event
	r.needsSession = r.Kind == Segment || r.eventful || r.CMCD.Present() && c.unsettled.of(r.id).Load() > 0
	if !r.needsSession {
		return
	}
	sh := &c.shards[r.id%shards]
	sh.mu.Lock()
	sh.expect(r.id)
	sh.mu.Unlock()
}

// Record notes a request. It returns the counter to which the bytes of the response are to be added.
func (c *Counter) Record(r *Request) web.ByteCounter {
	if !r.known {
		c.Expect(r)
	}
	r.known = false // the caller may use r again
	ch := c.channels.of(r.prefix)
	if ch == c.channels.other && (r.Kind == Playlist || r.Kind == Segment) {
		ch = c.channels.add(r.prefix, c.mayBeSecret(r), r.Now)
	}
	if r.Entry {
		c.enter(r, ch)
	}
	if !r.needsSession || r.Kind != Segment && ch == c.channels.other {
		return ch.bytesOf(r.Rehearsal)
	}
	now := r.Now.Sub(c.began)
	sh := &c.shards[r.id%shards]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	s := sh.find(r.id)
	if s == nil && (r.Kind == Segment || r.eventful) {
		s = c.begin(sh, ch, r)
	}
	if s == nil {
		return ch.bytesOf(r.Rehearsal)
	}
	prefetchLedger(s.ledger)
	if s.channel != ch {
		s.channel = ch
		s.ledger.total.Store(ch.bytesOf(s.rehearses))
	}
	s.lastSeen = now
	if now-s.last > Window && !s.player.inStall {
		s.watches = false // it plays elsewhere, though its events may still come here
	}
	if r.Kind == Segment && s.offloaded {
		s.bill(now)
	}
	if r.Kind == Segment && (s.reopens || !s.isPlaying(now)) {
		c.open(sh, s, r, now)
	}
	isWatched := r.Kind == Segment && s.fetched(now, r)
	if r.CDN != "" && r.Kind == Segment {
		if former := s.cdn.meter; former != nil && former.name != r.CDN {
			s.cdn.settle(r.Now, true)
			c.leaveCDN(sh, s)
		}
		c.offload(s, r, now)
	} else if isWatched {
		s.offloaded = false
	} else if r.Kind == Segment && s.offloaded {
		s.cdn.accompany(r)
		if r.Reached > 0 && !isSubtitles(r.Path) { // the audio keeps pace with the video that the CDN sends
			s.ledger.reached = r.Reached
		}
	}
	sample := isWatched && s.sampleDue(now)
	if sample || isWatched && s.watched < sampleInterval { // players in low latency begin with whole segments
		s.form = max(s.form, formOf(r))
	}
	if r.Reached > 0 && isWatched {
		s.ledger.reached = r.Reached
	}
	if r.CMCD.Present() && (sample || r.eventful || s.unsettled) {
		c.read(s, r, now)
	}
	return s.ledger
}

// mayBeSecret reports whether the log would hide a part of the directories that name a request's channel.
func (c *Counter) mayBeSecret(r *Request) bool {
	if !r.Foreign {
		return false
	}
	var harmless redact.Prefixes
	if c.opts.HarmlessPaths != nil {
		harmless = c.opts.HarmlessPaths()
	}
	playlist := strings.TrimSuffix(r.prefix, r.Suffix) + "/index.m3u8"
	return harmless.Path(playlist) != playlist
}

// Session returns the ID of a request's viewer and channel, and whether they have fetched a segment within [Window]. It
// counts nothing.
func (c *Counter) Session(r Request) (id uint64, playing bool) {
	r.Kind = Segment
	c.Expect(&r)
	sh := &c.shards[r.id%shards]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return r.id, sh.find(r.id).isPlaying(r.Now.Sub(c.began))
}

// ReloadsMPD reports whether a request for a channel's usual MPD is from a player that began with it on the edge. A viewer
// who began on a CDN plays another MPD, and so has started anew.
func (c *Counter) ReloadsMPD(r Request) bool {
	r.Kind = Segment
	c.Expect(&r)
	sh := &c.shards[r.id%shards]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	s := sh.find(r.id)
	if s == nil {
		return false
	}
	s.keepsMPD = s.isPlaying(r.Now.Sub(c.began)) && (s.keepsMPD || !s.offloaded)
	return s.keepsMPD
}

// begin makes a session, unless there are too many. Half of the room is kept for those who fetch segments. The
// caller holds sh.mu.
func (c *Counter) begin(sh *shard, ch *channel, r *Request) *session {
	room := c.roomForSessions()
	if r.Kind != Segment {
		room /= 2
	}
	if sh.used >= room {
		c.metrics.uncounted.Inc()
		return nil
	}
	s := session{id: r.id, channel: ch, site: siteOf(r.Client), viewer: viewerOfRequest(r, r.Now.Sub(c.began)), subscribes: r.Subscriber}
	s.viewer.subscription = subscriptionOf(r, ch)
	s.country, s.rehearses, s.ledger = c.countryOf(r), r.Rehearsal, &ledger{device: deviceOf(r)}
	s.ledger.total.Store(ch.bytesOf(r.Rehearsal))
	return sh.add(&s)
}

func (c *Counter) roomForSessions() int { return max(c.opts.MaxViewers/shards, 2) }

func (c *Counter) countryOf(r *Request) (code [2]byte) {
	if c.opts.Country != nil {
		copy(code[:], c.opts.Country(r.Client))
	}
	return code
}

func countryName(code [2]byte) string {
	if code[0] == 0 {
		return ""
	}
	return string(code[:])
}

// read reads what the player reports. The caller holds the mutex of the session's shard.
func (c *Counter) read(s *session, r *Request, now time.Duration) {
	report := r.CMCD.Read()
	if !report.Understood() {
		c.metrics.ignored.Inc()
		return
	}
	if !s.reports {
		s.reports, s.player.began = true, now
	}
	if code := s.player.take(&report, now, s.channel.playerMetrics()); code != "" {
		c.errors.add(PlayerError{At: r.Now, Channel: s.channel.name, Network: NetworkOf(s.site.addr()), Code: code})
		s.noteError(code, now)
	}
	c.unsettled.set(s, s.player.unsettled())
}

// viewerOf identifies a viewer in the same way on every edge: by the session of the token, else by that of CMCD,
// else by address and User-Agent.
func viewerOf(r *Request, sid uint64) uint64 {
	if t := r.Claims; t != nil && t.Session != "" {
		return mix(mix(xxhash.Sum64String(t.Signer()), xxhash.Sum64String(t.Subject)), xxhash.Sum64String(t.Session))
	}
	if sid != 0 {
		return sid
	}
	address := r.Client.As16()
	id := mix(xxhash.Sum64(address[:]), xxhash.Sum64String(r.Header.Get("User-Agent")))
	if r.Subscriber { // many share a carrier's address
		id = mix(id, xxhash.Sum64String(r.Claims.Subject))
	}
	return id
}

// deviceOf identifies a viewer's device in the same way on every edge. It does not go by the session of CMCD, which is a
// new one after each zap, nor by a subscriber's address, which may be a new one each day.
func deviceOf(r *Request) uint64 {
	t := r.Claims
	switch {
	case t == nil || t.Session != "":
		return viewerOf(r, 0)
	case r.Subscriber:
		return mix(xxhash.Sum64String(t.Subject), xxhash.Sum64String(r.Header.Get("User-Agent")))
	}
	return mix(viewerOf(r, 0), xxhash.Sum64String(t.Subject))
}

// mix makes one hash of two.
func mix(a, b uint64) uint64 {
	x := (bits.RotateLeft64(a, 23) ^ b) * 0x9e3779b97f4a7c15
	return x ^ x>>32
}

// split returns the prefix that all paths of a channel share, which is their first two directories, and the
// directory of the rendition below it.
func split(path string) (prefix, rendition string) {
	dir := path[:max(strings.LastIndexByte(path, '/'), 0)]
	end := 0
	for range 2 {
		if end == len(dir) {
			break
		}
		i := strings.IndexByte(dir[end+1:], '/')
		if i < 0 {
			return dir, ""
		}
		end += 1 + i
	}
	return dir[:end], dir[strings.LastIndexByte(dir, '/')+1:]
}

// Snapshot returns the latest count. It must not be changed.
func (c *Counter) Snapshot() *Snapshot { return c.latest.Load() }

// Run counts every 2 s until ctx is done, and every 5 s where that takes long.
func (c *Counter) Run(ctx context.Context) error {
	for pause := 2 * time.Second; ; {
		if !backoff.Sleep(ctx, loop.ToBeat(pause)) {
			return nil
		}
		start := time.Now()
		c.Count()
		pause = min(max(200*time.Since(start), 2*time.Second), 5*time.Second)
	}
}
