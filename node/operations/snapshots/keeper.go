// Package snapshots makes dated snapshots of an origin's records, profiles and keys, copies them away, and brings back
// parts of them while the origin runs.
//
// It promises that a snapshot is whole or absent, that its copies are encrypted, that no store deletes the snapshots of another,
// that a destination which fails or hangs delays neither another destination nor the
// stop, and that a restore changes nothing before it has verified the snapshot and the request. A restore writes ordinary
// changes, so a pair, a fleet and the edges follow it.
package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/origin/backup"
)

const (
	// settleFor is how long an origin runs before its first snapshot, so that a start has the disk for itself.
	settleFor = time.Minute
	// retryAfter is the pause after a failure.
	retryAfter = time.Minute
	// restFactor is how many times as long as a snapshot took the next one waits at least.
	restFactor = 100
	// maxRest bounds that wait, in intervals, so that one stall of a disk does not stop the snapshots for a day.
	maxRest = 4
	day     = 24 * time.Hour
)

// Records are the records of an origin, as a snapshot reads them.
type Records interface {
	records.Store
	WriteImage(records.ImageWriter) error
	FirstID() string
	Birth() records.Birth
	AcceptBirth() error
}

// Options configures a [Keeper].
type Options struct {
	Config  func() *config.Origin // in force; without store.dir there are no snapshots
	State   string                // the state directory of weir serve; "": there is none
	Records Records
	// Profiles is the table of viewers' profiles; nil: there is none.
	Profiles records.Table
	Bucket   blob.Store // that of backups.s3; nil: there is none
	// MachineID is a secret that outlasts the state; "": the machine has none. With it, the destinations get what Alerts returns.
	MachineID string
	Alerts    func() []string // where alerts go
	// FS is for tests of the directory backups.dir, and of the room in store.dir. nil: that of the operating system.
	FS         disk.FS
	Log        *slog.Logger          // nil: nothing is logged
	Registerer prometheus.Registerer // nil: no metrics
}

// A Keeper has the snapshots of an origin. It is safe for concurrent use.
type Keeper struct {
	o       Options
	dir     string // "": the origin has no store.dir
	metrics metrics
	making  turn
	opening turn
	wake    chan struct{}
	copiers []*copier
	work    work // of making one

	made      chan struct{} // wakes what writes laterFile
	laterWork work
	keyWork   work
	keying    sync.Mutex // is held while the files of the recovery key are read or made

	mu       sync.Mutex // guards the rest
	last     time.Time  // when the newest was made
	resting  time.Time  // no automatic one comes before this
	opened   file       // the last that was read for a restore
	openedAt time.Time
}

// New returns a Keeper. It does not touch the disk.
func New(o Options) *Keeper {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.FS == nil {
		o.FS = disk.Private()
	}
	k := &Keeper{o: o, metrics: newMetrics(o.Registerer), making: newTurn(), opening: newTurn(), wake: make(chan struct{}, 1),
		made: make(chan struct{}, 1)}
	if dir := o.Config().Store.Dir; dir != "" {
		k.dir = filepath.Join(dir, backup.SnapshotsDir)
	}
	k.work = work{failing: problem.New(problem.SnapshotsFailing, "", "snapshots fail"),
		log: o.Log, failures: k.metrics.failures.WithLabelValues(destinationLocal)}
	k.laterWork = work{failing: problem.New(problem.ChangesUnsaved, "", "the changes since the last snapshot are not saved"),
		log: o.Log, failures: k.work.failures}
	k.keyWork = work{failing: problem.New(problem.RecoveryKeyNotApplied, "", "the recovery key is not in force"),
		log: o.Log, failures: k.work.failures}
	k.copiers = []*copier{k.newCopier(destinationDir, k.directoryDestination), k.newCopier(destinationBucket, k.bucketDestination)}
	k.exportRisks(o.Registerer)
	return k
}

