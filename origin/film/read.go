package film

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/base/loop"
	"weir/internal/storage/blob"
	"weir/origin/film/internal/manifest"
)

const (
	// readTimeout is how long a viewer waits for the store's next bytes, and shortReadTimeout while that store fails.
	readTimeout      = 4 * time.Second
	shortReadTimeout = 500 * time.Millisecond

	maxText = 128 << 20 // of a playlist, with its URIs escaped
)

// maxLoads bounds the loads of each cache that are under way.
const maxLoads = 256

var errNoFile = errors.New("the video has no such file")

func newCache() *loadcache.Cache {
	return loadcache.New(loadcache.Options{Bytes: 64 << 20, MaxLoads: maxLoads, Timeout: time.Minute})
}

// A reader reads the files of videos, for viewers and for the other origin.
type reader struct {
	*inventory
	cache   *loadcache.Cache // of heads and pages of manifests, and of playlists
	streams streams          // of the files that are being read for viewers
	metrics *metrics
}

// open opens a range of an object for a viewer.
func (l *reader) open(ctx context.Context, from source, key string, off, n int64) (io.ReadCloser, error) {
	wait := readTimeout
	if s := l.main.index.state(); from == source(l.main) && (!s.loaded || s.err != nil) {
		wait = shortReadTimeout
	}
	return openWatched(ctx, from, key, off, n, wait)
}

// read calls use with a range of an object from one source after the other, until it succeeds.
func (l *reader) read(ctx context.Context, sources []source, key string, off, n int64, use func(io.Reader) error) (failed error) {
	for _, from := range sources {
		in, err := l.open(ctx, from, key, off, n)
		if err == nil {
			err = use(in)
			_ = in.Close() // it was only read
		}
		if err == nil {
			return nil
		}
		failed = l.worse(failed, from, err)
	}
	return failed
}

// worse returns the error that counts when one more source has failed. An object is not found only if no local store
// has failed otherwise; the peer's failures say nothing about it.
func (l *reader) worse(before error, from source, err error) error {
	if before != nil && (from == source(&l.peer) || errors.Is(err, blob.ErrNotFound)) {
		return before
	}
	return err
}

// head returns the head of a version's manifest.
func (l *reader) head(ctx context.Context, id versionID) (*manifest.Head, error) {
	key := id.manifestKey()
	head, err := loadcache.Load(ctx, l.cache, key, loadcache.Forever, func(ctx context.Context) (h *manifest.Head, bytes int64, err error) {
		err = l.read(ctx, l.sources(), key, 0, -1, func(r io.Reader) (err error) {
			if h, err = manifest.ReadHead(r); err == nil {
				bytes, _ = h.Extent(0)
			}
			return err
		})
		return h, 2 * bytes, err
	})
	if err != nil {
		return nil, fmt.Errorf("its manifest: %w", err)
	}
	return head, nil
}

// file returns the body of a file of a version, or else of the version that this one supplements.
func (l *reader) file(ctx context.Context, id versionID, path string) (*body, error) {
	row, err := l.row(ctx, id, path, 0)
	if errors.Is(err, errNoFile) {
		if head, failed := l.head(ctx, id); failed != nil {
			return nil, failed
		} else if isVersion(head.Base) {
			id.version = head.Base
			row, err = l.row(ctx, id, path, 0)
		}
	}
	if err != nil {
		return nil, err
	}
	return &body{l: l, id: id, path: path, size: row.Size, n: row.Size}, nil
}

// section returns at most n bytes of a file.
func (l *reader) section(ctx context.Context, id versionID, path string, off, n int64) ([]byte, error) {
	b, err := l.file(ctx, id, path)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	b.off, b.n = off, max(0, min(n, b.size-off))
	return b.readAll(ctx)
}

// row returns the size of a file and the checksum of one of its blocks, among others.
func (l *reader) row(ctx context.Context, id versionID, path string, block int64) (*manifest.Row, error) {
	key := id.manifestKey()
	head, err := l.head(ctx, id)
	if err != nil {
		return nil, err
	}
	index, ok := head.PageOf(path, block)
	if !ok {
		return nil, errNoFile
	}
	page, err := loadcache.Load(ctx, l.cache, key+"#"+strconv.Itoa(index), loadcache.Forever, func(ctx context.Context) (p manifest.Page, bytes int64, err error) {
		off, n := head.Extent(index)
		err = l.read(ctx, l.sources(), key, off, n, func(r io.Reader) (err error) {
			p, err = head.ReadPage(index, r)
			return err
		})
		return p, 3 * n, err
	})
	if err != nil {
		return nil, fmt.Errorf("its manifest: %w", err)
	}
	if r := page.Find(path, block); r != nil {
		return r, nil
	}
	return nil, errNoFile
}

// text returns a file whole.
func (l *reader) text(ctx context.Context, id versionID, path string) ([]byte, error) {
	p, err := l.section(ctx, id, path, 0, maxText+1)
	if len(p) > maxText {
		return nil, manifest.ErrDamaged
	}
	return p, err
}

// shouldHave reports whether the source is a store whose own index names the version. A file that is missing
// anywhere else is no damage: the disk lacks what was added to the bucket, and the bucket what is still to be moved.
func (l *reader) shouldHave(from source, id versionID) bool {
	d, ok := from.(*depot)
	return ok && d.index.get(id.name).names(id)
}

// failure counts and logs that a file could not be read, and returns the reason.
func (l *reader) failure(id versionID, file string, err error) (reason string) {
	switch {
	case l.reportDamage(id, file, err):
		return reasonDamaged
	case errors.Is(err, loadcache.ErrBusy):
		reason = reasonBusy
	default:
		reason = reasonStorage
		loop.Wake(l.look) // if that fails too, viewers wait less
		loop.Wake(l.copy) // the peer may be gone with a video that was not copied yet
	}
	l.metrics.errors.WithLabelValues(reason).Inc()
	l.faults.Any(reason).Among(id.name).Warn(l.opts.Log, "a file of a video cannot be read", "reason", reason, "file", file, "error", err)
	return reason
}

// reportDamage counts and logs damage, if err is that.
func (l *reader) reportDamage(id versionID, file string, err error) bool {
	if !errors.Is(err, manifest.ErrDamaged) && !(errors.Is(err, blob.ErrNotFound) && l.main.index.get(id.name).names(id)) {
		return false
	}
	l.metrics.errors.WithLabelValues(reasonDamaged).Inc()
	l.faults.Of("damaged", id.name).Error(l.opts.Log, "a stored file of a video is damaged or missing: add the video again", "film", id.name, "file", id.key(file), "error", err)
	l.markDamaged(id)
	return true
}
