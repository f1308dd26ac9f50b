package blob

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"weir/internal/storage/disk"
)

// incomingDir holds files while they are written. No key begins with a dot.
const incomingDir = ".incoming"

// DiskOptions configure a [Disk].
type DiskOptions struct {
	// FS is the file system. nil: that of the operating system.
	FS disk.FS
	// Dir is made at the first Put. One process at a time may write there.
	Dir string
	// KeepFree is how many bytes of the file system Put leaves free, except under [Bookkeeping].
	KeepFree int64
}

// Disk is a Store that keeps each object as a plain file, at its key below a directory.
type Disk struct {
	fs       disk.FS
	dir      string
	keepFree int64
	run      string        // begins the names of this store's incoming files
	puts     atomic.Int64  // ends them
	reserved atomic.Int64  // bytes of the objects that are being written
	tree     chan struct{} // held while directories are made and filled, or removed
}

// NewDisk returns the store in a directory. It does not touch the disk.
func NewDisk(o DiskOptions) (*Disk, error) {
	if o.Dir == "" || o.KeepFree < 0 {
		return nil, errors.New("blob.DiskOptions: Dir must be given, and KeepFree must not be negative")
	}
	if o.FS == nil {
		o.FS = disk.OS()
	}
	return &Disk{fs: o.FS, dir: path.Clean(o.Dir), keepFree: o.KeepFree, run: rand.Text(), tree: make(chan struct{}, 1)}, nil
}

// Sweep removes the incomplete files that earlier processes left. Put may run meanwhile.
func (d *Disk) Sweep() error {
	dir := path.Join(d.dir, incomingDir)
	files, err := d.fs.ReadDir(dir)
	if missing(err) {
		return nil
	}
	for _, f := range files {
		if !strings.HasPrefix(f.Name, d.run) {
			err = errors.Join(err, d.fs.Remove(path.Join(dir, f.Name)))
		}
	}
	return err
}

// Put implements [Store]. It returns ErrNoSpace if the disk is full, or would have less than KeepFree left.
func (d *Disk) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	err := d.put(ctx, key, r, size)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("store %s: %w in store.dir: %w", key, ErrNoSpace, err)
	}
	return fmt.Errorf("store %s: %w", key, err)
}

func (d *Disk) put(ctx context.Context, key string, r io.Reader, size int64) error {
	if err := CheckCall(ctx, key, size); err != nil {
		return err
	}
	incoming := path.Join(d.dir, incomingDir, d.run+strconv.FormatInt(d.puts.Add(1), 10))
	if err := d.inTree(ctx, func() error { return d.fs.MkdirAll(path.Dir(incoming)) }); err != nil {
		return err
	}
	reserved := d.reserved.Add(size)
	defer d.reserved.Add(-size)
	if ctx.Value(bookkeepingKey{}) == nil {
		if err := d.checkRoom(reserved); err != nil {
			return err
		}
	}
	f, err := d.fs.Create(incoming)
	if err != nil {
		return err
	}
	if _, err = io.Copy(f, &exactReader{ctx, r, size}); err == nil {
		err = f.Sync()
	}
	name := path.Join(d.dir, key)
	if err = errors.Join(err, f.Close()); err == nil {
		err = d.inTree(ctx, func() error {
			if err := d.fs.MkdirAll(path.Dir(name)); err != nil {
				return err
			}
			return d.fs.Rename(incoming, name)
		})
	}
	if err != nil {
		return errors.Join(err, d.fs.Remove(incoming))
	}
	return d.syncDir(path.Dir(name))
}

// ShortOfRoom reports whether Put would refuse even the smallest object now, except under [Bookkeeping].
func (d *Disk) ShortOfRoom() bool { return errors.Is(d.checkRoom(d.reserved.Load()+1), ErrNoSpace) }

// checkRoom says whether the objects fit that are being written, given their bytes.
//
// An origin that finds less than KeepFree deletes DVR until a tenth more is free. Media must leave that
// margin alone, or they would take the place of the DVR bit by bit.
func (d *Disk) checkRoom(reserved int64) error {
	free, err := d.fs.Free(d.dir)
	if err != nil {
		return err
	}
	least := d.keepFree + d.keepFree/10
	if free-reserved < least {
		return fmt.Errorf("%w in %s: %d MiB are free, and %d MiB must stay free for store.keep_free", ErrNoSpace, d.dir, free>>20, least>>20)
	}
	return nil
}

