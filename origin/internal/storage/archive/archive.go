// Package archive keeps the past of live channels in a bucket, and serves it from there and from the disks of a fleet.
//
// The segments that begin within one period make a pack: an object with an index and the media of all
// renditions. Packs are named by their time and contents and never change, so origins share a bucket
// without a lock. An origin uploads only the segments that the bucket lacks, and the follower of a pair
// gives its leader time to do so first. Where two origins have published different segments for one
// time, both are stored and playlists follow one of them. keys.go has the layout.
//
// An origin claims each channel that it uploads. A removal withdraws its claim and its pair's, and deletes the packs
// only if no other origin has one.
//
// Publishing never waits for the bucket. Uploads read from the disk, which keeps a segment until
// the bucket has it ([dvr.Index.Hold]). After a failed read, requests that need the bucket get
// 503 at once until a probe succeeds.
//
// In a fleet, each origin that has had a channel keeps that part in its DVR. Readers take the pages of those DVRs for
// packs, so playlists and cuts join them as they join the bucket's, also where there is no bucket. offer.go has the protocol.
//
// No request costs more as the archive deepens: a playlist lists the hours of its span, and a segment
// is found by one listing. Indexes and listings share a cache of fixed size. Indexes and media are
// checked against their checksums at each reading.
package archive

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/loadcache"
	"weir/internal/base/problem"
	"weir/internal/format/duration"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// Reason is that of the 503 for what only the bucket or another origin has, while that cannot be read.
const Reason = "archive_unavailable"

const (
	uploadsAtOnce = 4
	// spansAtOnce bounds the listings that are being made, each of which holds the indexes of its span.
	spansAtOnce = 8
	// openReach is how long the playlist of an open span grows, unless the DVR is deeper.
	openReach = 6 * time.Hour
	// longestSpan is how much of the bucket one playlist or programme may take in, unless the DVR is deeper.
	longestSpan = 24 * time.Hour
	// warnBehind is how late uploads may be before readiness warns.
	warnBehind = 15 * time.Minute
)

// Options configures an [Archive].
type Options struct {
	Bucket   blob.Store        // nil: there are only the disks of Others
	MayWrite func() error      // why the bucket must not be changed now; nil: it always may
	Store    *recording.Store  // for removals that the bucket has not taken yet; nil: memory only
	Clock    *recording.Clock  // nil: one that remembers nothing
	Owners   *recording.Owners // nil: the origin has no store
	Channels func() []Channel  // those on this origin that have an archive
	// Depth returns the depth that is configured for a name, whether or not there is such a channel.
	Depth     func(channel string) time.Duration
	Playlists *dvr.Cache
	Slab      *spool.Slab
	Memory    int64 // of the origin
	Metrics   *Metrics
	Log       *slog.Logger

	// The rest is nil outside a fleet.
	Others  func() map[string]web.Handler // clients of the other origins, by their names
	Own     web.Handler                   // responds as this origin does to those
	Records records.Store
}

// A Channel is a channel that has an archive, or a DVR in a fleet.
type Channel struct {
	Name  string
	DVR   time.Duration // depth on the disk
	Depth time.Duration // and in the bucket

	InFleet  bool   // the disks of a fleet may have some of its past
	Arrived  uint64 // about the number at which it came to this origin
	noBucket bool

	// The rest is nil if this origin does not have the channel.
	View *live.Channel
	Disk recording.Source // nil: it is not recorded
	// FirstOwn returns the number from which on this origin has had the channel without a break. Other origins may have
	// had it between earlier segments, so those are listed from the bucket.
	FirstOwn func() uint64
	// Standing reports whether this origin leads the channel, and when the operator last changed its state.
	Standing func() (leads bool, changed time.Time)
}

// OnDisks returns the channel without its part in the bucket.
func (c Channel) OnDisks() *Channel {
	c.Depth, c.noBucket = c.DVR, true
	return &c
}

// NoneOwn is what [Channel.FirstOwn] returns while the channel moves to or from this origin.
const NoneOwn = math.MaxInt64

// Reach returns how long the playlist of an open span grows, for a channel with these depths.
func Reach(onDisk, inBucket time.Duration) time.Duration {
	return max(onDisk, min(inBucket, openReach))
}

// period returns how much time a pack covers. Retention removes whole packs, so they are small beside the
// depth. Every period divides an hour.
func period(depth time.Duration) time.Duration {
	for _, d := range []time.Duration{5 * time.Minute, time.Minute, 30 * time.Second, 10 * time.Second} {
		if depth >= 100*d {
			return d
		}
	}
	return 5 * time.Second
}

