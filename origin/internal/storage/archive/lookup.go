package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/media"
	"weir/internal/storage/blob"
	"weir/internal/storage/seglog"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// How an Archive finds packs, segments and init segments in the bucket.

// How old a cached response may be.
const (
	fresh      = loadcache.Fresh
	missAge    = time.Second      // that a name is not in the bucket
	listingAge = 10 * time.Second // other origins may have added packs, or removed the channel
	packAge    = time.Hour        // a damaged one may have been repaired
)

const (
	// maxListed bounds the packs of an hour, and the references in a folder.
	maxListed = 10_000
	// overhang is by how much a pack may end after the hour that it is filed under: the longest segment, and more.
	overhang = 5 * time.Minute
	// parallel is how many listings or indexes one request reads at once.
	parallel = 8
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errBusy = response.Errorf(http.StatusServiceUnavailable, "busy", "too many requests wait for the archive (store.s3)")

func newCache(bytes int64) *loadcache.Cache {
	return loadcache.New(loadcache.Options{Bytes: bytes, MaxLoads: 1024, AtOnce: 16})
}

// cached is [loadcache.Load] with loads that end with the archive, and with errors for viewers.
func cached[T any](ctx context.Context, a *Archive, key string, maxAge time.Duration, load func(context.Context) (T, int64, error)) (T, error) {
	value, err := loadcache.Load(ctx, a.cache, key, maxAge, func(context.Context) (T, int64, error) { return load(a.ctx) })
	switch {
	case errors.Is(err, loadcache.ErrBusy):
		err = errBusy
	case errors.Is(err, loadcache.ErrClosed):
		err = unavailable(a.ctx.Err())
	}
	return value, err
}

// marker returns what the bucket says of a channel, with a removal that it has not taken yet.
func (a *Archive) marker(ctx context.Context, channel string, maxAge time.Duration) (marker, error) {
	removed, prefix := a.removals.of(channel), markerPrefix(channel) // in this order: it may be on its way there
	m, err := cached(ctx, a, prefix, maxAge, func(ctx context.Context) (m marker, cost int64, err error) {
		keys, err := a.bucket.list(ctx, prefix, "", maxListed)
		for _, info := range keys {
			m.add(info)
		}
		return m, int64(len(keys)) * 128, err
	})
	m.removed = later(m.removed, removed)
	return m, err
}

// listing returns the packs that the first keys with a prefix lead to.
func (a *Archive) listing(ctx context.Context, prefix string, maxAge time.Duration) ([]reference, error) {
	return cached(ctx, a, prefix, maxAge, func(ctx context.Context) (list []reference, cost int64, err error) {
		keys, err := a.bucket.list(ctx, prefix, "", maxListed)
		for _, info := range keys {
			if r, ok := parseReference(info.Key); ok {
				list, cost = append(list, r), cost+64+int64(len(info.Key))
			}
		}
		return list, cost, err
	})
}

// pack returns the index of a pack; nil: it is not there, or damaged.
func (a *Archive) pack(ctx context.Context, channel string, id packID) (*pack, error) {
	p, err := cached(ctx, a, id.key(channel), packAge, func(ctx context.Context) (*pack, int64, error) {
		x, err := a.readIndex(ctx, channel, id)
		if x == nil {
			return nil, 0, err
		}
		p, cost := newPack(channel, id, x)
		return p, cost, nil
	})
	if errors.Is(err, blob.ErrNotFound) { // it is being uploaded or deleted
		return nil, nil
	}
	return p, err
}

// readIndex reads the index of a pack. It returns nil without an error, and logs that, if it is damaged.
func (a *Archive) readIndex(ctx context.Context, channel string, id packID) (x *index, err error) {
	for range 2 { // the way here may have damaged it
		var text bytes.Buffer
		if err := a.bucket.read(ctx, id.key(channel), 0, id.indexBytes, &text); err != nil {
			return nil, err
		}
		if x, err = parseIndex(id, text.Bytes()); err == nil {
			return x, nil
		}
	}
	a.opts.Metrics.failures.WithLabelValues(failedChecksum).Inc()
	a.faults.Of("damaged index", channel).Error(a.opts.Log, "the index of an object in the archive (store.s3) is damaged: its time is missing in playlists",
		"channel", channel, "file", id.key(channel), "error", err)
	return nil, nil
}

// between returns the packs of a channel that have some of the time between two dates, the oldest first.
func (a *Archive) between(ctx context.Context, channel string, from, to time.Time) ([]*pack, error) {
	if now := time.Now(); to.After(now.Add(time.Hour)) { // dates can run ahead, but not so far
		to = now.Add(time.Hour)
	}
	if !from.Before(to) {
		return nil, nil
	}
	m, err := a.marker(ctx, channel, listingAge)
	if err != nil || m.depth == 0 {
		return nil, err
	}
	var hours []time.Time
	for t := from.Add(-overhang).Truncate(time.Hour); t.Before(to); t = t.Add(time.Hour) {
		hours = append(hours, t)
	}
	lists, err := inParallel(hours, func(t time.Time) ([]reference, error) { return a.listing(ctx, hourPrefix(channel, t), listingAge) })
	if err != nil {
		return nil, err
	}
	wanted := slices.DeleteFunc(slices.Concat(lists...), func(r reference) bool {
		return r.endsBy(later(from, m.removed)) || !time.UnixMilli(r.start).Before(to)
	})
	return a.packs(ctx, channel, wanted)
}

// packs returns the indexes of those packs that can be read.
func (a *Archive) packs(ctx context.Context, channel string, wanted []reference) ([]*pack, error) {
	list, err := inParallel(wanted, func(r reference) (*pack, error) { return a.pack(ctx, channel, r.packID) })
	return slices.DeleteFunc(list, func(p *pack) bool { return p == nil }), err
}

// inParallel returns the results of f in the order of its arguments, or the first error.
func inParallel[A, R any](args []A, f func(A) (R, error)) ([]R, error) {
	results := make([]R, len(args))
	var next atomic.Int64
	var failed atomic.Pointer[error]
	var wg sync.WaitGroup
	for range min(parallel, len(args)) {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(args)) && failed.Load() == nil; i = next.Add(1) - 1 {
				var err error
				if results[i], err = f(args[i]); err != nil {
					failed.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	wg.Wait()
	if err := failed.Load(); err != nil {
		return nil, *err
	}
	return results, nil
}

// segment returns the segment of that name, with media if any pack has those; nil: the bucket does not have it.
func (a *Archive) segment(ctx context.Context, channel, rendition, name string) (found *entry, err error) {
	number, ok := dvr.NumberIn(name)
	if !ok {
		return nil, nil
	}
	m, err := a.marker(ctx, channel, listingAge)
	if err != nil || m.depth == 0 {
		return nil, err
	}
	epoch, _, _ := strings.Cut(name, "-")
	for _, maxAge := range []time.Duration{packAge, missAge} {
		list, err := a.listing(ctx, numberPrefix(channel, rendition, epoch, number), maxAge)
		if err != nil {
			return nil, err
		}
		for _, r := range list {
			if number < r.first || number > r.last || r.endsBy(m.removed) {
				continue
			}
			p, err := a.pack(ctx, channel, r.packID)
			if err != nil {
				return nil, err
			}
			if p == nil {
				continue
			}
			if e := p.find(rendition, epoch, number); e != nil && e.Name() == name {
				found = e
				if e.hasMedia() {
					return e, nil
				}
			}
		}
	}
	if err := a.bucket.failure(); found == nil && err != nil { // the listing is old
		return nil, unavailable(err)
	}
	return found, nil
}

// init returns the init segment of that name; nil: the bucket does not have it.
func (a *Archive) init(ctx context.Context, channel, name string) (*media.Init, error) {
	m, err := a.marker(ctx, channel, listingAge)
	if err != nil || m.depth == 0 {
		return nil, err
	}
	prefix := initPrefix(channel, name)
	load := func(ctx context.Context) (init *media.Init, cost int64, err error) {
		err = a.bucket.each(ctx, prefix, func(key string) (more bool, err error) {
			r, ok := parseReference(key)
			if !ok || r.endsBy(m.removed) {
				return true, nil
			}
			x, err := a.readIndex(ctx, channel, r.packID) // not by the cache: a load must not wait for another's turn
			if errors.Is(err, blob.ErrNotFound) {
				return true, nil
			}
			if x != nil && x.Inits[name] != nil {
				p, _ := newPack(channel, r.packID, x)
				init, cost = p.inits[name], int64(len(x.Inits[name]))+1024
			}
			return init == nil, err
		})
		return init, cost, err
	}
	if init, err := cached(ctx, a, prefix, packAge, load); init != nil || err != nil {
		return init, err
	}
	return cached(ctx, a, prefix, missAge, load)
}

// stored returns the packs between two dates that the disks of a fleet and the bucket have. They have at least that
// rendition, or all if its name is empty.
func (a *Archive) stored(ctx context.Context, c *Channel, rendition string, from, to time.Time) ([]*pack, error) {
	if c.noBucket {
		return a.onDisks(ctx, c, rendition, from, to)
	}
	if err := c.checkLength(from, to); err != nil {
		return nil, err
	}
	packs, err := a.between(ctx, c.Name, from, to)
	pages, _ := a.onDisks(ctx, c, rendition, from, to) // a failure is logged, and the bucket has nearly all
	if err != nil && !slices.ContainsFunc(pages, func(p *pack) bool { return p.id.start <= from.UnixMilli() }) {
		return nil, err
	}
	return append(packs, pages...), nil
}

// sourceOf returns what has the media of an entry.
func (a *Archive) sourceOf(e *entry) recording.Source {
	if e.disk != nil {
		return diskFile{*e.disk, e.Name()}
	}
	return object{a, e.key}
}

// An object is a pack as a [recording.Source].
type object struct {
	a   *Archive
	key string
}

// ReadBody implements [recording.Source].
func (o object) ReadBody(at seglog.Ref, w io.Writer) error {
	c := &checker{}
	err := o.a.bucket.read(o.a.ctx, o.key, at.Offset, at.Size, io.MultiWriter(c, w))
	if errors.Is(err, blob.ErrNotFound) {
		return fmt.Errorf("%s: %w", o.key, seglog.ErrGone)
	}
	return cmp.Or(err, c.check(o.key, at))
}

// A checker sums up what is written to it.
type checker struct {
	size int64
	sum  uint32
}

func (c *checker) Write(p []byte) (int, error) {
	c.size, c.sum = c.size+int64(len(p)), crc32.Update(c.sum, castagnoli, p)
	return len(p), nil
}

// check returns [seglog.ErrDamaged] unless the bytes were those that at describes.
func (c *checker) check(key string, at seglog.Ref) error {
	if c.size != at.Size || c.sum != at.Sum {
		return fmt.Errorf("%d bytes at %d of %s: %w", at.Size, at.Offset, key, seglog.ErrDamaged)
	}
	return nil
}

// markDamaged makes a gap of a segment, for as long as the index of its pack is cached.
func (a *Archive) markDamaged(channel, rendition string, e *entry, err error) {
	known := e.damaged.Swap(true)
	if known {
		return
	}
	a.opts.Metrics.failures.WithLabelValues(failedChecksum).Inc()
	a.faults.Of("damaged segment", channel).Error(a.opts.Log, "a segment is damaged in the archive (store.s3): it is a gap",
		"channel", channel, "rendition", rendition, "segment", e.Number, "error", err)
}
