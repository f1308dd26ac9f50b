// Package encoder runs channels: it reads their inputs, supervises the FFmpeg processes that encode them, fails over
// between inputs, and publishes the result.
//
// It promises that a channel continues as long as one of its inputs does, that no channel is disturbed by another one
// or by a reload that does not change it, and that no FFmpeg is left behind.
//
// Media flows from left to right:
//
//	input → reading → feed → follower → run → output.Output → origins
//	                       ↘ follower → detector
//
// The parts are:
//
//   - A channel is the control loop. At every tick it opens and closes sources, and chooses the one to put on air.
//   - A source is one of the channel's inputs: a feed, and the channel's backoff for failed runs of it.
//   - A demand tracks the viewers of an on-demand channel, whose loop runs only while it has some.
//   - Before and after its event a channel stands by: it reads its inputs for a preview, and publishes nothing.
//   - A lease lets a source connect with an account, or to a host, that allows only so many connections.
//   - A reservation is a run's share of the machine's capacity.
//   - A feed keeps an input open. It starts one reading after another, and buffers the latest GOPs in its fanout.
//   - A reading is one connection to the input, or a publisher's session, as chunks of fragmented MP4. Package transmux
//     makes them of a live source, which an FFmpeg first turns into MPEG-TS if weir does not speak its protocol.
//   - A follower is one consumer's queue of a feed's chunks. It starts at a key frame and ends with the reading,
//     or where the source changes its format.
//   - A run publishes a follower's chunks, copied or encoded by FFmpeg. A channel has one run on air, and
//     prepares a second one during a failover.
//   - A detector has another FFmpeg check a follower's chunks for black, frozen and silent media.
//
// Media time is a [time.Duration] on a stream's own timeline, and a date is wall-clock time; a clock converts the one
// to the other. Locks are taken in the order Encoder, channel, feed or run, follower or a part of the feed.
package encoder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/internal/output"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
)

// Options configures an Encoder.
type Options struct {
	Tools  *ffmpeg.Tools
	Ingest []web.Handler  // the ingest handler of each origin
	Name   string         // by which origins tell this encoder from another one of the same channels; "": it has none
	Limits *ffmpeg.Limits // of each FFmpeg; nil: none
	// Pushed returns the definition of a channel that a publisher creates by pushing to it; nil: publishers create
	// none.
	Pushed func(channel string) (Channel, error)
	// Origin serves the channels' viewers; nil: the encoder sees none, and all channels are always open.
	Origin Origin
	// Renew calls [Encoder.Replace] for an on-demand channel that is about to open, if that is due since [Encoder.Outdate].
	Renew func(channel string)
	// Connections returns how many connections inputs may have to a host; 0 or nil: any number.
	Connections func(host string) int
	// Accounts has the limits of the hosts for which Connections has none; nil: there are no lists.
	Accounts Accounts
	// IsTelevision reports whether a list says that a channel has video; nil: there are no lists. It must not block.
	IsTelevision func(channel string) bool
	// Claims is how the machines of a fleet keep those limits together; nil: this one is in none.
	Claims Claims
	// Peer is how a pair keeps them; nil: the encoder is on no origin.
	Peer Peer
	// Rules are those of the partners' lists; nil: no list names an input.
	Rules Rules
	// Capacity returns the processor time, in percent of a core, beyond which no source is encoded that should be copied;
	// nil: there is no limit.
	Capacity func() int
	// PictureKey returns the key for watermarks; nil: channels go without them.
	PictureKey func(context.Context) (watermark.PictureKey, error)
	// Backlog is how many bytes of all channels may wait for their origins; 0: only each channel is bounded.
	Backlog int64
	Log     *slog.Logger
}

// Accounts returns the source whose account an input of a channel uses, and how many connections that allows; 0: any
// number. The source is "" if it uses none. It must not block.
type Accounts func(channel string, in *input.Input) (source string, connections int)

// An Encoder runs channels.
type Encoder struct {
	opts    Options
	env     *env
	backlog output.Backlog

	onDemand sync.Map      // a *channel by name, for viewers' requests; changed under mu
	open     sync.Map      // has those of them as keys that do not rest
	edition  atomic.Uint64 // counts the calls of Outdate
	stopped  chan struct{} // closed when Run's context is done

	picturing sync.Mutex // held while FFmpeg makes the picture of a preview

	mu        sync.Mutex
	ctx       context.Context // nil before Run, and after it
	channels  map[string]*running
	roster    roster              // of channels
	latest    map[string]*running // the channel started last under each name, until it has ended
	preloaded map[string]*preloaded
	all       sync.WaitGroup
}

// running is a channel with the means to stop it and to wait for it.
type running struct {
	*channel
	cancel context.CancelFunc
	ended  chan struct{}
	pushed bool // a publisher created it
}

