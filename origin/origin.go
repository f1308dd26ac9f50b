// Package origin receives the streams that FFmpeg and other encoders push, and serves them as HLS,
// live and on demand.
//
// Playlists are made from the media that are stored, never copied from the encoder's: every segment
// listed can be fetched whole, a lost one is marked EXT-X-GAP, names of segments are never reused,
// media sequence numbers never go back, and an encoder that restarts, aborts an upload or sends
// garbage harms only its own stream. Publishing does no disk or network I/O.
//
// The work is done by four packages, each of which uses only those before it. Package packager numbers, dates and
// appends segments. Package ingest turns the uploads of one encoder into such segments. Package splice copies the
// encoder on air into a channel that has several, each with a hidden channel of its own. Package replica keeps the
// channel the same on a pair of origins. This package puts them together under one lock for each channel, and hands
// the packager's changes to a [recording.Recorder] before it unlocks.
package origin

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/media/tap"
	"weir/internal/storage/records"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/encrypt"
	"weir/origin/internal/channel/admission"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/preamble"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/input/uploads"
	"weir/origin/internal/metrics"
	"weir/origin/internal/output/playback"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/assets"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// Options configures an [Origin]. A zero field has the default named beside it.
type Options struct {
	// Defaults configures every channel that is not in Channels. Those inherit nothing from it: a
	// zero field there has the default named beside that field.
	Defaults Channel
	Channels map[string]Channel

	// KeyRotation is how often the keys of encrypted channels rotate. Their MPDs begin a period each time.
	KeyRotation time.Duration

	// Publishers returns who may push. It is called at each request and must not block; what it
	// returned must not be changed. nil or an empty result: no encoder may push, unless OpenIngest.
	Publishers func() []Publisher
	// OpenIngest lets everybody push while there are no Publishers. The caller
	// guarantees that ingest is reached from this machine only.
	OpenIngest bool
	// Event returns from and until when a channel takes uploads, except by [Origin.EncoderIngest]. Either time may be zero.
	// It is called at each upload and must not block. nil: all channels always do.
	Event func(channel string) (start, end time.Time)

	// Pins returns what some channels keep for more than catch-up. A Store that lacks room deletes that last. It is
	// called every few seconds. nil: all is catch-up.
	Pins func(channels []string) map[string]Pin
	// Grace is how long a channel keeps its media by its former DVR if the origin starts with a shorter one.
	// [Origin.Reconfigure] grants none. 0: no time.
	Grace time.Duration

	// NamedOnly responds with 404 to uploads that would create a channel which is not in Channels.
	NamedOnly bool

	// MayWrite returns why the origin must not change the Bucket, and must not block. While it returns an error, the
	// disk keeps what is not uploaded, nothing is deleted from the archive, and [Origin.Remove] returns that error for a
	// channel that has one. After an error with status 503 the removal waits instead. nil: it always may.
	MayWrite func() error

	// Records says which asset has each name; in a pair the caller mirrors it through [Peer.Shared]. nil: the origin
	// keeps and mirrors records of its own, in the Store.
	Records records.Store
	// Fleet says that Records also names the assets of origins other than the Peer. Without Others they stay with those.
	Fleet bool
	// Others returns a client of [Origin.FleetHandler] for each other origin of the fleet, by its name. This origin reads
	// from them what its channels have published there, and copies their assets. It needs Records, and must not block.
	Others func() map[string]web.Handler

	MaxChannels int                   // channels that may exist at once; more are refused with 503. 0: 1000
	MaxUpload   int64                 // bytes of one pushed file; more is 413. 0: 64 MiB
	Store       *Store                // nil: memory only
	Bucket      Bucket                // for the archive of channels; origins may share it. nil: there is none
	Peer        *Peer                 // nil: the origin is alone until [Origin.Pair]
	Memory      int64                 // bytes of memory for uploads, media and pushed playlists together. 0: 1 GiB
	Slab        *spool.Slab           // buffers of uploads; all that is allocated from it counts against Memory. nil: a new one
	Encrypter   *encrypt.Encrypter    // of the titles that are protected. nil: none is
	Tap         func(string) *tap.Tap // returns that of an on-demand channel, or nil. nil: none has one
	Log         *slog.Logger          // nil: discard
	Registerer  prometheus.Registerer // nil: metrics are kept but not registered
}

// Channel configures how one channel is published.
type Channel = packager.Config

