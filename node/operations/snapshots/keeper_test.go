package snapshots

import (
	"context"
	"errors"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin/backup"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A smallDisk reports as much free room as a test says.
type smallDisk struct {
	disk.FS
	free atomic.Int64
}

func (d *smallDisk) Free(string) (int64, error) { return d.free.Load(), nil }

// A moodyBucket fails or hangs when a test says so.
type moodyBucket struct {
	blob.Store
	full, undeletable atomic.Bool
	hang              chan struct{} // nil: it does not
}

func (b *moodyBucket) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	if b.hang != nil {
		<-b.hang
	}
	if b.full.Load() {
		return blob.ErrNoSpace
	}
	return b.Store.Put(ctx, key, r, size)
}

func (b *moodyBucket) Delete(ctx context.Context, key string) error {
	if b.undeletable.Load() {
		return errors.New("access denied")
	}
	return b.Store.Delete(ctx, key)
}

type rig struct {
	*Keeper
	t      *testing.T
	cfg    *config.Origin
	db     *records.DB
	disk   *smallDisk
	bucket *moodyBucket
	key    backup.RecoveryKey // that the operator has stored
}

// newRig returns an origin whose operator has stored the recovery key.
func newRig(t *testing.T) *rig {
	r := newBareRig(t)
	r.key = r.confirmNewKey()
	return r
}

func newBareRig(t *testing.T) *rig { return newRigIn(t, t.TempDir()) }

func newRigIn(t *testing.T, state string) *rig {
	r := &rig{t: t, cfg: config.DefaultOrigin(), disk: &smallDisk{FS: disk.Private()}, bucket: &moodyBucket{Store: blob.NewMemory()}}
	r.cfg.Store.Dir = filepath.Join(state, config.OriginDir)
	r.disk.free.Store(1 << 40)
	var err error
	r.db, err = records.Open(records.Options{File: filepath.Join(r.cfg.Store.Dir, "records.db")})
	must(t, err)
	t.Cleanup(func() { must(t, r.db.Close()) })
	r.Keeper = New(Options{Config: func() *config.Origin { return r.cfg }, State: state, Records: r.db, Bucket: r.bucket, FS: r.disk})
	return r
}

// start runs the Keeper, and returns what stops it.
func (r *rig) start() (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	done := make(chan error)
	go func() { done <- r.Run(ctx) }()
	return func() {
		cancel()
		must(r.t, <-done)
	}
}

func (r *rig) after(d time.Duration) api.Snapshots {
	r.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	all, err := r.List()
	must(r.t, err)
	return all
}

func (r *rig) copies() (keys []string) {
	for object, err := range r.bucket.List(r.t.Context(), "", "") {
		must(r.t, err)
		keys = append(keys, object.Key)
	}
	return keys
}

func warns(all api.Snapshots, text string) bool {
	return len(all.Warnings) == 1 && strings.Contains(all.Warnings[0], text)
}

func TestSnapshotsComeHourlyAndThinOutHereAndInTheBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		const foreign = "another-store/1999-01-01-000000.zip"
		must(t, r.bucket.Put(t.Context(), foreign, strings.NewReader("x"), 1))
		stop := r.start()
		if all := r.after(59 * time.Second); len(all.Snapshots) != 0 || !all.Away.IsZero() {
			t.Fatalf("just after the start: %+v", all)
		}
		if all := r.after(2 * time.Second); len(all.Snapshots) != 1 || !all.Snapshots[0].Away || !all.Away.Equal(all.Snapshots[0].Made) {
			t.Fatalf("after a minute: %+v", all)
		}
		stop()
		defer r.start()()
		if all := r.after(58 * time.Minute); len(all.Snapshots) != 1 {
			t.Fatalf("a restart has made another: %+v", all)
		}
		all := r.after(2*day + 2*time.Minute)
		if n := len(all.Snapshots); n != 25+2 || all.Snapshots[n-1].ID != "2000-01-01-000100" || len(all.Warnings) > 0 {
			t.Errorf("after two days: %+v", all)
		}
		if keys := r.copies(); len(keys) != len(all.Snapshots)+1 || !slices.Contains(keys, foreign) {
			t.Errorf("the bucket has %v", keys)
		}
		if got := testutil.ToFloat64(r.metrics.newest.WithLabelValues(destinationBucket)); got != float64(all.Away.Unix()) {
			t.Errorf("the metric says %v", got)
		}
	})
}