// New returns an Encoder without channels.
func New(o Options) (*Encoder, error) {
	if o.Tools == nil || len(o.Ingest) == 0 {
		return nil, errors.New("encoder.Options needs Tools and Ingest")
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	e := &Encoder{opts: o, env: &env{tools: o.Tools, limits: o.Limits, rules: o.Rules, origin: o.Origin, hosts: hosts{limit: o.Connections}}, channels: map[string]*running{}, latest: map[string]*running{}, stopped: make(chan struct{})}
	e.env.hosts.account, e.env.hosts.claims, e.env.peer = o.Accounts, o.Claims, o.Peer
	e.env.isTelevision = o.IsTelevision
	e.preloaded = map[string]*preloaded{}
	e.roster = roster{lively: map[string]bool{}, resting: map[State][]string{}}
	e.env.capacity.limit = o.Capacity
	e.env.pictureKey.fetch, e.env.markPatience = o.PictureKey, markPatience
	e.backlog.Bytes = o.Backlog
	return e, nil
}

// SetTools replaces tools that were presumed. Encoding that has begun goes on as it is.
func (e *Encoder) SetTools(t *ffmpeg.Tools) { e.env.found.Store(t) }

// Run runs the channels until ctx is done, and returns when all have ended.
func (e *Encoder) Run(ctx context.Context) error {
	e.mu.Lock()
	e.ctx = ctx
	for _, c := range e.channels {
		e.start(c)
	}
	e.mu.Unlock()
	if e.opts.Origin != nil {
		e.all.Go(func() { e.keepWithdrawn(ctx) })
	}
	<-ctx.Done()
	close(e.stopped)
	e.mu.Lock()
	e.ctx = nil
	for name := range e.preloaded {
		e.dropPreloaded(name)
	}
	e.mu.Unlock()
	e.all.Wait()
	e.env.hosts.negotiations.Wait() // the machine that takes a channel over needs its connection
	return nil
}

// Set has the encoder run these channels and no others. A channel is restarted only if
// more than its schedule or its watermark has changed.
func (e *Encoder) Set(list []Channel) error { return e.Replace(e.Channels(), list) }

// Replace is Set for some channels: list takes the place of the named ones. It does not touch the others.
func (e *Encoder) Replace(names []string, list []Channel) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	next := map[string]*running{}
	for _, c := range list {
		if was := e.channels[c.Name]; was != nil && was.adjust(c) {
			was.pushed = false // a configured channel outlives its publisher
			next[c.Name] = was
			e.roster.place(c.Name, was)
			continue
		}
		x, err := e.makeOrPreloaded(c)
		if err != nil {
			return err
		}
		if e.opts.Origin != nil {
			x.demand = demandOf(&c, e.channels[c.Name])
		}
		next[c.Name] = x
	}
	for _, name := range names {
		if was := e.channels[name]; was != nil && next[name] == nil && !e.staysPushed(was) {
			e.opts.Log.Info("channel is no longer encoded", "channel", name)
			e.put(name, nil)
		}
	}
	for name, c := range next {
		c.edition.Store(e.edition.Load())
		if c != e.channels[name] {
			e.put(name, c)
		}
	}
	return nil
}

// Outdate has each on-demand channel call Options.Renew before it next opens, so that thousands need not be replaced at
// once. The caller then replaces those that are [Encoder.Awake]. The call must not overlap one of Replace.
func (e *Encoder) Outdate() { e.edition.Add(1) }

// staysPushed reports whether a publisher has created a channel, and need not reconnect for its present settings.
func (e *Encoder) staysPushed(c *running) bool {
	if !c.pushed {
		return false
	}
	settings, err := e.opts.Pushed(c.Name)
	settings.Reported = c.Reported // they change when a pair forms or ends, which must not disconnect a publisher
	return err == nil && c.adjust(settings)
}

// put stops the channel of a name, and starts c in its place unless that is nil. The caller holds e.mu.
func (e *Encoder) put(name string, c *running) {
	if was := e.channels[name]; was != nil && was.cancel != nil {
		was.cancel()
	}
	if c != nil {
		e.endPreload(c)
	}
	if c != nil && c.demand != nil {
		e.onDemand.Store(name, c.channel)
	} else {
		e.onDemand.Delete(name)
	}
	e.roster.place(name, c)
	if c == nil {
		delete(e.channels, name)
		e.env.refused.Delete(name)
		return
	}
	e.channels[name] = c
	if e.ctx != nil { // or else Run starts it
		e.start(c)
	}
}

// demanded returns the on-demand channel of a name, or nil.
func (e *Encoder) demanded(name string) *channel {
	found, _ := e.onDemand.Load(name)
	c, _ := found.(*channel)
	return c
}

