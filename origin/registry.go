package origin

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/seglog"
	"weir/internal/web"
	"weir/origin/internal/archive"
	"weir/origin/internal/daterange"
	"weir/origin/internal/dvr"
	"weir/origin/internal/pair"
	"weir/origin/internal/paths"
	"weir/origin/internal/playback"
	"weir/origin/internal/recording"
	"weir/origin/internal/remux"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/origin/internal/uploads"
)

// A registry has the channels of an origin: it creates, restores and removes them.
type registry struct {
	environment
	opts Options

	texts     atomic.Int64 // bytes of pushed playlists that are kept
	lastEpoch atomic.Int64 // the newest epoch, as a number

	rules    atomic.Pointer[rules]
	channels atomic.Pointer[map[string]*channel]  // replaced under mu, never changed
	closed   atomic.Pointer[map[string]time.Time] // when channels ended of which only the name is left; likewise
	gone     map[string]pair.Standing             // deleted channels, for the peer; guarded by mu
	mu       sync.Mutex

	link *pair.Link // nil: the origin is alone

	store    *recording.Store   // nil: memory only
	recorded *recording.Metrics // of the store; there without one, too
	owners   *recording.Owners  // of its recordings
	reader   *recording.Reader  // of media on disk
	turns    recording.Turns    // in which channels sync their logs to disk
	archive  *archive.Archive   // nil: there is no bucket
	pasts    *dvr.Cache         // DVR playlists
	lost     map[string]bool    // channels whose log cannot be opened: they are not recorded. Never changed after New
}

// channel returns the channel of that name, nil if there is none.
func (reg *registry) channel(name string) *channel { return (*reg.channels.Load())[name] }

// create returns the channel that t names, and creates it if there is none.
func (reg *registry) create(t target) (*channel, error) {
	if c := reg.channel(t.channel); c != nil {
		return c, nil
	}
	c, begins, err := reg.add(t)
	if begins {
		reg.opts.Log.Info("channel begins", "channel", t.channel, "publisher", t.publisher)
	}
	return c, err
}

// add does the part of create that needs the lock. begins: the channel is new.
func (reg *registry) add(t target) (c *channel, begins bool, err error) {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	all := *reg.channels.Load()
	if c := all[t.channel]; c != nil {
		return c, false, nil
	}
	if err := reg.checkOpen(t); err != nil {
		return nil, false, err
	}
	if err := reg.checkNewChannel(t, all); err != nil {
		return nil, false, err
	}
	recorded := reg.store != nil && !reg.lost[t.channel]
	if c = reg.newChannel(t.channel, t.publisher, time.Now(), recorded); reg.link != nil {
		c.pub.stateAt = reg.gone[c.name].StateAt // what the operator decided before then is done with
		c.pairUp(reg.link, time.Now())
	}
	if recorded {
		c.mu.Lock() // the recorder calls the channel from now on
		c.pub.recorder = reg.store.Record(reg.recording(c.name, c.pub.epoch), c, nil)
		c.pub.recordChannel()
		c.mu.Unlock()
	}
	reg.replaceChannels(func(m map[string]*channel) { m[t.channel] = c })
	return c, true, nil
}

// checkNewChannel returns an error if t's publisher may not create the channel. all are the existing ones.
func (reg *registry) checkNewChannel(t target, all map[string]*channel) error {
	if _, named := reg.rules.Load().named[t.channel]; reg.opts.NamedOnly && !named && !t.encoder {
		return response.Errorf(http.StatusNotFound, reasonUnknown, "channel %s: there is no such channel, and publishers may not begin one (name it under channels, or set ingest.create)", t.channel)
	}
	if len(all) >= reg.opts.MaxChannels {
		e := response.Errorf(http.StatusServiceUnavailable, reasonChannels, "channel %s: there are %d channels already (ingest.max_channels)", t.channel, len(all))
		e.RetryAfter = 10 * time.Second
		return e
	}
	most := t.limits.Channels
	if most <= 0 {
		return nil
	}
	n := 0
	for _, c := range all {
		if c.by == t.publisher {
			n++
		}
	}
	if n >= most {
		e := response.Errorf(http.StatusServiceUnavailable, reasonOwn, "channel %s: publisher %s has %d channels already (channels in ingest.keys_file)", t.channel, t.publisher, n)
		e.RetryAfter = 10 * time.Second
		return e
	}
	return nil
}