// inTree runs f while no other call makes or removes a directory.
func (d *Disk) inTree(ctx context.Context, f func() error) error {
	select {
	case d.tree <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-d.tree }()
	return f()
}

// syncDir makes the names in dir durable. A Delete may have removed dir meanwhile, and has synced it then.
func (d *Disk) syncDir(dir string) error {
	if err := d.fs.SyncDir(dir); !missing(err) {
		return err
	}
	return nil
}

// Get implements [Store].
func (d *Disk) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	f, info, err := d.open(ctx, key, off)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	off, n = clip(info.Size, off, n)
	return struct {
		io.Reader
		io.Closer
	}{&exactReader{ctx, io.NewSectionReader(f, off, n), n}, f}, nil
}

// Stat implements [Store].
func (d *Disk) Stat(ctx context.Context, key string) (Info, error) {
	f, info, err := d.open(ctx, key, 0)
	if err != nil {
		return Info{}, fmt.Errorf("read %s: %w", key, err)
	}
	return info, f.Close()
}

func (d *Disk) open(ctx context.Context, key string, off int64) (disk.File, Info, error) {
	if err := CheckCall(ctx, key, off); err != nil {
		return nil, Info{}, err
	}
	f, err := d.fs.Open(path.Join(d.dir, key))
	if missing(err) || errors.Is(err, syscall.EISDIR) {
		return nil, Info{}, ErrNotFound
	}
	if err != nil {
		return nil, Info{}, err
	}
	info, err := f.Info()
	if err == nil && info.Dir {
		err = ErrNotFound
	}
	if err != nil {
		return nil, Info{}, errors.Join(err, f.Close())
	}
	return f, fileInfo(key, info.Size, info.Modified), nil
}

func fileInfo(key string, size int64, modified time.Time) Info {
	return Info{Key: key, Size: size, Modified: modified, Tag: strconv.FormatInt(modified.UnixNano(), 36) + "-" + strconv.FormatInt(size, 36)}
}

// missing reports whether err says that a path leads nowhere.
func missing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// List implements [Store]. It reads only the directories that can hold a result.
func (d *Disk) List(ctx context.Context, prefix, after string) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		dir, _ := path.Split(prefix)
		if dir == "" || CheckKey(strings.TrimSuffix(dir, "/")) == nil {
			d.walk(ctx, dir, prefix, after, yield)
		}
	}
}

// walk yields the objects below dir, which is empty or ends in a slash, and reports whether to go on.
func (d *Disk) walk(ctx context.Context, dir, prefix, after string, yield func(Info, error) bool) bool {
	files, err := d.fs.ReadDir(path.Join(d.dir, dir))
	if err = cmp.Or(ctx.Err(), err); err != nil && !missing(err) {
		yield(Info{}, fmt.Errorf("list %s: %w", prefix, err))
		return false
	}
	entries := make([]Info, 0, len(files))
	for _, f := range files {
		key := dir + f.Name
		if CheckKey(key) != nil {
			continue
		}
		if f.Dir {
			key += "/" // so that it sorts where its objects do
		}
		if strings.HasPrefix(key, prefix) && (key > after || f.Dir && strings.HasPrefix(after, key)) {
			entries = append(entries, fileInfo(key, f.Size, f.Modified))
		}
	}
	slices.SortFunc(entries, byKey)
	for _, e := range entries {
		if strings.HasSuffix(e.Key, "/") {
			if !d.walk(ctx, e.Key, prefix, after, yield) {
				return false
			}
		} else if !yield(e, nil) {
			return false
		}
	}
	return true
}

// Delete implements [Store]. It also removes the directories that become empty.
func (d *Disk) Delete(ctx context.Context, key string) error {
	if err := d.delete(ctx, key); err != nil {
		return fmt.Errorf("delete %s: %w", key, err)
	}
	return nil
}

func (d *Disk) delete(ctx context.Context, key string) error {
	if err := CheckCall(ctx, key, 0); err != nil {
		return err
	}
	name := path.Join(d.dir, key)
	if err := d.fs.Remove(name); err != nil && !missing(err) {
		if _, again := d.Stat(ctx, key); errors.Is(again, ErrNotFound) {
			return nil // a directory
		}
		return err
	}
	if err := d.syncDir(path.Dir(name)); err != nil {
		return err
	}
	return d.inTree(ctx, func() error {
		for dir := path.Dir(key); dir != "."; dir = path.Dir(dir) {
			if d.fs.RemoveDir(path.Join(d.dir, dir)) != nil {
				break // it holds other objects
			}
		}
		return nil
	})
}
