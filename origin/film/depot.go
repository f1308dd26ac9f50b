package film

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/storage/blob"
	"weir/origin/film/internal/hlsfolder"
	"weir/origin/film/internal/manifest"
)

// filesAtOnce are written, or erased, for one video.
const filesAtOnce = 4

// A depot is a store with the versions of videos in it.
type depot struct {
	store  blob.Store
	index  *index
	leases *leases

	merged atomic.Bool // the store of records has all that was read of the index

	// Of the sweep alone.
	idle      map[versionID]*idleVersion // nil: idleKey has not been read
	idleSaved bool                       // the store may have idleKey
}

func newDepot(store blob.Store, run string, exclusive bool) *depot {
	shared := store
	if exclusive {
		shared = nil
	}
	return &depot{store: store, index: newIndex(store), leases: newLeases(shared, run)}
}

// Get implements source.
func (d *depot) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	return d.store.Get(ctx, key, off, n)
}

// An upload is a version on its way into a store.
type upload struct {
	id       versionID
	manifest []byte
	files    []manifest.File
	open     func(ctx context.Context, f manifest.File) (io.ReadCloser, error)
	stored   func(bytes int64) // progress; called concurrently

	fresh bool // the store had nothing of the version
}

// A sourceError is a failure to read what is uploaded, as opposed to one of the store.
type sourceError struct{ error }

func (e sourceError) Unwrap() error { return e.error }

// write stores the files of a version that the store lacks. The caller has claimed it.
func (d *depot) write(ctx context.Context, u *upload) error {
	missing, err := d.missing(ctx, u.id, u.files)
	if err != nil {
		return err
	}
	u.fresh = len(missing) == len(u.files)
	// An interrupted upload has only whole files. A version that was complete is added again to repair it.
	verify := len(missing) == 0 || d.index.get(u.id.name).names(u.id)
	if err := d.store.Put(ctx, u.id.manifestKey(), bytes.NewReader(u.manifest), int64(len(u.manifest))); err != nil {
		return err
	}
	err = inParallel(ctx, slices.Values(u.files), func(ctx context.Context, f manifest.File) (err error) {
		needed := missing[f.Path]
		if !needed && verify {
			if err = d.verify(ctx, u.id, f); errors.Is(err, manifest.ErrDamaged) {
				needed = true
			}
		}
		if needed {
			return d.put(ctx, u, f)
		}
		u.stored(f.Size)
		return err
	})
	if err != nil {
		return err
	}
	// This origin may have been frozen for so long that another took it for dead.
	if missing, err = d.missing(ctx, u.id, u.files); err == nil && len(missing) > 0 {
		err = fmt.Errorf("%d files have vanished from the store", len(missing))
	}
	return err
}