// checkOpen returns an error if the channel that t names takes no uploads, since the operator ended or removed
// it.
func (reg *registry) checkOpen(t target) error {
	state := StateLive
	if c := reg.channel(t.channel); c != nil {
		state = c.pub.State()
	} else if _, ok := (*reg.closed.Load())[t.channel]; ok {
		state = StateEnded
	}
	return refusalIn(state, t.channel)
}

// refusalIn returns why a channel in that state takes nothing; nil: it is live.
func refusalIn(state State, channel string) error {
	switch state {
	case StateEnded:
		return response.Errorf(http.StatusConflict, reasonEnded, "channel %s: %w (weir channel resume %s lets encoders push again)", channel, ErrEnded, channel)
	case StateRemoved:
		return response.Errorf(http.StatusGone, reasonRemoved, "channel %s: %w (weir channel show %s says when the name is free again)", channel, ErrRemoved, channel)
	}
	return nil
}

// newChannel returns a channel without a recorder. recorded: the caller will give it one.
func (reg *registry) newChannel(name, by string, now time.Time, recorded bool) *channel {
	c := reg.assemble(name, reg.channelConfig(name), &reg.environment, reg.opts.Log.With("channel", name), now, recorded)
	c.by, c.mu = by, &channelLock{}
	reg.metrics.Begin(name, StateLive.String())
	return c
}

// newHidden returns a channel that takes in one encoder's push to c, and that viewers cannot reach. It keeps the
// shortest window that there is.
func (reg *registry) newHidden(c *channel, encoder string, now time.Time) *channel {
	config, env, log := c.pub.config, reg.environment, c.log
	config.Window, config.Retention, config.DVR, config.Archive = 0, 0, 0, 0
	if env.metrics = reg.metrics.Hidden(); encoder != "" {
		log = log.With("source", encoder)
	}
	in := reg.assemble(c.name, config, &env, log, now, false)
	in.mu, in.pub.hidden, in.pub.usualWindow, in.pub.store.Parent = c.mu, true, c.pub.config.Window, c.pub.store
	return in
}

// assemble returns a channel without a lock.
func (reg *registry) assemble(name string, config Channel, env *environment, log *slog.Logger, now time.Time, recorded bool) *channel {
	pub := &publication{
		name: name, config: config, log: log, env: env, since: now, epoch: reg.epoch(now), lastPush: now,
		store: uploads.New(reg.memoryLimits(name)), feeds: map[string]*feed{}, byPath: map[string]*rendition{}, ranges: daterange.NewSet(name),
	}
	pub.remuxer = remux.Remuxer{Slab: reg.slab, Full: reg.full, Store: pub.store}
	pub.breaks = daterange.NewBreaks(pub.ranges)
	pub.lines.First = firstTimeline(now)
	pub.view = playback.New(playback.Options{
		Name: name, DVR: recorded && max(config.DVR, config.Archive) > 0, Pasts: reg.pasts, Renderings: reg.metrics.Live.Renderings, Faults: reg.faults, Log: log,
		Read: func(ctx context.Context, at seglog.Ref) (web.Body, error) {
			buf, err := reg.reader.Get(ctx, pub.recorder, at)
			if err != nil {
				return nil, err
			}
			return buf, nil
		},
	})
	return &channel{
		name: name, log: log, env: env, pub: pub, maintainedAt: now,
		streams:      &streams{pub: pub, byKey: map[string]*stream{}, manifests: manifests{}},
		texts:        uploads.NewTexts(pub.store, &reg.texts),
		missingInits: sequence.MissingInits{}, oversized: uploads.Oversized{},
	}
}

// memoryLimits returns how much memory the channel of that name may use.
func (reg *registry) memoryLimits(name string) uploads.Limits {
	own := reg.channelConfig(name).Memory
	x := uploads.Limits{All: own, Waiting: reg.opts.Memory / 4}
	if own > 0 {
		x.Waiting = min(own, reg.opts.Memory) / 4
	}
	return x
}