func TestWithoutAnIntervalNoSnapshotComesByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.cfg.Backups.Every = 0
		defer r.start()()
		if all := r.after(2 * day); len(all.Snapshots) != 0 || !all.Next.IsZero() {
			t.Errorf("%+v", all)
		}
	})
}

func TestRetentionGivesUpEarlierHoursThenDaysThenTheLastHours(t *testing.T) {
	now := time.Date(2027, 1, 10, 6, 0, 0, 0, time.UTC)
	var all []file
	for _, hours := range []time.Duration{99, 54, 53, 30, 29, 6, 5, 4, 3, 2, 1, 0} {
		all = append(all, file{made: now.Add(-hours * time.Hour), size: 10})
	}
	for limit, want := range map[config.Size][]int{1000: {54, 30, 6, 5, 4, 3, 2, 1, 0}, 80: {54, 30, 6, 4, 3, 2, 1, 0},
		60: {30, 6, 3, 2, 1, 0}, 30: {2, 1, 0}, 1: {0}} {
		kept, surplus := retain(all, config.Backups{Keep: 3 * day, Max: limit}, now)
		var ages []int
		for _, f := range kept {
			ages = append(ages, int(now.Sub(f.made).Hours()))
		}
		if !slices.Equal(ages, want) || len(kept)+len(surplus) != len(all) {
			t.Errorf("within %d bytes those of %v hours stay, want %v", limit, ages, want)
		}
	}
}

func TestAFullDiskOrBucketWarnsUntilARetrySucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.disk.free.Store(int64(r.cfg.Store.KeepFree) - 1)
		r.bucket.full.Store(true)
		defer r.start()()
		all := r.after(150 * time.Second)
		left, _ := filepath.Glob(r.dir + "/[.0-9]*")
		if !warns(all, "store.keep_free") || len(left) > 0 || testutil.ToFloat64(r.work.failures) != 2 {
			t.Fatalf("with a full disk: %+v, and the files %v", all, left)
		}
		if _, err := r.Make(t.Context()); web.ReasonOf(err) != "no_space" {
			t.Errorf("an operator gets %v", err)
		}
		r.disk.free.Store(1 << 40)
		if all := r.after(retryAfter); len(all.Snapshots) != 1 || !warns(all, "backups.s3") || !all.Away.IsZero() {
			t.Fatalf("with a full bucket: %+v", all)
		}
		r.bucket.full.Store(false)
		if all := r.after(retryAfter); len(all.Warnings) > 0 || all.Away.IsZero() {
			t.Fatalf("afterwards: %+v", all)
		}
	})
}

func TestTurningSnapshotsOffEndsTheirWarning(t *testing.T) {
	r := newRig(t)
	r.disk.free.Store(1)
	if _, err := r.Make(t.Context()); err == nil || len(r.Warnings()) != 1 {
		t.Fatalf("%v, %q", err, r.Warnings())
	}
	r.cfg.Backups.Every = 0
	if all := r.Warnings(); len(all) > 0 {
		t.Error(all)
	}
}

// stalledRecords take long, as on a disk that hangs for a while.
type stalledRecords struct{ Records }

func (s stalledRecords) WriteImage(to records.ImageWriter) error {
	time.Sleep(20 * time.Minute)
	return s.Records.WriteImage(to)
}

func TestOneSlowSnapshotDoesNotStopThemForADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.o.Records = stalledRecords{r.db}
		defer r.start()()
		if all := r.after(5 * time.Hour); len(all.Snapshots) != 2 {
			t.Errorf("%+v", all)
		}
	})
}

func TestAStartDeletesWhatACrashHasLeftOfARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		must(t, os.MkdirAll(r.scratchDir(openedTask), 0o700))
		defer r.start()()
		r.after(time.Second)
		if left, err := filepath.Glob(r.dir + "/[.0-9]*"); len(left) > 0 || err != nil {
			t.Errorf("%v, %v", left, err)
		}
	})
}

