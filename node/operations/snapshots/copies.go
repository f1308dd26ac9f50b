package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/node/config"
	"weir/origin/backup"
)

// A copier keeps the snapshots in one destination up to date.
type copier struct {
	k           *Keeper
	label       string                     // in metrics; its config key is below backups
	destination func() (destination, bool) // by the config in force; false: it has none
	wake        chan struct{}
	work        work
	found       atomic.Pointer[stock] // nil: the destination has not been listed
}

// A stock is what a destination had at one time.
type stock struct {
	where, kind string
	listed      bool
	files       []file

	former       *neighbour // the store that this one may have replaced by mistake; nil: there is none
	formerAlerts []string   // where that sent alerts
	inClear      string     // the directory of another store with copies that are not encrypted; "": there is none
	undeleted    string     // why deleted copies stay as versions; "": none does
}

// stock returns what is known of the destination, and whether the config has one.
func (c *copier) stock() (*stock, bool) {
	p, on := c.destination()
	if found := c.found.Load(); on && found != nil && found.where == c.k.whereIn(p) {
		return found, true
	}
	return &stock{where: c.k.whereIn(p), kind: p.kind}, on
}

func (k *Keeper) newCopier(label string, p func() (destination, bool)) *copier {
	c := &copier{k: k, label: label, destination: p, wake: make(chan struct{}, 1)}
	c.work = work{failing: problem.New(problem.SnapshotsNotCopied, c.key(), "snapshots are not copied to "+c.key()),
		log: k.o.Log, failures: k.metrics.failures.WithLabelValues(label)}
	return c
}

func (c *copier) key() string { return "backups." + c.label }

// run copies at the start, when it is woken, and a while after a problem. It leaves a call behind that hangs at the stop.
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
			if found, _ := c.stock(); err != nil || found.former != nil || c.isOnOwnDisk() || found.inClear != "" || found.undeleted != "" {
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
	p, on := c.destination()
	if !on {
		c.k.metrics.note(c.label, time.Time{}, nil)
		return nil
	}
	c.work.begin()
	local, err := listDir(c.k.dir)
	if err != nil {
		return err
	}
	err = c.visit(ctx, p, local)
	where := c.k.whereIn(p)
	switch {
	case isFull(err):
		return fmt.Errorf("%s: %w: make room there, or lower backups.max", where, blob.ErrNoSpace)
	case err != nil:
		return fmt.Errorf("%s: %s", where, InBackups(steady(err)))
	}
	return nil
}

// visit brings a destination up to date. It leaves one as it is that has the copies of a store which may have been lost.
func (c *copier) visit(ctx context.Context, p destination, local []file) error {
	kind, own, others, err := p.open(ctx)
	if err != nil {
		return err
	}
	neighbours, err := listNeighbours(ctx, others)
	if err != nil {
		return err
	}
	before, _ := c.stock()
	s := &shelf{copier: c, folder: own, now: stock{where: own.where, kind: kind, listed: true, inClear: before.inClear, undeleted: before.undeleted}}
	if s.now.files, err = own.list(ctx); err != nil {
		return err
	}
	s.now.former = c.k.findFormer(neighbours)
	if s.now.former != nil {
		s.now.formerAlerts, err = c.k.readAlerts(ctx, neighbours)
		s.publish()
		return err
	}
	s.publish()
	if s.keys, err = c.k.keys(ctx, c.k.o.Config().Backups.Encrypt); err != nil {
		return err
	}
	defer s.purge(ctx) // also after a failure, since versions may be what fills the bucket
	if err := cmp.Or(s.update(ctx, local), s.saveAlerts(ctx)); err != nil {
		return err
	}
	s.now.inClear, err = s.encryptNeighbours(ctx, neighbours)
	s.publish()
	return cmp.Or(err, c.k.settleKey(ctx))
}

// A purger is a store that may keep versions of deleted objects.
type purger interface {
	Purge(ctx context.Context, prefix string, choose func(deleted []blob.Info) iter.Seq[string]) error
}

// purge deletes the versions of those of this store's deleted copies that it no longer wants.
func (s *shelf) purge(ctx context.Context) {
	store, ok := s.store.(purger)
	if !ok {
		return
	}
	s.now.undeleted = ""
	if err := store.Purge(ctx, s.prefix, s.unwanted); err != nil && ctx.Err() == nil {
		s.now.undeleted = VersionsWarning(steady(err))
	}
	s.publish()
}