// operate calls f with the channel of that name under its lock, and logs done if f changed anything.
func (reg *registry) operate(name string, f func(*channel, time.Time) (bool, error), done string) error {
	c := reg.channel(name)
	if c == nil {
		if _, ok := (*reg.closed.Load())[name]; ok {
			return nil // it ended, and only its name is left
		}
		return noChannel(name)
	}
	c.mu.Lock()
	changed, err := false, pair.ErrFollows
	if c.role.publishes() {
		changed, err = f(c, time.Now())
	}
	c.mu.Unlock()
	if err == nil {
		c.pub.gate.Flush() // the operator may ask the other origin next
	}
	if changed {
		c.log.Info(done, "by", "operator")
	}
	return err
}

// remove forgets a channel whose media have expired, and deletes its log on disk.
func (reg *registry) remove(c *channel) {
	reg.mu.Lock()
	if reg.channel(c.name) == c {
		c.mu.Lock()
		state, s := c.pub.State(), pair.Standing{StateAt: c.pub.stateAt, Since: c.pub.since, Stored: c.pub.stored}
		c.mu.Unlock()
		if state == StateEnded {
			reg.rememberEnded(c.name, s.StateAt)
		}
		reg.rememberGone(c.name, state, s)
		reg.preambles.Forget(c.name)
		reg.replaceChannels(func(m map[string]*channel) { delete(m, c.name) })
	}
	c.close()
	reg.pasts.Forget(c.pub.renditions.indexes())
	if c.pub.recorder != nil {
		c.pub.recorder.Discard()
	}
	reg.mu.Unlock()
	reg.opts.Log.Info("channel deleted: none of its media are left", "channel", c.name)
}

// replaceChannels replaces the map of channels with a changed copy. Callers hold reg.mu, except in New.
func (reg *registry) replaceChannels(change func(map[string]*channel)) {
	m := maps.Clone(*reg.channels.Load())
	change(m)
	reg.channels.Store(&m)
	reg.metrics.Channels.Set(float64(len(m)))
}

// reopen frees the name of an ended channel of which nothing else is left, so that encoders may push to
// it again. It reports false if there is none. to is the state that the operator asked for.
func (reg *registry) reopen(name string, to State) bool {
	if _, ok := (*reg.closed.Load())[name]; !ok {
		return false
	}
	reg.mu.Lock()
	defer reg.mu.Unlock()
	reg.rememberGone(name, to, pair.Standing{StateAt: after(reg.gone[name].StateAt, time.Now()), Since: reg.gone[name].Since})
	return reg.forgetEnded(name)
}

// forgetEnded undoes rememberEnded, and reports whether there was anything to undo. Callers hold reg.mu.
func (reg *registry) forgetEnded(name string) bool {
	if _, ok := (*reg.closed.Load())[name]; !ok {
		return false
	}
	m := maps.Clone(*reg.closed.Load())
	delete(m, name)
	reg.closed.Store(&m)
	return true
}

// rememberEnded remembers that a removed channel had been ended: its encoder may still push, and is to be
// refused. Beyond MaxChannels of them, those that ended longest ago are forgotten. Callers hold reg.mu.
func (reg *registry) rememberEnded(name string, at time.Time) {
	m := maps.Clone(*reg.closed.Load())
	m[name] = at
	for len(m) > reg.opts.MaxChannels {
		oldest := name
		for n, at := range m {
			if at.Before(m[oldest]) {
				oldest = n
			}
		}
		delete(m, oldest)
	}
	reg.closed.Store(&m)
}

// rememberGone remembers what the operator last decided about a deleted channel, so that a peer which was away
// does not bring it back. Beyond MaxChannels of them the oldest are forgotten. The caller holds reg.mu.
func (reg *registry) rememberGone(name string, state State, was pair.Standing) {
	if reg.link == nil {
		return
	}
	s := pair.Standing{Gone: true, StateAt: was.StateAt, Since: was.Since, Stored: was.Stored}
	if state != StateLive {
		s.State = state.String()
	}
	if reg.gone[name] = s; len(reg.gone) > reg.opts.MaxChannels {
		delete(reg.gone, slices.MinFunc(slices.Collect(maps.Keys(reg.gone)), func(a, b string) int { return reg.gone[a].StateAt.Compare(reg.gone[b].StateAt) }))
	}
}

// inUse returns how many bytes of memory uploads, media (also those read from disk or bucket) and pushed playlists take.
func (reg *registry) inUse() int64 {
	n := reg.opts.Slab.InUse() + reg.reader.InUse() + reg.texts.Load() + reg.unstoredBytes.Load()
	if reg.archive != nil {
		n += reg.archive.InUse()
	}
	return n
}