// Run makes snapshots when they are due, and copies them, until ctx is done.
func (k *Keeper) Run(ctx context.Context) error {
	if k.dir == "" {
		return nil
	}
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { k.followKey(ctx) })
	for _, c := range k.copiers {
		tasks.Go(func() { c.run(ctx) })
	}
	k.restUntil(time.Now().Add(min(settleFor, k.o.Config().Backups.Every)))
	k.removeUnpacked(ctx)
	if _, err := k.survey(); err != nil {
		k.work.end(err)
	}
	if k.o.Config().DatabaseURL() == "" { // a fleet's copy of the records starts from the database
		tasks.Go(func() { k.keepLater(ctx) })
	}
	for ctx.Err() == nil {
		var due <-chan time.Time
		if next := k.next(); !next.IsZero() {
			due = time.After(time.Until(next))
		}
		select {
		case <-due:
			_, _ = k.Make(ctx) // it logs its failure, and warns of it
		case <-k.wake:
		case <-ctx.Done():
		}
	}
	return nil
}

// Wake has the Keeper look at its config and its snapshots again.
func (k *Keeper) Wake() {
	loop.Wake(k.wake)
	loop.Wake(k.made)
	for _, c := range k.copiers {
		loop.Wake(c.wake)
	}
}

func (k *Keeper) restUntil(t time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.resting = t
}

// next returns when a snapshot is due; zero: never.
func (k *Keeper) next() time.Time {
	every := k.o.Config().Backups.Every
	if every == 0 {
		return time.Time{}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if due := k.last.Add(every); due.After(k.resting) && !k.work.hasFailed() {
		return due
	}
	return k.resting
}

// survey returns the local snapshots, and notes the newest. One from the future, as after a wrong clock, does not count.
func (k *Keeper) survey() ([]file, error) {
	all, err := listDir(k.dir)
	if err != nil {
		return nil, err
	}
	last := newestOf(all, time.Now()).made
	k.metrics.note(destinationLocal, last, all)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.last = last
	return all, nil
}

var errNoStore = api.Errorf(http.StatusConflict, "no_store", "this origin has no directory for snapshots: set store.dir")

// Make makes a snapshot now.
func (k *Keeper) Make(ctx context.Context) (api.Snapshot, error) {
	if k.dir == "" {
		return api.Snapshot{}, errNoStore
	}
	if err := k.making.take(ctx); err != nil {
		return api.Snapshot{}, err
	}
	defer k.making.give()
	defer k.Wake()
	began := time.Now()
	k.work.begin()
	made, lacks, err := k.write(ctx)
	if ctx.Err() != nil && err != nil {
		k.work.abandon()
		return api.Snapshot{}, context.Cause(ctx)
	}
	pause := min(restFactor*time.Since(began), maxRest*k.o.Config().Backups.Every)
	if err == nil {
		lacks = cmp.Or(lacks, k.prune())
		k.o.Log.Debug("a snapshot is made", "file", k.pathOf(made), "took", time.Since(began))
	}
	switch {
	case err != nil:
		pause = max(retryAfter, pause/10)
	case lacks != nil: // a retry each minute would push the whole snapshots out
		pause = max(pause, k.o.Config().Backups.Every/4)
	}
	k.restUntil(time.Now().Add(pause))
	k.work.end(cmp.Or(err, lacks))
	if err != nil {
		return api.Snapshot{}, failure("no snapshot can be made", err)
	}
	return api.Snapshot{ID: made.id(), Made: made.made, Bytes: made.size, Copies: []string{}}, nil
}

func (k *Keeper) pathOf(f file) string { return filepath.Join(k.dir, f.name()) }

// write puts a new snapshot in place. lacks says what it has to do without.
func (k *Keeper) write(ctx context.Context) (made file, lacks, err error) {
	all, err := listDir(k.dir)
	if err != nil {
		return made, nil, err
	}
	made.made = k.nextDate(all)
	scratch, err := k.newScratch(ctx, "making")
	if err != nil {
		return made, nil, err
	}
	defer func() { lacks = cmp.Or(lacks, scratch.remove()) }()
	if err := scratch.checkRoom(scratch.keepFree); err != nil {
		return made, nil, err
	}
	content := k.content(made.made)
	profiles, lacks := k.profilesFile(ctx, scratch)
	content.Profiles = func(to records.ImageWriter) error {
		if profiles == nil {
			return nil
		}
		return profiles.WriteImage(ctx, to)
	}
	name, err := scratch.write(made.name(), content.Write)
	if err != nil {
		return made, nil, err
	}
	info, err := os.Stat(name)
	if err != nil {
		return made, nil, err
	}
	made.size = info.Size()
	return made, lacks, cmp.Or(os.Rename(name, k.pathOf(made)), syncDir(k.dir))
}

// nextDate returns the current second, or the first later one that no snapshot has. It also skips the second in which the store
// was created: a store that was created earlier in that second would take this one for its predecessor ([neighbour.precedes]).
func (k *Keeper) nextDate(existing []file) time.Time {
	date, born := time.Now().UTC().Truncate(time.Second), k.o.Records.Birth().At
	for date.Equal(born) || slices.ContainsFunc(existing, func(f file) bool { return f.made.Equal(date) }) {
		date = date.Add(time.Second)
	}
	return date
}

func (k *Keeper) content(made time.Time) backup.Snapshot {
	cfg := k.o.Config()
	store := backup.Store{Dir: cfg.Store.Dir, ChannelsFile: cfg.Encoder.ChannelsFile, SecretFile: cfg.DRM.SecretFile, State: k.o.State}
	if store.State != "" {
		store.StateDirs = []string{config.KeysDir, config.EdgeDir}
	}
	return backup.Snapshot{Store: store, Made: made, ID: k.o.Records.FirstID(), InFleet: cfg.DatabaseURL() != "", Records: k.o.Records.WriteImage,
		LeftOut: []string{config.EdgeDir + "/" + config.SubscribersCopyFile}}
}

// profilesFile returns a file with the profiles; nil: there is none. Those of a database are read into the scratch directory.
func (k *Keeper) profilesFile(ctx context.Context, s *scratch) (*records.TableFile, error) {
	if file, ok := k.o.Profiles.(*records.TableFile); ok || k.o.Profiles == nil {
		return file, nil
	}
	dump := s.table()
	if err := records.CopyRows(ctx, roomyTable{dump, s}, k.o.Profiles); err != nil {
		return nil, fmt.Errorf("the last one has the records, but not viewers' profiles: %w", err)
	}
	return dump, nil
}

// prune deletes the local snapshots that are no longer kept.
func (k *Keeper) prune() error {
	all, err := listDir(k.dir)
	_, surplus := retain(all, k.o.Config().Backups, time.Now())
	for _, f := range slices.DeleteFunc(surplus, k.isInUse) {
		if failed := os.Remove(k.pathOf(f)); !errors.Is(failed, fs.ErrNotExist) {
			err = cmp.Or(err, failed)
		}
	}
	_, unlisted := k.survey()
	if err = cmp.Or(err, unlisted); err != nil {
		return fmt.Errorf("old ones cannot be deleted: %w", err)
	}
	return nil
}

// isInUse reports whether an operator is restoring from a snapshot. The one that a restore makes must not push it out.
func (k *Keeper) isInUse(f file) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return sameTime(f, k.opened) && time.Since(k.openedAt) < time.Hour
}

