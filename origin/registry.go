package origin

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/uploads"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/archive"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// A registry has the channels of an origin: it creates, restores and removes them.
type registry struct {
	env  packager.Env // not embedded: its fields would become exported ones of [Origin]
	opts Options

	memory sharedMemory

	lastEpoch atomic.Int64 // the newest epoch, as a number
	restarts  atomic.Int64 // how often [Origin.Reconfigure] has begun to replace a channel
	inFleet   atomic.Bool  // a fleet has placed a channel here, or taken one away

	rules    atomic.Pointer[rules]
	channels atomic.Pointer[map[string]*channel]  // replaced under mu, never changed
	closed   atomic.Pointer[map[string]time.Time] // when channels ended of which only the name is left; likewise
	gone     map[string]pair.Standing             // deleted channels, for the peer; guarded by mu
	deferred map[string]uint64                    // the generations that [Moves.Defer] has placed; guarded by mu
	mu       sync.Mutex

	starts chan string // for [Moves.Starts]

	// link is nil until the origin gets a peer. It is set once, under mu, when all channels have their roles.
	link atomic.Pointer[pair.Link]

	store    *recording.Store   // nil: memory only
	recorded *recording.Metrics // of the store; there without one, too
	owners   *recording.Owners  // of its recordings
	reader   *recording.Reader  // of media on disk
	turns    recording.Turns    // in which channels sync their logs to disk
	archive  *archive.Archive   // nil: there is no bucket
	pasts    *dvr.Cache         // DVR playlists
	lost     map[string]bool    // channels whose log cannot be opened: they are not recorded. Guarded by mu
}

// channel returns the channel of that name, nil if there is none.
func (reg *registry) channel(name string) *channel { return (*reg.channels.Load())[name] }

// create returns the channel that t names, and creates it if there is none.
func (reg *registry) create(t ingest.Target) (*channel, error) {
	if c := reg.channel(t.Channel); c != nil {
		return c, nil
	}
	c, created, err := reg.add(t)
	if created {
		reg.opts.Log.Info("channel starts", "channel", t.Channel, "publisher", t.Publisher)
	}
	return c, err
}

// add does the part of create that needs the lock. created: the channel is new.
func (reg *registry) add(t ingest.Target) (c *channel, created bool, err error) {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	all := *reg.channels.Load()
	if c := all[t.Channel]; c != nil {
		return c, false, nil
	}
	if err := reg.checkOpen(t.Channel); err != nil {
		return nil, false, err
	}
	if err := reg.checkNewChannel(t, all); err != nil {
		return nil, false, err
	}
	c = reg.startChannel(t.Channel, t.Publisher)
	generation := reg.deferred[t.Channel]
	deferred := generation != 0 && t.Publisher != byFleet
	if deferred { // before an upload can find it
		err = reg.continueFrom(c, generation, nil, false)
	}
	reg.replaceChannels(func(m map[string]*channel) { m[t.Channel] = c })
	if deferred {
		select {
		case reg.starts <- t.Channel:
		default:
		}
	}
	return c, true, err
}

// startChannel returns a channel without a past, which the registry does not list yet. The caller holds reg.mu.
func (reg *registry) startChannel(name, by string) *channel {
	c := reg.newChannel(name, by, time.Now(), reg.store != nil && !reg.lost[name])
	c.mu.Lock() // the recorder calls the channel as soon as it has one
	defer c.mu.Unlock()
	if reg.link.Load() != nil {
		c.in.StateAt = reg.gone[c.name].StateAt // what the operator decided before then is done with
		reg.assignRole(c, time.Now())
	}
	if c.pub.Recorded {
		c.recorder = reg.store.RecordLive(reg.recording(c.name, c.pub.Status().Epoch), recorded{c}, nil)
		c.setDepth(recording.DepthState{}, reg.opts.Grace, time.Now())
	}
	c.in.Touch()
	return c
}

// The reasons for which encoders may not create a channel.
const (
	reasonUnknown = "unknown_channel"
	reasonOwn     = "publisher_channels"
)