// unwanted returns the keys of the deleted copies that [shelf.prune] would delete if they were all still there. Somebody else has
// deleted the others, perhaps by mistake, and their versions may be all that is left of a snapshot.
func (s *shelf) unwanted(deleted []blob.Info) iter.Seq[string] {
	var hidden []file
	for _, object := range deleted {
		if f, ok := fileOf(strings.TrimPrefix(object.Key, s.prefix), object.Size); ok {
			hidden = append(hidden, f)
		}
	}
	isBareMarker := func(f file) bool { return f.size == 0 }
	wanted := s.wantedOf(slices.DeleteFunc(slices.Clone(hidden), isBareMarker))
	return func(yield func(string) bool) {
		for _, f := range hidden {
			_, isWanted := slices.BinarySearchFunc(wanted, f, byTime)
			if isWanted && !s.isReplaced(f) {
				continue
			}
			s.work.begin()
			if !yield(s.prefix + f.name()) {
				return
			}
		}
	}
}

// VersionsWarning says that a bucket keeps deleted snapshots, and why.
func VersionsWarning(why error) string {
	return "deleted snapshots stay in backups.s3 as versions: " + InBackups(why)
}

// InBackups returns the error of a bucket with the config keys of backups. By itself a bucket names those of the store.
func InBackups(err error) string { return strings.ReplaceAll(err.Error(), "store.s3", "backups.s3") }

// A shelf is this store's directory in an open destination.
type shelf struct {
	*copier
	folder
	now  stock
	keys keyring
}

// update writes those snapshots that the destination is to keep and lacks, or has with another key, the newest first.
func (s *shelf) update(ctx context.Context, local []file) error {
	// A key that may not delete, as is wise for backups, must not keep new copies out.
	undeleted := s.prune(ctx)
	var possible []file
	for _, f := range local {
		possible = append(possible, file{made: f.made, size: s.keys.target.SizeOf(f.size)})
	}
	for _, f := range slices.Backward(s.wantedOf(possible)) {
		if s.hasCurrent(f) {
			continue
		}
		s.work.begin()
		if err := s.write(ctx, f); err != nil {
			return err
		}
		if undeleted == nil {
			undeleted = s.prune(ctx)
		}
	}
	return undeleted
}

// wantedOf returns the snapshots that the destination would keep if it had further copies.
func (s *shelf) wantedOf(further []file) []file {
	all := slices.Concat(s.now.files, further)
	slices.SortStableFunc(all, byTime)
	wanted, _ := retain(slices.CompactFunc(all, sameTime), s.k.o.Config().Backups, time.Now())
	return wanted
}

// isReplaced reports whether the destination has a better copy of the same snapshot.
func (s *shelf) isReplaced(f file) bool { return s.keys.outdates(f) && s.hasCurrent(f) }

// hasCurrent reports whether the destination has a copy of a snapshot that can stay as it is.
func (s *shelf) hasCurrent(f file) bool {
	return slices.ContainsFunc(s.now.files, func(there file) bool { return sameTime(f, there) && !s.keys.outdates(there) })
}

func sameTime(a, b file) bool { return a.made.Equal(b.made) }

// write makes a copy of the local snapshot, or else of a copy that this origin can read.
func (s *shelf) write(ctx context.Context, f file) error {
	made, err := s.copyLocal(ctx, f)
	if errors.Is(err, errNoLocal) {
		i := slices.IndexFunc(s.now.files, func(there file) bool {
			return sameTime(f, there) && (there.key == "" || s.keys.isProvisional(there))
		})
		if i < 0 { // a newer one has taken its room, or its copy stays with a former key
			return nil
		}
		made, err = s.rewrite(ctx, s.now.files[i], s.keys)
	}
	if err != nil {
		return err
	}
	s.now.files = append(s.now.files, made)
	s.publish()
	return nil
}

var errNoLocal = errors.New("the origin does not have the snapshot")