func TestABucketThatRefusesDeletionsStillGetsCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.cfg.Backups.Max = 1
		r.bucket.undeletable.Store(true)
		defer r.start()()
		if all := r.after(3*time.Hour + 90*time.Second); len(r.copies()) != 4 || len(all.Snapshots) != 1 || !warns(all, "cannot be deleted") {
			t.Errorf("%+v, and the bucket has %v", all, r.copies())
		}
	})
}

// A versionedBucket hides what is deleted until it is purged.
type versionedBucket struct {
	blob.Store
	hidden sync.Map // sizes, by keys
	locked atomic.Bool
}

func (b *versionedBucket) Delete(ctx context.Context, key string) error {
	data, err := blob.ReadAll(ctx, b.Store, key, 1<<30)
	if err != nil {
		return err
	}
	b.hidden.Store(key, len(data))
	return b.Store.Delete(ctx, key)
}

func (b *versionedBucket) Purge(_ context.Context, prefix string, choose func([]blob.Info) iter.Seq[string]) error {
	if b.locked.Load() {
		return errors.New("an object lock")
	}
	var deleted []blob.Info
	for key, size := range b.hidden.Range {
		if strings.HasPrefix(key.(string), prefix) {
			deleted = append(deleted, blob.Info{Key: key.(string), Size: int64(size.(int))})
		}
	}
	for key := range choose(deleted) {
		b.hidden.Delete(key)
	}
	return nil
}

func TestVersionsStayOfCopiesThatOthersHaveDeletedAndOfOtherStores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		must(t, r.db.AcceptBirth())
		bucket, own, other := &versionedBucket{Store: r.bucket}, r.db.FirstID()+"/", "aaaaaaaaaaaaaaaa/"
		encrypted := "." + r.key.Public().ID() + ".zip.age"
		for _, key := range []string{own + "1999-12-21-000000" + encrypted, other + "1999-01-02-000000" + encrypted} {
			must(t, r.bucket.Put(t.Context(), key, strings.NewReader("x"), 1))
		}
		deleted := []struct {
			key   string
			size  int
			stays bool
		}{
			{own + "1999-11-01-000000" + encrypted, 1, false}, // too old
			{own + "1999-12-20-000000" + encrypted, 0, false}, // only its marker is left
			{own + "1999-12-20-010000.zip", 1, true},
			{own + "1999-12-20-010000" + encrypted, 1, true},
			{own + "1999-12-20-020000" + encrypted, 1, false}, // not the first of its day
			{own + "1999-12-21-000000.zip", 1, false},         // replaced
			{own + "1999-12-31-230000" + encrypted, 1, true},
			{other + "1999-01-01-000000" + encrypted, 1, true},
		}
		for _, d := range deleted {
			bucket.hidden.Store(d.key, d.size)
		}
		r.o.Bucket = bucket
		defer r.start()()
		r.after(90 * time.Second)
		for _, d := range deleted {
			if _, stays := bucket.hidden.Load(d.key); stays != d.stays {
				t.Errorf("%s stays: %t", d.key, stays)
			}
		}
	})
}

func TestDeletedCopiesDoNotStayAsVersionsUnnoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.cfg.Backups.Max = 1
		bucket, notes := &versionedBucket{Store: r.bucket}, r.db.FirstID()+"/notes.txt"
		bucket.hidden.Store(notes, 1)
		bucket.hidden.Store(r.db.FirstID()+"/1999-01-04-150000.zip", 1) // of an earlier release
		bucket.locked.Store(true)
		r.o.Bucket = bucket
		defer r.start()()
		if all := r.after(2*time.Hour + 90*time.Second); !warns(all, "as versions: an object lock") {
			t.Errorf("%+v", all)
		}
		bucket.locked.Store(false)
		all := r.after(2 * retryAfter)
		var hidden []any
		for key := range bucket.hidden.Range {
			hidden = append(hidden, key)
		}
		if len(all.Warnings) > 0 || len(hidden) != 1 || hidden[0] != notes || len(r.copies()) != 1 {
			t.Errorf("%q; the bucket has %v, and hides %v", all.Warnings, r.copies(), hidden)
		}
	})
}