func (e *Encoder) newOutput(c *Channel) (*output.Output, error) {
	return output.New(output.Options{Channel: c.Name, Encoder: e.opts.Name, Ingest: e.opts.Ingest, Segment: c.Segment, PartTarget: c.PartTarget, QuickStart: c.Linger > 0,
		Backlog: &e.backlog,
		Report:  func(err error) { e.opts.Log.Warn("upload to the origin failed", "channel", c.Name, "error", err) }})
}

func (e *Encoder) make(c Channel) (*running, error) {
	out, err := e.newOutput(&c)
	if err != nil {
		return nil, err
	}
	return &running{channel: newChannel(c, e.env, out, e.opts.Log), ended: make(chan struct{})}, nil
}

// start starts a channel as soon as the one before it under the same name has ended. The caller holds e.mu.
func (e *Encoder) start(c *running) {
	ctx, cancel := context.WithCancel(e.ctx)
	c.cancel = cancel
	before := e.latest[c.Name]
	e.latest[c.Name] = c
	e.all.Go(func() {
		defer e.ended(c)
		if before != nil {
			<-before.ended
			c.inherit(before.channel)
		}
		if c.demand != nil {
			e.serveViewers(ctx, c.channel)
		} else {
			c.publish(ctx)
		}
	})
}

// ended lets the channel's successor start.
func (e *Encoder) ended(c *running) {
	close(c.ended)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.latest[c.Name] == c {
		delete(e.latest, c.Name)
	}
}

// Channels returns the names of the channels, in order.
func (e *Encoder) Channels() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	var names []string
	for name := range e.channels {
		names = append(names, name)
	}
	slices.SortFunc(names, cmp.Compare[string])
	return names
}

// Take passes a publisher's MPEG-TS to a channel until either ends. It creates a channel that is not configured, if
// Options.Pushed allows that. When Take returns, the caller has to end any pending read of stream.
func (e *Encoder) Take(ctx context.Context, channel, publisher string, stream io.Reader) error {
	c, err := e.pushed(channel)
	if err != nil {
		return err
	}
	for _, f := range c.sources {
		if f.in.Kind == input.Publish {
			defer time.AfterFunc(reconnectGrace, func() { e.removeIfIdle(c) })
			return f.publishers.take(ctx, channel, &session{publisher: publisher, stream: stream, replaced: make(chan struct{}), ended: make(chan struct{})})
		}
	}
	return fmt.Errorf("channel %s: none of its inputs is publish (channels.%s.input)", channel, channel)
}

// Refused shows in a channel's status why its publisher was refused. It reports whether there is such a channel.
func (e *Encoder) Refused(channel string, why error) bool {
	e.mu.Lock()
	c := e.channels[channel]
	e.mu.Unlock()
	if c == nil {
		return false
	}
	for _, f := range c.sources {
		if f.in.Kind == input.Publish {
			f.publishers.noteRefusal(why)
		}
	}
	return true
}

// pushed returns the channel that a publisher pushes to, and creates it if necessary.
func (e *Encoder) pushed(name string) (*running, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if c := e.channels[name]; c != nil {
		return c, nil
	}
	if e.opts.Pushed == nil {
		return nil, fmt.Errorf("channel %s: there is no such channel", name)
	}
	conf, err := e.opts.Pushed(name)
	if err != nil {
		return nil, err
	}
	c, err := e.make(conf)
	if err != nil {
		return nil, err
	}
	c.pushed = true
	e.put(name, c)
	return c, nil
}

// reconnectGrace is how long a channel that a publisher created waits for it to reconnect.
const reconnectGrace = time.Minute

// Release stops a channel that a publisher created and has left, without waiting for the publisher to reconnect.
func (e *Encoder) Release(channel string) {
	e.mu.Lock()
	c := e.channels[channel]
	e.mu.Unlock()
	if c != nil {
		e.removeIfIdle(c)
	}
}

// removeIfIdle stops a channel that a publisher created, unless a publisher is connected.
func (e *Encoder) removeIfIdle(c *running) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !c.pushed || e.channels[c.Name] != c || slices.ContainsFunc(c.sources, (*source).hasPublisher) {
		return
	}
	e.put(c.Name, nil)
}

// Status returns the status of a channel.
func (e *Encoder) Status(channel string) (s Status, ok bool) {
	e.mu.Lock()
	c := e.channels[channel]
	e.mu.Unlock()
	if c == nil {
		return s, false
	}
	return c.status(), true
}

// All returns the status of all channels, in the order of their names.
func (e *Encoder) All() []Status {
	var out []Status
	for _, name := range e.Channels() {
		if s, ok := e.Status(name); ok {
			out = append(out, s)
		}
	}
	return slices.Clip(out)
}