func checkChannel(c Channel) error {
	switch {
	case c.TargetDuration < 0 || c.TargetDuration > sequence.MaxTarget*time.Second:
		return fmt.Errorf("TargetDuration %v is not within 0 and %d s", c.TargetDuration, sequence.MaxTarget)
	case c.Window < 0 || c.Retention < 0 || c.HoldFor < 0 || c.DVR < 0 || c.Archive < 0 || c.DVRMax < 0 || c.Memory < 0:
		return errors.New("Window, Retention, HoldFor, DVR, Archive, DVRMax and Memory must not be negative")
	case c.PartTarget != 0 && (c.PartTarget < live.MinPartTarget || c.PartTarget > live.MaxPartTarget):
		return fmt.Errorf("PartTarget %v is not within %v and %v", c.PartTarget, live.MinPartTarget, live.MaxPartTarget)
	case c.TargetDuration > 0 && c.PartTarget > c.TargetDuration:
		return fmt.Errorf("PartTarget %v is more than TargetDuration %v", c.PartTarget, c.TargetDuration)
	case c.BlockFor < 0:
		return fmt.Errorf("BlockFor %v must not be negative", c.BlockFor)
	case len(c.Renditions) > uploads.MaxRenditions:
		return fmt.Errorf("Renditions: %d of them, at most %d can be published", len(c.Renditions), uploads.MaxRenditions)
	}
	for _, name := range c.Encoders {
		if !paths.ValidEncoder(name) {
			return fmt.Errorf("Encoders: %s is no name of one", response.Quote(name))
		}
	}
	for _, name := range c.Renditions {
		if !paths.ValidRendition(name) {
			return fmt.Errorf("Renditions: %s is no name of one", response.Quote(name))
		}
	}
	return nil
}

// An Origin receives pushed streams and serves them to viewers.
//
// Its methods leave the work to the registry and its channels.
type Origin struct {
	*registry
	receiver *ingest.Receiver
	assets   *assets.Library // nil: memory only
	viewers  *playback.Mount

	otherStarts *otherStarts

	pairMetrics *pair.Metrics
	paired      chan struct{}             // closed when there is a link
	diskFailed  atomic.Pointer[time.Time] // when the store was last seen to fail; only in a pair
}

// New returns an Origin. It starts nothing.
func New(opts Options) (*Origin, error) {
	if opts.MaxChannels == 0 {
		opts.MaxChannels = 1000
	}
	if opts.MaxUpload == 0 {
		opts.MaxUpload = 64 << 20
	}
	if opts.Memory == 0 {
		opts.Memory = 1 << 30
	}
	if opts.MaxChannels < 0 || opts.MaxUpload < 0 || opts.Memory < 0 {
		return nil, errors.New("origin.Options: MaxChannels, MaxUpload and Memory must not be negative")
	}
	if opts.Peer != nil && opts.Peer.Client == nil {
		return nil, errors.New("origin.Options: Peer needs a Client")
	}
	if opts.Slab == nil {
		opts.Slab = spool.NewSlab(spool.SlabOptions{})
	}
	if opts.Log == nil {
		opts.Log = slog.New(slog.DiscardHandler)
	}
	o := &Origin{registry: &registry{opts: opts, owners: &recording.Owners{}}, otherStarts: &otherStarts{}}
	o.memory.Control, o.memory.limit = admission.New(opts.Memory), opts.Memory
	o.memory.Register(opts.Registerer)
	o.env = packager.Env{
		Faults: &faultlog.Log{}, Slab: opts.Slab, Seed: maphash.MakeSeed(), Full: o.memoryFull, Texts: &atomic.Int64{}, UnstoredBytes: &atomic.Int64{}, ShuttingDown: &atomic.Bool{},
		Preambles: preamble.NewStore(opts.MaxChannels), Clock: recording.NewClock(opts.Log), Config: o.channelConfig, NewEpoch: o.epoch, KeyRotation: opts.KeyRotation,
	}
	o.channels.Store(&map[string]*channel{})
	if err := o.Configure(opts.Defaults, opts.Channels); err != nil {
		return nil, fmt.Errorf("origin.Options: %w", err)
	}
	o.closed.Store(&map[string]time.Time{})
	o.env.Metrics = metrics.New(metrics.Options{Registerer: opts.Registerer, InUse: o.inUse, Results: ingest.Results, Deletions: ingest.Deletions,
		Refusals: slices.Concat(ingest.Refusals, []string{reasonUnknown, reasonOwn, reasonEnded, reasonRemoved, reasonMoved})})
	o.receiver = &ingest.Receiver{Env: &o.env, Channels: ingested{o}, Memory: ingested{o},
		Publishers: opts.Publishers, OpenIngest: opts.OpenIngest, MaxUpload: opts.MaxUpload, Event: opts.Event, Log: opts.Log}
	var status func() recording.Status // nil: there is no store
	if opts.Store != nil {
		status = o.StoreStatus
	}
	o.recorded = recording.NewMetrics(opts.Registerer, status)
	o.reader = recording.NewReader(opts.Slab, opts.Memory, o.recorded)
	var err error
	if o.pasts, err = dvr.NewCache(dvr.Options{Bytes: opts.Memory / 32, Renderings: o.env.Metrics.Live.Renderings, Segments: o.env.Metrics.PastSegments}); err != nil {
		return nil, err
	}
	o.lost, o.gone = map[string]bool{}, map[string]pair.Standing{}
	o.deferred, o.starts = map[string]uint64{}, make(chan string, maxStarts)
	if opts.Store != nil {
		if err := o.openStore(); err != nil {
			return nil, err
		}
	}
	if err := o.openArchive(); err != nil {
		return nil, errors.Join(err, o.Close())
	}
	o.pairMetrics, o.paired = pair.NewMetrics(opts.Registerer), make(chan struct{})
	if opts.Peer != nil {
		o.startPaired(*opts.Peer)
	}
	o.mountViewers()
	return o, nil
}

