// Package origin receives the streams that FFmpeg and other encoders push, and serves them as HLS,
// live and on demand.
//
// Playlists are made from the media that are stored, never copied from the encoder's: every segment
// listed can be fetched whole, a lost one is marked EXT-X-GAP, names of segments are never reused,
// media sequence numbers never go back, and an encoder that restarts, aborts an upload or sends
// garbage harms only its own stream. Publishing does no disk or network I/O.
//
// A receiver handles the requests of encoders. A channel stores uploads under its lock, has a
// [sequence.Intake] for each rendition decide which segment comes next, and hands that to its
// publication, which appends it to the rendition's log, publishes the next [live.Version] of the
// playlist, and passes it to a [recording.Recorder]. A [playback.Channel] answers viewers from
// there.
//
// A channel with named encoders, and every channel of a pair of origins, takes no uploads itself. Its
// switcher has a hidden channel for each encoder, and a splice publishes the segments of the one on air.
// In a pair its role says whether it does so and sends the changes, or applies those of the peer.
//
// An upload without a length is found too large only at the limit. The next one of that rendition is
// therefore refused before its body; then one is tried, two are refused, and so on for up to 30 s. A
// segment that fits, a new run of the encoder or a raised limit ends that at once. A refused upload
// frees its connection slot with the response.
//
// Subtitles from FFmpeg get the X-TIMESTAMP-MAP that it leaves out. When an open segment is as long as
// those before it and has as many parts, its last part is taken for its end, and the preload hint names
// the first part of the next segment. A chunk whose time does not continue the last one starts a new
// segment. Package sequence has the rules of publishing.
package origin

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/blob"
	"weir/internal/faultlog"
	"weir/internal/records"
	"weir/internal/spool"
	"weir/internal/web"
	"weir/origin/internal/access"
	"weir/origin/internal/advice"
	"weir/origin/internal/daterange"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/metrics"
	"weir/origin/internal/pair"
	"weir/origin/internal/paths"
	"weir/origin/internal/preamble"
	"weir/origin/internal/publishers"
	"weir/origin/internal/recording"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/origin/internal/uploads"
	"weir/origin/internal/vod"
)

// Options configures an [Origin]. A zero field has the default named beside it.
type Options struct {
	// Defaults configures every channel that is not in Channels. Those inherit nothing from it: a
	// zero field there has the default named beside that field.
	Defaults Channel
	Channels map[string]Channel

	// Publishers returns who may push. It is called at each request and must not block; what it
	// returned must not be changed. nil or an empty result: nobody may push, unless OpenIngest.
	Publishers func() []Publisher
	// OpenIngest lets everybody push while there are no Publishers. The caller
	// guarantees that ingest is reached from this machine only.
	OpenIngest bool

	// NamedOnly answers 404 to uploads that would create a channel which is not in Channels.
	NamedOnly bool

	// MayWrite returns why the origin must not change the Bucket, and must not block. While it returns an error, the
	// disk keeps what is not uploaded, nothing is deleted from the archive, and [Origin.Remove] returns that error for a
	// channel that has one. After an error with status 503 the removal waits instead. nil: it always may.
	MayWrite func() error

	// Records says which asset has each name; in a pair the caller mirrors it through [Peer.Shared]. nil: the origin
	// keeps and mirrors records of its own, in the Store.
	Records records.Store

	MaxChannels int                   // channels that may exist at once; more are refused with 503. 0: 1000
	MaxUpload   int64                 // bytes of one pushed file; more is 413. 0: 64 MiB
	Store       *Store                // nil: memory only
	Bucket      Bucket                // for the archive of channels; origins may share it. nil: there is none
	Peer        *Peer                 // nil: the origin is alone
	Memory      int64                 // bytes of memory for uploads, media and pushed playlists together. 0: 1 GiB
	Slab        *spool.Slab           // buffers of uploads; all that is allocated from it counts against Memory. nil: a new one
	Log         *slog.Logger          // nil: discard
	Registerer  prometheus.Registerer // nil: metrics are kept but not registered
}