// memoryFull reports whether uploads have to be refused for want of memory.
func (reg *registry) memoryFull() bool { return reg.inUse() > reg.opts.Memory }

// epoch returns the epoch of a channel that begins now, which is in the names of its segments. No two
// channels get the same, so that no segment name is ever used twice.
func (reg *registry) epoch(now time.Time) string {
	for {
		last := reg.lastEpoch.Load()
		next := max(now.UnixMilli(), last+1)
		if reg.lastEpoch.CompareAndSwap(last, next) {
			name := strconv.FormatInt(next, 36)
			if reg.store != nil || reg.opts.Peer != nil { // random, in case the clock is set back, or the peer's says the same
				name += strconv.FormatInt(36*36+rand.Int64N(35*36*36), 36)
			}
			return name
		}
	}
}

// secondsSince2025 is the first media sequence number of a channel that begins now. As long as segments
// last a second on average, an origin that restarts without a log on disk continues above all numbers
// that it used before.
func secondsSince2025(now time.Time) uint64 {
	return uint64(max(1, now.Sub(time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC))/time.Second))
}

// firstTimeline is the first discontinuity sequence number of a channel that begins now: the minutes since
// November 2026, which works in the same way as long as timelines last a minute on average. The numbers
// have to be small: hls.js 1.7 keeps an array indexed by discontinuity sequence number and walks all of it
// for each playlist that it loads. That takes half a second of CPU time at 60 million, and a few
// milliseconds at half a million, the minutes of a year.
func firstTimeline(now time.Time) uint64 {
	return uint64(max(1, now.Sub(time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC))/time.Minute))
}

// rules are how channels are published. They never change; Configure replaces them.
type rules struct {
	defaults Channel
	named    map[string]Channel // those that differ
}

// channelConfig returns how the channel of that name is published.
func (reg *registry) channelConfig(name string) Channel {
	all := reg.rules.Load()
	c, ok := all.named[name]
	if !ok {
		c = all.defaults
	}
	c.Window = cmp.Or(c.Window, 30*time.Second)
	c.Retention = cmp.Or(c.Retention, 60*time.Second)
	if reg.opts.Bucket == nil {
		c.Archive = 0
	}
	return c
}

// openArchive gives the origin its archive, if it has a bucket.
func (reg *registry) openArchive() (err error) {
	m := archive.NewMetrics(reg.opts.Registerer)
	if reg.opts.Bucket == nil {
		return nil
	}
	reg.archive, err = archive.New(archive.Options{
		Bucket: reg.opts.Bucket, MayWrite: reg.opts.MayWrite, Store: reg.store, Clock: reg.clock, Owners: reg.owners, Playlists: reg.pasts, Renderings: reg.metrics.Live.Renderings,
		Slab: reg.slab, Memory: reg.opts.Memory, Metrics: m, Log: reg.opts.Log,
		Depth: func(name string) time.Duration { return reg.channelConfig(name).Archive },
		Channels: func() (list []archive.Channel) {
			for name, c := range *reg.channels.Load() {
				if x := reg.archived(name, c); x != nil {
					list = append(list, *x)
				}
			}
			return list
		},
	})
	return err
}

// archived returns a channel as the archive sees it; nil: it has none. c is nil if this origin lacks the channel.
func (reg *registry) archived(name string, c *channel) *archive.Channel {
	if c == nil {
		if config := reg.channelConfig(name); config.Archive > 0 && paths.ValidChannel(name) {
			return &archive.Channel{Name: name, DVR: config.DVR, Depth: config.Archive}
		}
		return nil
	}
	if c.pub.config.Archive == 0 {
		return nil
	}
	x := &archive.Channel{Name: name, DVR: c.pub.config.DVR, Depth: c.pub.config.Archive, View: c.pub.view, Standing: func() (bool, time.Time) {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.role.leads(), c.pub.stateAt
	}}
	if c.pub.recorder != nil {
		x.Disk = c.pub.recorder
	}
	return x
}

// ArchiveWarnings returns what is wrong with the archive, for operators.
func (o *Origin) ArchiveWarnings() []string {
	if o.archive == nil {
		return nil
	}
	return o.archive.Warnings()
}