// checkNewChannel returns an error if t's publisher may not create the channel. all are the existing ones.
func (reg *registry) checkNewChannel(t ingest.Target, all map[string]*channel) error {
	if _, named := reg.rules.Load().of(t.Channel); reg.opts.NamedOnly && !named && !t.Encoder {
		return response.Errorf(http.StatusNotFound, reasonUnknown, "channel %s: there is no such channel, and publishers may not begin one (name it under channels, or set ingest.create)", t.Channel)
	}
	if len(all) >= reg.opts.MaxChannels {
		e := response.Errorf(http.StatusServiceUnavailable, ingest.ReasonChannels, "channel %s: there are %d channels already (ingest.max_channels)", t.Channel, len(all))
		e.RetryAfter = 10 * time.Second
		return e
	}
	most := t.Limits.Channels
	if most <= 0 {
		return nil
	}
	n := 0
	for _, c := range all {
		if c.by == t.Publisher {
			n++
		}
	}
	if n >= most {
		e := response.Errorf(http.StatusServiceUnavailable, reasonOwn, "channel %s: publisher %s has %d channels already (channels in ingest.keys_file)", t.Channel, t.Publisher, n)
		e.RetryAfter = 10 * time.Second
		return e
	}
	return nil
}

// checkOpen returns an error if the channel of that name takes no uploads, since the operator ended or removed
// it.
func (reg *registry) checkOpen(name string) error {
	state := StateLive
	if c := reg.channel(name); c != nil {
		if !c.yielded() { // else the next origin decides, to which a fleet passes the upload on
			state = c.in.State()
		}
	} else if _, ok := (*reg.closed.Load())[name]; ok {
		state = StateEnded
	}
	return refusalIn(state, name)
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
	c := &channel{name: name, by: by, left: make(chan struct{}), memory: &memoryShare{of: &reg.memory}}
	reg.memory.Resume(name, &c.memory.Ticket, now)
	c.mu = &channelLock{beforeUnlock: c.passOn}
	reg.assemble(c, c, packager.Options{Config: reg.channelConfig(name), Env: &reg.env, Log: reg.opts.Log.With("channel", name), Recorded: recorded}, now)
	reg.env.Metrics.Begin(name, StateLive.String())
	return c
}

// newHidden returns a channel that takes in one encoder's push to c, and that viewers cannot reach. It keeps the
// shortest window that there is.
func (reg *registry) newHidden(c *channel, encoder string, now time.Time) *channel {
	o := packager.Options{Config: c.pub.Config, Env: new(reg.env), Log: c.pub.Log, Rejoin: c.pub.Config.Window}
	o.Config.Window, o.Config.Retention, o.Config.DVR, o.Config.Archive = 0, 0, 0, 0
	o.Env.Metrics = reg.env.Metrics.Hidden()
	if encoder != "" {
		o.Log = o.Log.With("source", encoder)
	}
	hidden := &channel{name: c.name, mu: c.mu, memory: c.memory, hidden: true}
	reg.assemble(hidden, c, o, now)
	hidden.pub.Store.Parent = c.pub.Store
	return hidden
}