// Channel configures how one channel is published.
type Channel struct {
	// TargetDuration is EXT-X-TARGETDURATION, in whole seconds from 1 to 60 (a fraction
	// is rounded up). 0: learned from the first playlist pushed.
	TargetDuration time.Duration
	// Window is how much media the playlist lists, to an eighth of a target duration: never fewer
	// than 6 segments, never less than 3 target durations. 0: 30 s.
	Window time.Duration
	// Retention is how long segments can be fetched after they left the playlist; never less than
	// HLSbis 6.2.2 asks for. 0: 60 s.
	Retention time.Duration
	// DVR is how far back viewers can go beyond the window; it needs a Store. 0: not at all.
	DVR time.Duration
	// Archive is how far back the Bucket keeps the channel. Only an origin with a Store uploads. 0: not at all.
	Archive time.Duration
	// DVRMax is how many bytes of the Store the channel may use. 0: what Store.Max allows.
	DVRMax int64
	// HoldFor is how long a segment that the encoder listed but did not upload delays those after
	// it, before it is published as a gap. 0: 1.5 target durations.
	HoldFor time.Duration
	// NoParts publishes whole segments only, even where the encoder uploads them chunk by chunk.
	NoParts bool
	// PartTarget is the PART-TARGET of playlists with partial segments. 0: learned from the chunks
	// of the first segment.
	PartTarget time.Duration
	// BlockFor is how long a request may wait for a segment or part that is not published yet;
	// never more than three target durations. 0: as long as that, but at most 9 s, since players
	// give up after 10.
	BlockFor time.Duration
	// EndWithEncoder ends the channel when its encoder's playlist has EXT-X-ENDLIST. Otherwise the
	// channel waits for the encoder to come back.
	EndWithEncoder bool
	// AdMarkers selects the tags by which playlists signal the ad breaks that the encoder marks, to
	// players and to ad services in between.
	AdMarkers AdMarkers
	// Memory is how many bytes the channel's uploads, media and pushed playlists may take;
	// an upload beyond it is refused with 507. 0: only Options.Memory bounds them.
	Memory int64
	// Renditions names the renditions, as in viewers' URLs, that the first multivariant playlist of
	// a channel waits for. None: those that a pushed multivariant playlist names, or whatever is
	// pushed within a moment.
	Renditions []string
	// Encoders names the encoders that push to NAME@ENCODER, the preferred one first. None: the
	// encoder on air stays there while it is healthy.
	Encoders []string
	// ReturnAfter is how long a preferred encoder has to be healthy before it takes over from a
	// healthy one. 0: 30 s.
	ReturnAfter time.Duration
	// Silent is for how long an encoder's sound may be silence before another one takes over.
	// 0: 30 s; negative: for ever.
	Silent time.Duration
}

// environment is what all channels of an origin share.
type environment struct {
	metrics       *metrics.Set
	faults        *faultlog.Log // rate-limited log lines about refused requests and faults of encoders
	slab          *spool.Slab   // buffers of uploads
	seed          maphash.Seed  // of the hashes that identify repeated chunks
	full          func() bool   // reports whether Options.Memory is used up
	unstoredBytes *atomic.Int64 // bytes of incomplete chunk headers, which are not in the slab yet
	shuttingDown  *atomic.Bool  // the process exits: endless request bodies are ended at their next chunk
	preambles     *preamble.Store
	clock         *recording.Clock
	config        func(channel string) Channel // as it is in force, for the keys that apply to running channels
	newEpoch      func(now time.Time) string
}

