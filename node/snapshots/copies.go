package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
)

// A place is where copies go. Each store has its own directory there, so that an origin which has lost its disk, or
// another machine, never deletes the copies of the former.
type place struct {
	where string
	kind  string // as far as the config says
	// open returns the place's objects, the prefix of the store's keys among them, and the place's kind. It may hang.
	open func() (_ blob.Store, prefix, kind string, _ error)
}

func (k *Keeper) bucketPlace() (place, bool) {
	c := k.o.Config().Backups.S3
	prefix := k.o.Records.FirstID() + "/"
	open := func() (blob.Store, string, string, error) { return k.o.Bucket, prefix, api.InBucket, nil }
	return place{"s3://" + path.Join(c.Bucket, c.Prefix, prefix), api.InBucket, open}, k.o.Bucket != nil
}

func (k *Keeper) directoryPlace() (place, bool) {
	cfg := k.o.Config()
	dir := filepath.Join(cfg.Backups.Dir, k.o.Records.FirstID())
	open := func() (blob.Store, string, string, error) {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, "", "", err
		}
		same, err := shareFileSystem(dir, cfg.Store.Dir)
		if err != nil {
			return nil, "", "", err
		}
		o, kind := blob.DiskOptions{FS: k.o.FS, Dir: dir}, api.OnOtherDisk
		if same {
			o.KeepFree = int64(cfg.Store.KeepFree)
			kind = api.OnSameDisk
		}
		d, err := blob.NewDisk(o)
		if err != nil {
			return nil, "", "", err
		}
		return d, "", kind, d.Sweep()
	}
	return place{dir, api.OnAnyDisk, open}, cfg.Backups.Dir != ""
}

func shareFileSystem(a, b string) (bool, error) {
	one, errA := os.Stat(a)
	other, errB := os.Stat(b)
	if err := cmp.Or(errA, errB); err != nil {
		return false, err
	}
	return one.Sys().(*syscall.Stat_t).Dev == other.Sys().(*syscall.Stat_t).Dev, nil
}

// A copier keeps the snapshots in one place up to date.
type copier struct {
	k     *Keeper
	label string               // in metrics; its config key is below backups
	place func() (place, bool) // by the config in force; false: it has none
	wake  chan struct{}
	work  work
	found atomic.Pointer[stock] // nil: the place has not been listed
}

// A stock is what a place had at one time.
type stock struct {
	where, kind string
	files       []file
}

func (k *Keeper) newCopier(label string, p func() (place, bool)) *copier {
	c := &copier{k: k, label: label, place: p, wake: make(chan struct{}, 1)}
	c.work = work{failing: "snapshots are not copied to " + c.key(), log: k.o.Log, failures: k.metrics.failures.WithLabelValues(label)}
	return c
}

func (c *copier) key() string { return "backups." + c.label }

// run copies at the start, when it is woken, and a while after a failure. It leaves a call behind that hangs at the stop.
func (c *copier) run(ctx context.Context) {
	for ctx.Err() == nil {
		done := make(chan error, 1)
		go func() { done <- c.round(ctx) }()
		var retry <-chan time.Time
		select {
		case err := <-done:
			if ctx.Err() == nil {
				c.work.end(err)
			}
			if err != nil {
				retry = time.After(retryAfter)
			}
		case <-ctx.Done():
		}
		select {
		case <-retry:
		case <-c.wake:
		case <-ctx.Done():
		}
	}
}

func (c *copier) round(ctx context.Context) error {
	p, on := c.place()
	if !on {
		c.k.metrics.note(c.label, time.Time{}, nil)
		return nil
	}
	c.work.begin()
	local, err := listDir(c.k.dir)
	if err != nil {
		return err
	}
	s := &shelf{copier: c, stock: stock{where: p.where}}
	if s.store, s.prefix, s.kind, err = p.open(); err == nil {
		err = s.update(ctx, local)
	}
	switch {
	case isFull(err):
		return fmt.Errorf("%s: %w: make room there, or lower backups.max", p.where, blob.ErrNoSpace)
	case err != nil:
		return fmt.Errorf("%s: %s", p.where, strings.ReplaceAll(steady(err).Error(), "store.s3", "backups.s3")) // a bucket names its keys
	}
	return nil
}

// A shelf is an open place.
type shelf struct {
	*copier
	stock
	store  blob.Store
	prefix string
}

// update copies those of the local snapshots that the place is to keep, the newest first.
func (s *shelf) update(ctx context.Context, local []file) error {
	for object, err := range s.store.List(ctx, s.prefix, "") {
		if err != nil {
			return err
		}
		if f, ok := fileOf(strings.TrimPrefix(object.Key, s.prefix), object.Size); ok {
			s.files = append(s.files, f)
		}
	}
	s.publish()
	// A key that may not delete, as is wise for backups, must not keep new copies out.
	undeleted := s.prune(ctx)
	all := slices.Concat(local, s.files)
	slices.SortStableFunc(all, byTime)
	wanted, _ := retain(slices.CompactFunc(all, sameTime), s.k.o.Config().Backups, time.Now())
	for _, f := range slices.Backward(wanted) {
		if slices.ContainsFunc(s.files, func(there file) bool { return sameTime(f, there) }) {
			continue
		}
		s.work.begin()
		if err := s.put(ctx, f); err != nil {
			return err
		}
		if undeleted == nil {
			undeleted = s.prune(ctx)
		}
	}
	return undeleted
}

func sameTime(a, b file) bool { return a.made.Equal(b.made) }

func (s *shelf) put(ctx context.Context, f file) error {
	from, err := os.Open(s.k.pathOf(f))
	if errors.Is(err, fs.ErrNotExist) { // a newer one has taken its room
		return nil
	} else if err != nil {
		return err
	}
	defer from.Close()
	if err := s.store.Put(ctx, s.prefix+f.name(), from, f.size); err != nil {
		return err
	}
	s.files = append(s.files, f)
	s.publish()
	return nil
}

// prune goes by what the place has, so no copy is deleted for one that has not arrived.
func (s *shelf) prune(ctx context.Context) error {
	_, surplus := retain(s.files, s.k.o.Config().Backups, time.Now())
	for _, f := range surplus {
		if err := s.store.Delete(ctx, s.prefix+f.name()); err != nil {
			return fmt.Errorf("old copies cannot be deleted: %w", err)
		}
		s.files = slices.DeleteFunc(s.files, func(there file) bool { return sameTime(f, there) })
		s.publish()
	}
	return nil
}

func (s *shelf) publish() {
	slices.SortFunc(s.files, byTime)
	s.found.Store(&stock{s.where, s.kind, slices.Clone(s.files)})
	s.k.metrics.note(s.label, newestOf(s.files, time.Now()).made, s.files)
}

// describe adds the place and its copies to a list.
func (c *copier) describe(out *api.Snapshots) {
	p, on := c.place()
	if !on {
		return
	}
	found := c.found.Load()
	if found == nil || found.where != p.where {
		found = &stock{kind: p.kind}
	}
	newest := newestOf(found.files, time.Now()).made
	out.Places = append(out.Places, api.SnapshotPlace{Key: c.key(), Where: p.where, Kind: found.kind, Newest: newest})
	away := found.kind == api.InBucket || found.kind == api.OnOtherDisk
	if away && newest.After(out.Away) {
		out.Away = newest
	}
	for i := range out.Snapshots {
		x := &out.Snapshots[i]
		if _, has := slices.BinarySearchFunc(found.files, file{made: x.Made}, byTime); has {
			x.Copies = append(x.Copies, c.key())
			x.Away = x.Away || away
		}
	}
}
