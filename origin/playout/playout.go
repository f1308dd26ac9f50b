// Package playout makes live channels of stored programmes, without an encoder.
//
// What a channel airs follows from its schedule, its programmes and the clock, and the numbers of its segments from
// the clock alone. So origins agree without talking, and a request costs the same at any age of a channel. A change
// takes effect after the segments that are listed, and a journal keeps it over a restart. The name of a segment stands
// for its bytes, and only segments that have been listed can be fetched. An origin of a pair takes from the other's
// journal what was aired before it started or while it was down. In a fleet it takes the former from any origin.
//
// Programmes of one format are joined: their media times go on to the frame, and no discontinuity lies between them.
package playout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/loop"
	"weir/internal/media"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
	"weir/origin/encrypt"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/output/playback"
	"weir/origin/internal/response"
)

// Bounds of a [Channel].
const (
	MaxSegment = 30 * time.Second
	MaxDaily   = 300 // entries with a time and no date
)

const (
	maxReading = 32 // segments that are read at once
	maxAirings = 20_000
)

// Options configures a [Playout].
type Options struct {
	// Source is the handler for the viewers of programmes. Those of film.Library and origin.Origin are read directly;
	// any other gets requests for playlists and media.
	Source web.Handler
	// Find returns those of the named programmes that exist, without I/O. With an error that is not known, and no
	// channel changes.
	Find func(names []string) (map[string]Programme, error)
	// Episodes returns the names of the videos of a series in order, without I/O; none if there is no such series. An
	// error is as one of Find. It may be nil.
	Episodes func(series string) ([]string, error)
	// Hold keeps a programme's files until release is called, also if it is replaced or removed. It may be nil.
	Hold func(Programme) (release func())
	// Journal is this origin's own store, for what channels have aired. Without one a restart forgets past changes.
	Journal blob.Store
	// Backdate gives a new channel its whole DVR at once, as if it had always aired.
	Backdate bool
	// Bucket is a store that origins share, by which they number discontinuities alike after a change. It may be nil.
	Bucket blob.Store
	// Pair returns Ready and Behind of origin.PeerStatus; nil: the origin is alone. In a pair a channel starts when
	// it has the state of the other origin through [Playout.Shared], or when this one is ready without that.
	Pair func() (ready bool, behind []string)
	// Alone reports whether an origin with Pair has no peer at present. nil: it always has one.
	Alone func() bool
	// Others returns a client of [Playout.Shared] for each other origin of a fleet, by its name. It may be nil.
	Others func() map[string]web.Handler
	// Unavailable returns why no origin can serve a programme that Find returns, without I/O. Channels neither air nor list
	// it meanwhile. It may be nil.
	Unavailable func(Programme) error
	// ClockJumped is origin.Origin.ClockJumped; nil: the clock is trusted.
	ClockJumped func(within time.Duration) time.Duration
	Encrypter   *encrypt.Encrypter // nil: no channel is encrypted
	Log         *slog.Logger
	Registerer  prometheus.Registerer
}

// A Programme is one version of a video or an asset.
type Programme struct {
	Name    string `json:"name"`
	Version string `json:"version"` // differs whenever the media do, and is the same on all origins
	Path    string `json:"path"`    // of the directory with its index.m3u8, with a slash at the end
}

func (p Programme) key() string { return p.Name + "/" + p.Version }

func nameIn(key string) string {
	name, _, _ := strings.Cut(key, "/")
	return name
}

// A Channel says what a channel airs. Entries without a time repeat in their order. One with a time cuts the programme
// on air short, and the next of those follows it. If all have a time, all fill the time between. An entry that names
// a series stands for all its episodes, or with a time for one episode each day.
type Channel struct {
	Schedule  []Entry
	Zone      string        // of the entries' times, as Europe/Berlin; "": UTC
	Segment   time.Duration // whole seconds; programmes must not have longer segments
	Window    time.Duration // that playlists list at least
	Retention time.Duration // for which segments can be fetched after that
	DVR       time.Duration // how far back viewers can go; 0: no further than the window
	// Made is when the operator made the channel. What its name aired before is another channel's. Zero: it is not known.
	Made time.Time `json:",omitzero"`
	// Saved is when the operator saved it, if other origins receive it by themselves; zero: it is from a config file.
	Saved time.Time `json:"-"`
}

// Check returns an error if the channel cannot be aired.
func (c *Channel) Check() error {
	daily := 0
	for _, e := range c.Schedule {
		if again, err := ParseEntry(e.String()); err != nil || again != e {
			return fmt.Errorf("schedule: %q is not what ParseEntry returns", e)
		}
		if e.Time != "" && e.Date == "" {
			daily++
		}
	}
	switch _, err := time.LoadLocation(c.Zone); {
	case len(c.Schedule) == 0:
		return errors.New("the schedule is empty")
	case daily > MaxDaily:
		return fmt.Errorf("%d entries have a time of day: allowed are %d", daily, MaxDaily)
	case err != nil || c.Zone == "Local":
		return fmt.Errorf("%.80q is no time zone", c.Zone)
	case c.Segment < time.Second || c.Segment > MaxSegment || c.Segment%time.Second != 0:
		return fmt.Errorf("segments of %v: allowed are whole seconds from 1s to %v", c.Segment, MaxSegment)
	case c.Window < 0 || c.Retention < 0 || c.DVR < 0:
		return errors.New("Window, Retention and DVR must not be negative")
	}
	return nil
}