// An Origin receives pushed streams and serves them to viewers.
type Origin struct {
	*registry
	receiver receiver
	assets   *vod.Library // nil: memory only

	diskFailed atomic.Pointer[time.Time] // when the store was last seen to fail; only in a pair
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
	o := &Origin{registry: &registry{opts: opts, owners: &recording.Owners{}}}
	o.receiver.registry, o.receiver.command = o.registry, o.command
	o.environment = environment{
		faults: &faultlog.Log{}, slab: opts.Slab, seed: maphash.MakeSeed(), full: o.memoryFull, unstoredBytes: &atomic.Int64{}, shuttingDown: &atomic.Bool{},
		preambles: preamble.NewStore(opts.MaxChannels), clock: recording.NewClock(opts.Log), config: o.channelConfig, newEpoch: o.epoch,
	}
	o.channels.Store(&map[string]*channel{})
	if err := o.Configure(opts.Defaults, opts.Channels); err != nil {
		return nil, fmt.Errorf("origin.Options: %w", err)
	}
	o.closed.Store(&map[string]time.Time{})
	o.metrics = metrics.New(metrics.Options{Registerer: opts.Registerer, InUse: o.inUse, Results: results, Deletions: deletions, Refusals: refusals})
	var status func() recording.Status // nil: there is no store
	if opts.Store != nil {
		status = o.StoreStatus
	}
	o.recorded = recording.NewMetrics(opts.Registerer, status)
	o.reader = recording.NewReader(opts.Slab, opts.Memory, o.recorded)
	var err error
	if o.pasts, err = dvr.NewCache(dvr.Options{Bytes: opts.Memory / 32, Renderings: o.metrics.Live.Renderings, Segments: o.metrics.PastSegments}); err != nil {
		return nil, err
	}
	o.lost, o.gone = map[string]bool{}, map[string]pair.Standing{}
	if opts.Store != nil {
		if err := o.openStore(); err != nil {
			return nil, err
		}
	}
	if err := o.openArchive(); err != nil {
		return nil, errors.Join(err, o.Close())
	}
	if m := pair.NewMetrics(opts.Registerer); opts.Peer != nil {
		o.pairUp(m)
	}
	return o, nil
}

// Viewers serves /live/{channel}/index.m3u8, /live/{channel}/{rendition}/index.m3u8 and
// iframes.m3u8 beside it, and the media they name. It authorizes nobody: [access.Policy] does.
func (o *Origin) Viewers() web.Handler { return web.HandlerFunc(o.view) }

// view answers a viewer's request and counts the response.
func (o *Origin) view(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Method == http.MethodOptions {
		o.metrics.Answered(response.Other, http.StatusNoContent)
		return response.Preflight(req, access.PullKeyHeader), nil
	}
	answer := o.answer
	if o.link != nil {
		answer = o.answerInPair
	}
	kind, resp, err := answer(ctx, req)
	status := web.StatusOf(err)
	if err == nil {
		status = resp.Status
	}
	o.metrics.Answered(kind, status)
	if err != nil {
		if web.ReasonOf(err) == live.ReasonStalled {
			o.metrics.Live.Stalled.Inc()
		}
		return nil, response.ErrorForPages(err)
	}
	return response.ForPages(resp), nil
}

func (o *Origin) answer(ctx context.Context, req *web.Request) (response.Kind, *web.Response, error) {
	if req.Method != http.MethodGet && req.Method != http.MethodHead {
		e := response.Errorf(http.StatusMethodNotAllowed, "method", "viewers ask with GET or HEAD")
		e.Header = web.NewHeader("Allow", web.ReadMethods)
		return response.Other, nil, e
	}
	if rest, ok := strings.CutPrefix(req.Path, "/vod/"); ok {
		if o.assets == nil {
			name, _, _ := strings.Cut(rest, "/")
			return response.Other, response.NotFound("no_such_asset", "no such asset: "+response.Quote(name), response.Soon), nil
		}
		return o.assets.Serve(ctx, req, rest)
	}
	rest, ok := strings.CutPrefix(req.Path, "/live/")
	if !ok {
		return response.Other, response.NotFound("no_such_path", "streams are at /live/{channel}/index.m3u8, assets at /vod/{asset}/index.m3u8", response.Soon), nil
	}
	name, file, _ := strings.Cut(rest, "/")
	c := o.channel(name)
	if x := o.archived(name, c); x != nil {
		if kind, resp, err := o.archive.Serve(ctx, req, x, file); c != nil || resp != nil || err != nil {
			return kind, resp, err
		}
	}
	if c == nil {
		return response.Other, response.NotFound("no_such_channel", "no such channel: "+response.Quote(name), response.Soon), nil
	}
	return c.pub.view.Serve(ctx, req, file)
}