// assemble gives a channel its publication and its ingest. viewed is the channel that viewers get of it: c
// itself, unless that is hidden.
func (reg *registry) assemble(c, viewed *channel, o packager.Options, now time.Time) {
	o.Name, o.Store = c.name, uploads.New(reg.memoryLimits(c.name))
	o.View = live.New(live.Options{
		Name: c.name, DVR: o.Recorded && max(o.Config.DVR, o.Config.Archive) > 0, Pasts: reg.pasts, Faults: reg.env.Faults, Log: o.Log,
		OffAir: c.errOffAir,
		Read: func(ctx context.Context, at seglog.Ref) (web.Body, error) {
			return reg.reader.Get(ctx, channelLog{c}, at)
		},
	})
	c.pub, c.maintainedAt = packager.New(o, now), now
	var parent *packager.Publication
	if c.hidden {
		parent = viewed.pub
	}
	admits := func(now time.Time) bool { return viewed.acquireMemory(c.in, now) }
	c.in = ingest.New(c.pub, parent, c.mu, ingest.Owner{Settle: c.settle, Admits: admits})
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

// remove forgets a channel whose media have expired, and deletes its log on disk.
func (reg *registry) remove(c *channel) {
	wasLeaving := c.leaves.Swap(true)
	if wasLeaving { // its log goes to its successor
		return
	}
	defer close(c.left)
	reg.mu.Lock()
	c.mu.Lock()
	state, s := c.in.State(), pair.Standing{StateAt: c.in.StateAt, Since: c.pub.Status().Since, Stored: c.in.Stored}
	foreign := c.role().IsForeign()
	c.mu.Unlock()
	if foreign { // its end says nothing of the pair's channel
		state = StateLive
	}
	if reg.channel(c.name) == c {
		if state == StateEnded && !c.yielded() {
			reg.rememberEnded(c.name, s.StateAt)
		}
		reg.rememberGone(c.name, state, s)
		reg.env.Preambles.Forget(c.name)
		reg.replaceChannels(func(m map[string]*channel) { delete(m, c.name) })
	}
	reg.release(c)
	reg.memory.Release(&c.memory.Ticket)
	switch {
	case c.recorder == nil:
	case foreign:
		c.recorder.SetAside()
	default:
		c.recorder.Discard()
	}
	reg.mu.Unlock()
	if !foreign {
		reg.opts.Log.Info("channel deleted: none of its media are left", "channel", c.name)
	}
}

// release frees the media and playlists of a channel.
func (reg *registry) release(c *channel) {
	c.close()
	var indexes []*dvr.Index
	for _, r := range c.pub.Renditions() {
		indexes = append(indexes, r.View.Index)
	}
	reg.pasts.Forget(indexes)
}

// replaceChannels replaces the map of channels with a changed copy. Callers hold reg.mu, except in New.
func (reg *registry) replaceChannels(change func(map[string]*channel)) {
	m := maps.Clone(*reg.channels.Load())
	change(m)
	reg.channels.Store(&m)
	reg.env.Metrics.Channels.Set(float64(len(m)))
}

// reopen frees the name of an ended channel of which nothing else is left, so that encoders may push to
// it again. It reports false if there is none. to is the state that the operator requested.
func (reg *registry) reopen(name string, to State) bool {
	if _, ok := (*reg.closed.Load())[name]; !ok {
		return false
	}
	reg.mu.Lock()
	defer reg.mu.Unlock()
	reg.rememberGone(name, to, pair.Standing{StateAt: packager.After(reg.gone[name].StateAt, time.Now()), Since: reg.gone[name].Since})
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
	if reg.link.Load() == nil {
		return
	}
	s := pair.Standing{Gone: true, StateAt: was.StateAt, Since: was.Since, Stored: was.Stored}
	if state != StateLive {
		s.State = state.String()
	}
	reg.gone[name] = s
	if len(reg.gone) > reg.opts.MaxChannels {
		delete(reg.gone, slices.MinFunc(slices.Collect(maps.Keys(reg.gone)), func(a, b string) int { return reg.gone[a].StateAt.Compare(reg.gone[b].StateAt) }))
	}
}

// inUse returns how many bytes of memory uploads, media (also those read from disk or bucket) and pushed playlists take.
func (reg *registry) inUse() int64 {
	n := reg.opts.Slab.InUse() + reg.reader.InUse() + reg.env.Texts.Load() + reg.env.UnstoredBytes.Load()
	if reg.archive != nil {
		n += reg.archive.InUse()
	}
	return n
}

// epoch returns the epoch of a channel that starts now, which is in the names of its segments. No two
// channels get the same, so that no segment name is ever used twice.
func (reg *registry) epoch(now time.Time) string {
	for {
		last := reg.lastEpoch.Load()
		next := max(now.UnixMilli(), last+1)
		if reg.lastEpoch.CompareAndSwap(last, next) {
			name := strconv.FormatInt(next, 36)
			if reg.store != nil || reg.link.Load() != nil || reg.inFleet.Load() { // random, in case the clock is set back, or another origin's says the same
				name += strconv.FormatInt(36*36+rand.Int64N(35*36*36), 36)
			}
			return name
		}
	}
}

// channelConfig returns how the channel of that name is published.
func (reg *registry) channelConfig(name string) Channel {
	c, _ := reg.rules.Load().of(name)
	c.Window = cmp.Or(c.Window, 30*time.Second)
	c.Retention = cmp.Or(c.Retention, 60*time.Second)
	if reg.opts.Bucket == nil {
		c.Archive = 0
	}
	return c
}