// grace returns how long packs stay beyond the depth, for players and caches that have a playlist
// (Availability Duration, HLSbis 6.2.2).
func grace(depth time.Duration) time.Duration { return min(depth, time.Hour) }

// An Archive uploads the channels of an origin, serves those of all origins, and removes what is too old.
type Archive struct {
	opts     Options
	bucket   *bucket
	cache    *loadcache.Cache  // of listings and indexes
	reader   *recording.Reader // apart from the disk's, whose turns a slow bucket must not take
	removals *removals
	faults   faultlog.Log
	slots    chan struct{} // uploads at once
	spans    chan struct{} // listings at once
	behind   atomic.Pointer[delay]
	clock    clock // of retain alone

	ctx  context.Context // of reads, which outlive the request that began them
	stop context.CancelFunc
}

// A delay says which channel's upload is the latest.
type delay struct {
	channel string
	by      time.Duration
}

// New returns an Archive. It starts nothing, and does not query the bucket.
func New(o Options) (*Archive, error) {
	if o.Bucket == nil && o.Others == nil || o.Channels == nil || o.Depth == nil || o.Playlists == nil || o.Slab == nil || o.Metrics == nil || o.Log == nil {
		return nil, errors.New("archive.Options: Bucket or Others, and Channels, Depth, Playlists, Slab, Metrics and Log must be given")
	}
	if o.Others != nil && (o.Own == nil || o.Records == nil) {
		return nil, errors.New("archive.Options: Others needs Own and Records")
	}
	if o.Clock == nil {
		o.Clock = recording.NewClock(o.Log)
	}
	if o.Owners == nil {
		o.Owners = &recording.Owners{}
	}
	r, err := readRemovals(o.Store)
	if err != nil {
		return nil, err
	}
	a := &Archive{opts: o, removals: r, slots: make(chan struct{}, uploadsAtOnce), spans: make(chan struct{}, spansAtOnce), bucket: newBucket(o)}
	a.ctx, a.stop = context.WithCancel(context.Background())
	a.cache = newCache(o.Memory / 16)
	a.reader = recording.NewReader(o.Slab, o.Memory/2, recording.NewMetrics(nil, nil))
	a.behind.Store(&delay{})
	return a, nil
}

// Run uploads and removes until ctx is done. What is not uploaded by then waits on the disk for the next process.
func (a *Archive) Run(ctx context.Context) {
	if a.opts.Bucket == nil {
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { a.bucket.probe(ctx) })
	wg.Go(func() { a.retain(ctx) })
	uploaders := map[*live.Channel]*uploader{}
	var removing atomic.Bool
	for backoff.Sleep(ctx, time.Second) {
		uploaders = a.tick(ctx, &wg, uploaders)
		if a.bucket.writable() && a.removals.any() && removing.CompareAndSwap(false, true) {
			wg.Go(func() { defer removing.Store(false); a.writeRemovals(ctx) })
		}
	}
}

// tick starts the uploads that are due, and returns the uploaders of the channels that there are now.
func (a *Archive) tick(ctx context.Context, wg *sync.WaitGroup, was map[*live.Channel]*uploader) map[*live.Channel]*uploader {
	all, now, worst := make(map[*live.Channel]*uploader, len(was)), time.Now(), delay{}
	for _, c := range a.opts.Channels() {
		u := was[c.View]
		if u == nil {
			u = newUploader(a, c)
		}
		all[c.View] = u
		if by := u.review(now); by > worst.by {
			worst = delay{c.Name, by}
		}
		if u.due(now) {
			u.busy.Store(true)
			wg.Go(func() { defer u.busy.Store(false); u.run(ctx) })
		}
	}
	a.behind.Store(&worst)
	a.opts.Metrics.behind.Set(worst.by.Seconds())
	return all
}

// Warnings returns what is wrong with the archive, for operators.
func (a *Archive) Warnings() (list problem.List) {
	if err := a.bucket.failure(); err != nil {
		list = append(list, problem.New(problem.ArchiveUnreadable, "",
			"the archive (store.s3) cannot be read: live playback goes on, and the disk keeps what is not uploaded while it has room: "+err.Error()))
	}
	if d := a.behind.Load(); d.by > warnBehind {
		list = append(list, problem.Newf(problem.ArchiveBehind, "",
			"the archive (store.s3) is behind by %v, worst for channel %s: the log says whether uploads fail", duration.Format(d.by.Round(time.Minute)), d.channel))
	}
	return list
}

// InUse returns the bytes of memory that segments from the bucket take.
func (a *Archive) InUse() int64 { return a.reader.InUse() }

// Close ends all reads and releases what is cached.
func (a *Archive) Close() {
	a.stop()
	a.cache.Close()
	a.reader.Close()
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