// whole describes a version by its manifest, if the store has all its files; else it returns nil.
func (d *depot) whole(ctx context.Context, id versionID) (*Info, error) {
	text, err := readObject(ctx, d.store, id.manifestKey(), manifest.MaxBytes)
	if errors.Is(err, blob.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	duration, files, err := manifest.Decode(text)
	if err != nil {
		return nil, nil // damaged
	}
	if missing, err := d.missing(ctx, id, files); err != nil || len(missing) > 0 {
		return nil, err
	}
	i := &Info{Name: id.name, Version: id.version, Duration: duration}
	if head, err := manifest.ReadHead(bytes.NewReader(text)); err == nil && head.Base != "" {
		i.Version, i.Supplement = head.Base, id.version
	}
	for _, f := range files {
		i.Bytes += f.Size
		i.Poster, i.Thumbnails, i.Chapters = i.Poster || f.Path == hlsfolder.Poster, i.Thumbnails || f.Path == hlsfolder.Thumbnails, i.Chapters || f.Path == hlsfolder.Chapters
	}
	return i, nil
}

// isSupplemented reports whether the store has a supplement of a version.
func (d *depot) isSupplemented(ctx context.Context, id versionID) (bool, error) {
	for object, err := range d.store.List(ctx, manifestPrefix+id.name+".", "") {
		if err != nil {
			return false, err
		} else if object.Key == id.manifestKey() {
			continue
		}
		text, err := readObject(ctx, d.store, object.Key, manifest.MaxBytes)
		if err != nil && !errors.Is(err, blob.ErrNotFound) {
			return false, err
		}
		if head, err := manifest.ReadHead(bytes.NewReader(text)); err == nil && head.Base == id.version {
			return true, nil
		}
	}
	return false, nil
}

// missing returns the paths of the files that the store does not have in their size.
func (d *depot) missing(ctx context.Context, id versionID, files []manifest.File) (map[string]bool, error) {
	there, prefix := make([]bool, len(files)), id.key("")
	for object, err := range d.store.List(ctx, prefix, "") {
		if err != nil {
			return nil, err
		}
		i, found := slices.BinarySearchFunc(files, object.Key[len(prefix):], func(f manifest.File, path string) int { return strings.Compare(f.Path, path) })
		if found && files[i].Size == object.Size {
			there[i] = true
		}
	}
	missing := map[string]bool{}
	for i, f := range files {
		if !there[i] {
			missing[f.Path] = true
		}
	}
	return missing, nil
}

func (d *depot) verify(ctx context.Context, id versionID, f manifest.File) error {
	in, err := openWatched(ctx, d.store, id.key(f.Path), 0, -1, objectTimeout)
	if err != nil {
		return err
	}
	defer in.Close()
	_, err = io.Copy(io.Discard, manifest.NewReader(f, in))
	return err
}

func (d *depot) put(ctx context.Context, u *upload, f manifest.File) error {
	in, err := u.open(ctx, f)
	if err != nil {
		return sourceError{fmt.Errorf("%s: %w", f.Path, err)}
	}
	defer in.Close()
	verified := manifest.NewReader(f, in)
	err = d.store.Put(ctx, u.id.key(f.Path), &countingReader{verified, u.stored}, f.Size)
	if verified.Err() != nil {
		return sourceError{fmt.Errorf("%s: %w", f.Path, verified.Err())}
	}
	return err
}

type countingReader struct {
	io.Reader
	count func(int64)
}

func (r *countingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.count(int64(n))
	return n, err
}

// erase deletes a version, its manifest last. The caller has claimed it.
func (d *depot) erase(ctx context.Context, id versionID) error {
	var listErr error
	keys := func(yield func(string) bool) {
		for object, err := range d.store.List(ctx, id.key(""), "") {
			listErr = err
			if err != nil || !yield(object.Key) {
				return
			}
		}
	}
	err := inParallel(ctx, keys, func(ctx context.Context, key string) error { return deleteObject(ctx, d.store, key) })
	if err = errors.Join(err, listErr); err != nil {
		return err
	}
	return deleteObject(ctx, d.store, id.manifestKey())
}

// inParallel calls f for each item, filesAtOnce at a time, and returns the first error.
func inParallel[T any](ctx context.Context, items iter.Seq[T], f func(context.Context, T) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var tasks sync.WaitGroup
	slots := make(chan struct{}, filesAtOnce)
	for item := range items {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		tasks.Go(func() {
			defer func() { <-slots }()
			if err := f(ctx, item); err != nil {
				fail(err)
			}
		})
	}
	tasks.Wait()
	return context.Cause(ctx)
}

// A source has the files of videos: a store, or the other origin of a pair.
type source interface {
	Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error)
}

// A watchedReader reads from a source, and fails when that takes too long to respond.
type watchedReader struct {
	from    io.ReadCloser
	ctx     context.Context
	cancel  context.CancelCauseFunc
	timer   *time.Timer
	timeout time.Duration
}

var errSlow = errors.New("the store does not respond in time")

func openWatched(ctx context.Context, s source, key string, off, n int64, timeout time.Duration) (io.ReadCloser, error) {
	w := &watchedReader{timeout: timeout}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	w.timer = time.AfterFunc(timeout, func() { w.cancel(errSlow) })
	from, err := s.Get(w.ctx, key, off, n)
	w.timer.Stop()
	if err != nil {
		err = w.why(err)
		w.cancel(nil)
		return nil, err
	}
	w.from = from
	return w, nil
}

func (w *watchedReader) Read(p []byte) (int, error) {
	w.timer.Reset(w.timeout)
	n, err := w.from.Read(p)
	w.timer.Stop()
	return n, w.why(err)
}

func (w *watchedReader) why(err error) error {
	if err != nil && err != io.EOF && w.ctx.Err() != nil {
		return context.Cause(w.ctx)
	}
	return err
}

func (w *watchedReader) Close() error {
	defer w.cancel(nil)
	return w.from.Close()
}