// names returns the programmes of the schedule, each once.
func (c *Channel) names() (names []string) {
	seen := map[string]bool{}
	for _, e := range c.Schedule {
		if !seen[e.Programme] {
			seen[e.Programme], names = true, append(names, e.Programme)
		}
	}
	return names
}

// A Playout airs the scheduled channels of an origin.
type Playout struct {
	*common
	channels   atomic.Pointer[map[string]*channel] // replaced, never changed
	changed    chan struct{}
	dismiss    func()
	mismatches mismatches
}

// common is what all channels share.
type common struct {
	opts      Options
	metrics   *metrics
	reading   chan struct{}
	inFlight  response.InFlight[sentKey]
	dismissed chan struct{} // closed when no request may wait any more
	peer      atomic.Pointer[peerState]
	fleet     atomic.Pointer[[]*peerState] // of [Options.Others]
	revision  atomic.Uint64                // how often a channel has had another history
}

// New returns a Playout without channels.
func New(o Options) (*Playout, error) {
	if o.Source == nil || o.Find == nil {
		return nil, errors.New("playout: Source and Find are required")
	}
	if o.ClockJumped == nil {
		o.ClockJumped = func(time.Duration) time.Duration { return 0 }
	}
	if o.Unavailable == nil {
		o.Unavailable = func(Programme) error { return nil }
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	p := &Playout{changed: make(chan struct{}, 1),
		common: &common{opts: o, metrics: newMetrics(o.Registerer), reading: make(chan struct{}, maxReading), dismissed: make(chan struct{})}}
	p.dismiss = sync.OnceFunc(func() { close(p.dismissed) })
	p.channels.Store(&map[string]*channel{})
	p.peer.Store(&peerState{})
	p.fleet.Store(new([]*peerState))
	return p, nil
}

// Configure replaces the channels, or changes nothing. Calls must not overlap. A channel whose Segment changes gets
// other numbers, so that its viewers have to start again.
func (p *Playout) Configure(all map[string]Channel) error {
	for name, cfg := range all {
		if !paths.ValidChannel(name) {
			return fmt.Errorf("%s is no name of a channel", response.Quote(name))
		}
		if err := cfg.Check(); err != nil {
			return fmt.Errorf("channel %s: %w", name, err)
		}
	}
	next := map[string]*channel{}
	for name, cfg := range all {
		cfg.Schedule = slices.Clone(cfg.Schedule)
		next[name] = newChannel(p.common, name, cfg)
		if c, is := p.channel(name), next[name]; c != nil && c.segmentDuration == is.segmentDuration && c.window == is.window && c.depth == is.depth && c.dvr == is.dvr {
			next[name] = c
			c.configure(&cfg)
			c.wake()
		}
	}
	p.channels.Store(&next)
	loop.Wake(p.changed)
	return nil
}

func (p *Playout) channel(name string) *channel { return (*p.channels.Load())[name] }

// Run keeps the channels on the air until ctx is done.
func (p *Playout) Run(ctx context.Context) error {
	var following sync.WaitGroup
	defer following.Wait()
	if p.opts.Others != nil {
		following.Go(func() { p.followFleet(ctx) })
	}
	running := map[*channel]func(){}
	defer func() {
		for _, stop := range running {
			stop()
		}
	}()
	settled := time.After(settleFor)
	for {
		for c, stop := range running {
			if p.channel(c.name) != c { // before its successor starts, which has the same journal
				stop()
				delete(running, c)
				p.noteRemoved(ctx, journalDir+c.name+"/")
			}
		}
		for _, c := range *p.channels.Load() {
			if running[c] == nil {
				ctx, cancel := context.WithCancel(ctx)
				var done sync.WaitGroup
				done.Go(func() { newPlanner(c).run(ctx) })
				running[c] = func() { cancel(); done.Wait() }
			}
		}
		select {
		case <-p.changed:
		case <-settled:
			p.noteRemoved(ctx, journalDir)
		case <-ctx.Done():
			return nil
		}
	}
}

// Dismiss responds to the requests that wait for a segment, and those that would.
func (p *Playout) Dismiss() { p.dismiss() }

// Viewers returns a handler that serves /live/NAME/ of scheduled channels, and leaves all else to next.
func (p *Playout) Viewers(next web.Handler) web.Handler {
	return &playback.Mount{Find: p.find, Renderings: p.metrics.renderings, Count: p.metrics.count, Encrypter: p.opts.Encrypter, Next: next}
}

// find returns a channel that has a history.
func (p *Playout) find(_ context.Context, area, name, rest string) (media.Source, string, error) {
	switch c := p.channel(name); {
	case area != playback.Live || c == nil:
		return nil, "", nil
	case c.history.Load() != nil:
		return c, rest, nil
	case c.tried.Load():
		return nil, "", errOffAir
	default:
		return nil, "", c.unreadable(errNotRead)
	}
}

// Has reports whether a channel is a scheduled one.
func (p *Playout) Has(channel string) bool { return p.channel(channel) != nil }

// Names returns the channels, in order.
func (p *Playout) Names() []string { return slices.Sorted(maps.Keys(*p.channels.Load())) }