// List returns the snapshots, and what is known of their copies. It does not wait for the destinations.
func (k *Keeper) List() (api.Snapshots, error) {
	if k.dir == "" {
		return api.Snapshots{}, errNoStore
	}
	all, err := listDir(k.dir)
	if err != nil {
		return api.Snapshots{}, failure("the snapshots cannot be listed", err)
	}
	out := api.Snapshots{Snapshots: []api.Snapshot{}, Places: []api.SnapshotPlace{}, Dir: k.dir, Next: k.next().UTC(), Warnings: k.Warnings().Texts()}
	for _, f := range slices.Backward(all) {
		out.Snapshots = append(out.Snapshots, api.Snapshot{ID: f.id(), Made: f.made, Bytes: f.size, Copies: []string{}})
	}
	for _, c := range k.copiers {
		c.describe(&out)
	}
	out.Recovery, err = k.recovery(context.Background())
	return out, err
}

// Warnings says why snapshots are not made, are not copied, or would not help after a loss.
func (k *Keeper) Warnings() problem.List {
	var all problem.List
	if k.o.Config().Backups.Every > 0 { // else no retry would end the warning, and an operator who makes one sees the error
		all = k.work.warnings()
	}
	for _, c := range k.copiers {
		all = append(all, c.warnings()...)
	}
	if former := k.formerWarnings(); len(former) > 0 { // the key of an empty store is of no use yet
		return slices.Concat(former, all)
	}
	return slices.Concat(all, k.laterWork.warnings(), k.keyWork.warnings(), k.keyWarnings())
}

// A turn is a mutex that a caller can stop waiting for.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

func (t turn) take(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (t turn) give() { <-t }