func (c Channel) check() error {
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

// tickEvery is how late Run acts on what is due, at most.
const tickEvery = 50 * time.Millisecond

// Run publishes gaps for segments that were never uploaded, releases media whose retention is over,
// and writes to Store and Bucket. It blocks until ctx is done, and then until pending writes are on disk,
// a few seconds at most. An Origin without Run serves, but frees no media and, with a Store,
// publishes hardly anything: segment numbers are reserved on disk first.
func (o *Origin) Run(ctx context.Context) error {
	if o.link != nil {
		linked := make(chan struct{})
		go func() { defer close(linked); o.link.Run(ctx) }()
		defer func() { wait(linked, time.After(recording.CloseTimeout)) }() // it may be reading from the disk
	}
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
	t := time.NewTicker(tickEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-t.C:
			o.tick(now)
		}
	}
}

func (o *Origin) tick(now time.Time) {
	short := o.inUse() > o.opts.Memory/10*9
	for _, c := range *o.channels.Load() {
		if now.UnixNano() < c.nextDue.Load() && !c.switched.Load() {
			continue
		}
		if c.tick(now, short) {
			o.remove(c)
		}
	}
}

// Close releases all media. Nothing may be pushed or served afterwards.
func (o *Origin) Close() error {
	for _, c := range *o.channels.Load() {
		c.close()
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

// Configure replaces Options.Defaults and Options.Channels for channels that begin from now on. Others stay as they
// are until the origin is started again, but for Encoders, ReturnAfter and Silent.
func (o *Origin) Configure(defaults Channel, named map[string]Channel) error {
	for name, c := range named {
		if !paths.ValidChannel(name) {
			return fmt.Errorf("%q is no channel name", name)
		}
		if err := c.check(); err != nil {
			return fmt.Errorf("channel %s: %w", name, err)
		}
	}
	if err := defaults.check(); err != nil {
		return fmt.Errorf("channel defaults: %w", err)
	}
	o.rules.Store(&rules{defaults, maps.Clone(named)})
	for _, c := range *o.channels.Load() {
		c.compareAgain()
	}
	return nil
}

// Names under which programs know types that live in packages below this one.
type (
	// Access is an [access.Policy].
	Access = access.Policy
	// AccessMode is an [access.Mode].
	AccessMode = access.Mode
	// Publisher is a [publishers.Publisher].
	Publisher = publishers.Publisher
	// Keyring is a [publishers.Keyring].
	Keyring = publishers.Keyring
	// PublishedStreams are [publishers.Streams].
	PublishedStreams = publishers.Streams
	// Limits are [publishers.Limits].
	Limits = publishers.Limits
	// Warning says what a channel's encoder had better do otherwise.
	Warning = advice.Warning
	// Store says where an origin keeps what it publishes.
	Store = recording.Config
	// Bucket stores the archive of channels.
	Bucket = blob.Store
	// StoreStatus is how the disk does.
	StoreStatus = recording.Status
	// StoreState is how well the disk does.
	StoreState = recording.State
	// AssetInfo is a finished programme, to be played at /vod/{asset}/index.m3u8.
	AssetInfo = vod.Info
)

// Why a date range is not listed.
var (
	ErrRangeAltered = daterange.ErrAltered
	ErrRangeSpent   = daterange.ErrSpent
	ErrRangeOver    = daterange.ErrOver
	ErrRangesFull   = daterange.ErrFull
)

// Why an asset cannot be made, or is not there.
var (
	ErrNoAsset     = vod.ErrNotFound
	ErrAssetExists = vod.ErrExists
	ErrNothingKept = vod.ErrNothingKept
)

// The modes of access.
const (
	AccessOpen    = access.Open
	AccessPullKey = access.PullKey
	AccessCIDR    = access.CIDR
	AccessMTLS    = access.MTLS

	PullKeyHeader = access.PullKeyHeader
)

// Bounds of a channel's PART-TARGET.
const (
	MinPartTarget = live.MinPartTarget
	MaxPartTarget = live.MaxPartTarget
)

// The states of a store.
const (
	StoreOff     = recording.StateOff
	StoreOK      = recording.StateOK
	StoreSlow    = recording.StateSlow
	StoreFull    = recording.StateFull
	StoreFailing = recording.StateFailing
)
