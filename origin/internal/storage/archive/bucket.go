package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/storage/blob"
	"weir/origin/internal/response"
)

// How long a call may make no progress.
const (
	readPatience  = 4 * time.Second  // a viewer may be waiting
	shortPatience = 15 * time.Second // for a probe, or to write or delete a small object
	packPatience  = 2 * time.Minute  // a store sends a part of many megabytes without reading more
)

const probeEvery = 2 * time.Second

// A bucket is the store behind timeouts and, for reads, a circuit breaker. A failed write does not open
// that: the bucket may be full, or read-only.
type bucket struct {
	store    blob.Store
	mayWrite func() error
	m        *Metrics
	log      *slog.Logger
	faults   faultlog.Log
	failed   atomic.Pointer[error] // why the breaker is open; nil: it is closed
	opened   chan struct{}         // wakes probe
}

func newBucket(o Options) *bucket {
	if o.MayWrite == nil {
		o.MayWrite = func() error { return nil }
	}
	return &bucket{store: o.Bucket, mayWrite: o.MayWrite, m: o.Metrics, log: o.Log, opened: make(chan struct{}, 1)}
}

// writable reports whether the bucket responds, and this origin may change it.
func (b *bucket) writable() bool { return b.failure() == nil && b.mayWrite() == nil }

// failure returns why the bucket counts as down; nil: it does not.
func (b *bucket) failure() error {
	if p := b.failed.Load(); p != nil {
		return *p
	}
	return nil
}

// unavailable is the error of a request that needs the bucket.
func unavailable(cause error) error {
	e := response.Errorf(http.StatusServiceUnavailable, Reason, "%w", outage{cause})
	e.RetryAfter = probeEvery
	return e
}

// An outage is an error of the bucket as viewers may read it: without its address.
type outage struct{ cause error }

func (o outage) Error() string {
	return "only the archive has this, and its bucket (store.s3) cannot be read"
}
func (o outage) Unwrap() error { return o.cause }

// explained returns err as operators get it, with the cause of an outage.
func explained(err error) error {
	if o, ok := errors.AsType[outage](err); ok {
		return response.Errorf(http.StatusServiceUnavailable, Reason, "the archive (store.s3) cannot be read: %w", o.cause)
	}
	return err
}

// watched calls f with a context that ends when f has not called progress for so long. who is what f waits for.
func watched(ctx context.Context, who string, patience time.Duration, f func(ctx context.Context, progress func()) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	t := time.AfterFunc(patience, func() { cancel(fmt.Errorf("%s has not responded for %v", who, patience)) })
	defer t.Stop()
	err := f(ctx, func() { t.Reset(patience) })
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return err
}

// guard has f read from the bucket, unless that is down. Errors other than [blob.ErrNotFound] open the breaker.
func (b *bucket) guard(ctx context.Context, f func(ctx context.Context, progress func()) error) error {
	if err := b.failure(); err != nil {
		return unavailable(err)
	}
	err := watched(ctx, "the bucket", readPatience, f)
	if err == nil || errors.Is(err, blob.ErrNotFound) || ctx.Err() != nil {
		return err
	}
	b.m.failures.WithLabelValues(failedRead).Inc()
	if b.failed.CompareAndSwap(nil, &err) {
		b.faults.Any("down").Warn(b.log, "the archive (store.s3) cannot be read: uploads wait on the disk, and what only the bucket has is 503", "error", err)
		loop.Wake(b.opened)
	}
	return unavailable(err)
}

// probe closes the breaker whenever the bucket responds again, until ctx is done.
func (b *bucket) probe(ctx context.Context) {
	for {
		select {
		case <-b.opened:
		case <-ctx.Done():
			return
		}
		began := time.Now()
		for pause := probeEvery / 20; b.failure() != nil && backoff.Sleep(ctx, pause); pause = probeEvery {
			err := watched(ctx, "the bucket", shortPatience, func(ctx context.Context, _ func()) error {
				for _, err := range b.store.List(ctx, "archive/probe/", "") {
					return err
				}
				return nil
			})
			if err != nil {
				b.failed.Store(&err)
				continue
			}
			b.faults.Any("up").Info(b.log, "the archive (store.s3) can be read again", "took", time.Since(began).Round(time.Second))
			b.failed.Store(nil)
			break
		}
	}
}

// list returns the first keys that have a prefix and follow after, at most so many.
func (b *bucket) list(ctx context.Context, prefix, after string, most int) (keys []blob.Info, err error) {
	err = b.guard(ctx, func(ctx context.Context, progress func()) error {
		for info, err := range b.store.List(ctx, prefix, after) {
			if err != nil {
				return err
			}
			progress()
			keys = append(keys, info)
			if len(keys) == most {
				break
			}
		}
		return nil
	})
	return keys, err
}

// each calls f with the keys that have a prefix, in their order, while f reports true.
func (b *bucket) each(ctx context.Context, prefix string, f func(key string) (more bool, err error)) error {
	return b.eachInfo(ctx, prefix, func(info blob.Info) (bool, error) { return f(info.Key) })
}

func (b *bucket) eachInfo(ctx context.Context, prefix string, f func(blob.Info) (more bool, err error)) error {
	const page = 1000
	for after := ""; ; {
		keys, err := b.list(ctx, prefix, after, page)
		if err != nil {
			return err
		}
		for _, info := range keys {
			after = info.Key
			if more, err := f(info); !more || err != nil {
				return err
			}
		}
		if len(keys) < page {
			return nil
		}
	}
}

// read writes a range of an object to w, which must not block. It writes less if the object ends before.
func (b *bucket) read(ctx context.Context, key string, off, n int64, w io.Writer) error {
	return b.guard(ctx, func(ctx context.Context, progress func()) error {
		body, err := b.store.Get(ctx, key, off, n)
		if err != nil {
			return err
		}
		defer body.Close()
		if _, err := io.Copy(w, progressReader{io.LimitReader(body, n), progress}); err != nil {
			return fmt.Errorf("read %s: %w", key, err)
		}
		return nil
	})
}

// modified returns when an object was written, by the bucket's clock.
func (b *bucket) modified(ctx context.Context, key string) (at time.Time, err error) {
	err = b.guard(ctx, func(ctx context.Context, _ func()) error {
		info, err := b.store.Stat(ctx, key)
		at = info.Modified
		return err
	})
	return at, err
}

type progressReader struct {
	r        io.Reader
	progress func()
}

func (p progressReader) Read(b []byte) (int, error) {
	defer p.progress()
	return p.r.Read(b)
}

// write has f change the bucket, if this origin may.
func (b *bucket) write(ctx context.Context, patience time.Duration, f func(ctx context.Context, progress func()) error) error {
	if err := b.mayWrite(); err != nil {
		return err
	}
	return watched(ctx, "the bucket", patience, f)
}

// put stores a pack.
func (b *bucket) put(ctx context.Context, key string, r io.Reader, size int64) error {
	return b.write(ctx, packPatience, func(ctx context.Context, progress func()) error {
		return b.store.Put(ctx, key, progressReader{r, progress}, size)
	})
}

// touch stores an empty object.
func (b *bucket) touch(ctx context.Context, key string) error {
	return b.write(ctx, shortPatience, func(ctx context.Context, _ func()) error { return b.store.Put(ctx, key, strings.NewReader(""), 0) })
}

// delete deletes objects, in their order.
func (b *bucket) delete(ctx context.Context, keys ...string) error {
	for _, key := range keys {
		if err := b.write(ctx, shortPatience, func(ctx context.Context, _ func()) error { return b.store.Delete(ctx, key) }); err != nil {
			return err
		}
	}
	return nil
}