func TestAPlaceThatHangsDelaysNeitherSnapshotsNorTheStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.bucket.hang = make(chan struct{})
		defer close(r.bucket.hang)
		defer r.start()()
		if all := r.after(2*time.Hour + 2*time.Minute); len(all.Snapshots) != 3 || !warns(all, "hangs") {
			t.Errorf("%+v", all)
		}
	})
}

func TestACopyOnTheSameDiskHasNotLeftTheMachine(t *testing.T) {
	r := newRig(t)
	r.o.Bucket, r.o.FS = nil, disk.Private()
	r.cfg.Store.KeepFree = 16 * config.MiB
	r.cfg.Backups.Dir, r.cfg.Backups.SameDisk = t.TempDir(), true
	made, err := r.Make(t.Context())
	must(t, err)
	must(t, r.copiers[0].round(t.Context()))
	all, err := r.List()
	if err != nil || !all.Away.IsZero() || all.Places[0].Kind != api.OnSameDisk || len(all.Snapshots[0].Copies) != 1 {
		t.Errorf("%+v, %v", all, err)
	}
	for _, name := range []string{filepath.Join(r.dir, made.ID+suffix), filepath.Join(all.Places[0].Where, made.ID+"."+r.key.Public().ID()+".zip.age")} {
		if info, err := os.Stat(name); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s is not private: %v", name, err)
		}
	}
}

// The machine is lost, and the operator has only the file.
func TestASnapshotRestoresAWholeStateButNotFromADamagedFile(t *testing.T) {
	r := newRig(t)
	must(t, r.db.Write(t.Context(), records.Change{Kind: "subscriber", Key: "ann", Value: []byte(`{"name":"Ann"}`)}))
	files := map[string]bool{"keys/links.pem": true, "edge/revoked.json": true, "origin/secrets.json": true, "edge/subscribers.gz": false,
		"edge/viewers/totals.json.gz": true, "edge/viewers/history/2026-12-31/a.page": false, "origin/live/news/1.m4s": false}
	for name := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(r.o.State, name)), 0o700))
		must(t, os.WriteFile(filepath.Join(r.o.State, name), []byte(name), 0o600))
	}
	made, err := r.Make(t.Context())
	must(t, err)
	restore := func(file string) (string, error) {
		state := t.TempDir()
		_, err := backup.Restore(t.Context(), file, backup.Store{State: state, Dir: filepath.Join(state, config.OriginDir)},
			backup.ReadOptions{Progress: func(int64, int64) {}, Damaged: func(error) {}})
		return state, err
	}
	name := filepath.Join(r.dir, made.ID+suffix)
	state, err := restore(name)
	must(t, err)
	for name, wanted := range files {
		if text, _ := os.ReadFile(filepath.Join(state, name)); (string(text) == name) != wanted {
			t.Errorf("%s has %q", name, text)
		}
	}
	db, err := records.Open(records.Options{File: filepath.Join(state, "origin/records.db")})
	must(t, err)
	defer db.Close()
	if ann, err := db.Get(t.Context(), "subscriber", "ann"); ann.Value == nil {
		t.Errorf("the restored store lacks the subscriber: %v", err)
	}

	whole, err := os.ReadFile(name)
	must(t, err)
	zeroed := slices.Clone(whole)
	clear(zeroed[200:300]) // with one bit changed, the records may still unpack as they were
	for how, damaged := range map[string][]byte{"zeroed": zeroed, "cut": whole[:len(whole)/2], "empty": nil} {
		must(t, os.WriteFile(name, damaged, 0o600))
		state, err := restore(name)
		if left, _ := os.ReadDir(state); err == nil || len(left) > 0 {
			t.Errorf("%s: weir restore says %v, and leaves %v", how, err, left)
		}
		err = r.read(t.Context(), made.ID, func(*opened) error { return nil })
		if web.ReasonOf(err) != "damaged_snapshot" {
			t.Errorf("%s: %v", how, err)
		}
	}
	for _, id := range []string{"", "../records.db", "2001-01-01-000000"} {
		if err := r.read(t.Context(), id, nil); web.ReasonOf(err) != "no_such_snapshot" {
			t.Errorf("%q: %v", id, err)
		}
	}
}