func (s *shelf) copyLocal(ctx context.Context, f file) (file, error) {
	local := file{made: f.made}
	from, err := os.Open(s.k.pathOf(local))
	if errors.Is(err, fs.ErrNotExist) {
		return file{}, errNoLocal
	} else if err != nil {
		return file{}, err
	}
	defer from.Close()
	info, err := from.Stat()
	if err != nil {
		return file{}, err
	}
	if slices.ContainsFunc(s.now.files, func(there file) bool { return sameTime(f, there) }) { // it must not replace a sound copy
		if err := backup.Unpack(ctx, from.Name(), io.Discard, io.Discard); errors.Is(err, backup.ErrDamaged) {
			return file{}, errNoLocal
		} else if err != nil {
			return file{}, err
		}
	}
	local.size = info.Size()
	return s.put(ctx, local, from, s.keys.target)
}

// rewrite makes another copy of one that is in the clear, or is encrypted to the provisional key.
func (d folder) rewrite(ctx context.Context, f file, keys keyring) (file, error) {
	body, err := d.store.Get(ctx, d.prefix+f.name(), 0, -1)
	if err != nil {
		return file{}, err
	}
	defer body.Close()
	var content io.Reader = body
	if f.key != "" {
		if content, f.size, err = keys.provisional.Decrypt(body, f.size); err != nil {
			return file{}, fmt.Errorf("%s: %w", f.name(), err)
		}
	}
	return d.put(ctx, f, content, keys.target)
}

// put stores a snapshot's content, and returns its copy.
func (d folder) put(ctx context.Context, f file, content io.Reader, to backup.PublicKey) (file, error) {
	made := file{f.made, to.SizeOf(f.size), to.ID()}
	encrypted, err := to.Encrypt(content)
	if err != nil {
		return file{}, err
	}
	return made, d.store.Put(ctx, d.prefix+made.name(), encrypted, made.size)
}

// prune goes by what the destination has, so no copy is deleted for one that has not arrived.
func (s *shelf) prune(ctx context.Context) error {
	var current, replaced []file
	for _, f := range s.now.files {
		if s.isReplaced(f) {
			replaced = append(replaced, f)
		} else {
			current = append(current, f)
		}
	}
	_, surplus := retain(current, s.k.o.Config().Backups, time.Now())
	for _, f := range slices.Concat(replaced, surplus) {
		if err := s.store.Delete(ctx, s.prefix+f.name()); err != nil {
			return fmt.Errorf("old copies cannot be deleted, such as %s: %w", f.name(), err)
		}
		s.now.files = slices.DeleteFunc(s.now.files, func(there file) bool { return there == f })
		s.publish()
	}
	return nil
}

func (s *shelf) publish() {
	slices.SortFunc(s.now.files, byTime)
	found := s.now
	found.files = slices.Clone(found.files)
	s.found.Store(&found)
	s.k.metrics.note(s.label, newestOf(found.files, time.Now()).made, found.files)
}

// isOnOwnDisk reports whether the copies are on this machine's disk, although the config does not allow that.
func (c *copier) isOnOwnDisk() bool {
	found, _ := c.stock()
	return found.kind == api.OnSameDisk && !c.k.o.Config().Backups.SameDisk
}

func (c *copier) hasClearCopies() bool {
	found, _ := c.stock()
	return slices.ContainsFunc(found.files, func(f file) bool { return f.key == "" })
}

func (c *copier) warnings() problem.List {
	found, on := c.stock()
	if !on {
		return nil
	}
	all := c.work.warnings()
	if c.isOnOwnDisk() {
		all = append(all, problem.New(problem.SnapshotsOnOwnDisk, "", config.OwnDiskWarning))
	}
	if found.undeleted != "" {
		all = append(all, problem.New(problem.BucketKeepsVersions, c.k.o.Config().Backups.S3.Bucket, found.undeleted))
	}
	if found.inClear != "" {
		all = append(all, problem.New(problem.SnapshotsUnencrypted, c.key(),
			"another origin has copies of snapshots that are not encrypted: upgrade it, give it a place of its own, or delete "+found.inClear))
	}
	return all
}

// describe adds the destination and its copies to a list.
func (c *copier) describe(out *api.Snapshots) {
	found, on := c.stock()
	if !on {
		return
	}
	newest := newestOf(found.files, time.Now()).made
	p := api.SnapshotPlace{Key: c.key(), Where: found.where, Kind: found.kind, Newest: newest}
	for _, f := range slices.Backward(found.files) {
		if f.key != "" && !slices.Contains(p.RecoveryKeys, f.key) {
			p.RecoveryKeys = append(p.RecoveryKeys, f.key)
		}
	}
	out.Places = append(out.Places, p)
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