// Run publishes gaps for segments that were never uploaded, releases media whose retention is over,
// and writes to Store and Bucket. It blocks until ctx is done, and then until pending writes are on disk,
// a few seconds at most. An Origin without Run serves, but frees no media and, with a Store,
// publishes hardly anything: segment numbers are reserved on disk first.
func (o *Origin) Run(ctx context.Context) error {
	linked := make(chan struct{})
	go func() { defer close(linked); o.runLink(ctx) }()
	defer func() { wait(linked, time.After(recording.CloseTimeout)) }() // it may be reading from the disk
	if o.store != nil {
		defer o.record(ctx)()
		followed := make(chan struct{})
		go func() { defer close(followed); o.assets.Run(ctx) }()
		defer func() { wait(followed, time.After(recording.CloseTimeout)) }()
		verified := make(chan struct{})
		go func() { defer close(verified); o.verify(ctx) }()
		defer func() { wait(verified, time.After(recording.CloseTimeout)) }()
	}
	if o.archive != nil {
		archived := make(chan struct{})
		go func() { defer close(archived); o.archive.Run(ctx) }()
		defer func() { wait(archived, time.After(recording.CloseTimeout)) }()
	}
	for now := range loop.Every(ctx, ingest.TickEvery) {
		o.tick(now)
	}
	return nil
}

func (o *Origin) tick(now time.Time) {
	short := o.memoryShort()
	o.reader.Trim(now, short)
	for _, c := range *o.channels.Load() {
		if !c.needsTick(now) {
			continue
		}
		if c.tick(now, short) {
			o.remove(c)
		}
	}
	o.reviewMemory(now)
}

// Close releases all media. Nothing may be pushed or served afterwards.
func (o *Origin) Close() error {
	o.env.Metrics.PrepareToForgetAll()
	for _, c := range *o.channels.Load() {
		c.close()
		o.memory.Release(&c.memory.Ticket)
	}
	o.channels.Store(&map[string]*channel{})
	o.reader.Close()
	if o.assets != nil {
		o.assets.Close()
	}
	if o.archive != nil {
		o.archive.Close()
	}
	if o.store != nil {
		return o.store.Close()
	}
	return nil
}

// Configure replaces Options.Defaults and Options.Channels for channels that start from now on. Others stay as they
// are until the origin is started again, but for Encoders, ReturnAfter and Silent.
func (o *Origin) Configure(defaults Channel, named map[string]Channel) error {
	return o.ConfigureWith(defaults, named, nil)
}

// ConfigureWith is Configure for thousands of channels, of which few run. The origin calls others when it needs the settings
// of a channel that is not named. That returns valid ones, or nil for the defaults, and must not call the origin.
func (o *Origin) ConfigureWith(defaults Channel, named map[string]Channel, others func(name string) *Channel) error {
	for name, c := range named {
		if err := checkNamed(name, c); err != nil {
			return err
		}
	}
	if err := checkChannel(defaults); err != nil {
		return fmt.Errorf("channel defaults: %w", err)
	}
	o.rules.Store(newRules(defaults, named, others))
	for _, c := range *o.channels.Load() {
		c.role().CompareAgain()
	}
	return nil
}

// LimitStore replaces Max, AssetsApart, Headroom and Assured of Options.Store. It does nothing if either is nil.
func (o *Origin) LimitStore(s *Store) {
	if o.store != nil && s != nil {
		o.store.Limit(*s)
	}
}

// Leave ends request bodies without end where their next chunk begins, because the process is about
// to exit: they would never end by themselves, and their encoders continue at another origin, or
// reconnect.
func (o *Origin) Leave() { o.env.ShuttingDown.Store(true) }

// Dismiss responds with 503 to all requests that wait for a segment or part, and to those that
// would, because the process is about to exit and accepts no uploads any more: they would delay its
// exit, and the start of the next process.
func (o *Origin) Dismiss() {
	for _, c := range *o.channels.Load() {
		c.pub.View.Dismiss()
	}
}
