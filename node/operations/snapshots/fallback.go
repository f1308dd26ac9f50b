package snapshots

import (
	"context"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/secret"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/origin/backup"
)

const (
	// laterFile has the records of limitKinds that have changed since the newest snapshot. It is a sequence of JSON
	// arrays, so that a change writes only its own records. The last record of a key counts.
	laterFile = "later.json"
	// laterPause is the shortest time between two writes of it.
	laterPause = 200 * time.Millisecond
)

// limitKinds returns the kinds of records that a start from a snapshot must not take back: those by which operators limit or
// withdraw access, and those with secrets. Subscribers are too many for that file, and edges give their later changes back.
func limitKinds() []string {
	all := []string{"rights", "inputs", "encryption", "dead-link", packageKind, settingKind, catalogKind, channelKind, scheduleKind}
	for _, s := range secret.All() {
		if !s.Bulk {
			all = append(all, s.Records...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// Fallbacks returns the snapshots in a store.dir as [records.Options.Fallbacks] does, the newest first.
func Fallbacks(storeDir string, log *slog.Logger) (all []records.Fallback) {
	dir := filepath.Join(storeDir, backup.SnapshotsDir)
	files, err := listDir(dir)
	if err != nil {
		log.Error("the snapshots cannot be listed", "error", err)
	}
	later, err := readLater(filepath.Join(dir, laterFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Error("the changes since the newest snapshot cannot all be read", "error", err)
	}
	for _, f := range slices.Backward(files) {
		image := func(to io.Writer) error {
			return backup.Unpack(context.Background(), filepath.Join(dir, f.name()), to, io.Discard)
		}
		all = append(all, records.Fallback{Name: "snapshot " + f.id(), Image: image, Later: later})
	}
	return all
}

// readLater returns the records of a laterFile. With an error it returns those before the damage.
func readLater(name string) ([]records.Record, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	all, in := map[recordID]records.Record{}, json.NewDecoder(f)
	for err == nil {
		var some []records.Record
		if err = in.Decode(&some); err == nil {
			for _, r := range some {
				all[recordID{r.Kind, r.Key}] = r
			}
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return slices.Collect(maps.Values(all)), err
}

// A later is the content of laterFile.
type later struct {
	k       *Keeper
	feeds   []*records.Feed
	records map[recordID]*records.Record
	from    int64 // the version before which it has none
	unsaved map[recordID]*records.Record
	inFile  int // how many records the file has, also outdated ones; 0: it has to be written anew
}

func newLater(k *Keeper) *later {
	l := &later{k: k, records: map[recordID]*records.Record{}, unsaved: map[recordID]*records.Record{}}
	for _, kind := range limitKinds() {
		l.feeds = append(l.feeds, records.NewFeed(k.o.Records, kind, l.take))
	}
	return l
}

// keepLater keeps laterFile up to date, until ctx is done.
func (k *Keeper) keepLater(ctx context.Context) {
	l := newLater(k)
	for {
		changed, began := k.o.Records.Changed(""), time.Now()
		isLast := ctx.Err() != nil // a save that has begun before a stop may miss the last change
		err := l.save(context.WithoutCancel(ctx))
		k.laterWork.end(err)
		if isLast {
			return
		}
		if err != nil {
			backoff.Sleep(ctx, retryAfter)
			continue
		}
		backoff.Sleep(ctx, max(laterPause, min(10*time.Since(began), retryAfter)))
		select {
		case <-changed:
		case <-k.made:
		case <-ctx.Done():
		}
	}
}

// since returns the version from which a snapshot may lack a record. The first one may be in the making.
func (l *later) since() (version int64, hasSnapshot bool) {
	l.k.mu.Lock()
	last := l.k.last
	l.k.mu.Unlock()
	if last.IsZero() {
		return time.Now().Add(-patience).UnixMilli(), false
	}
	return last.Add(-clockSlack).UnixMilli(), true
}

func (l *later) take(changed []records.Record) {
	since, _ := l.since()
	for _, r := range changed {
		if r.Version >= since {
			id := recordID{r.Kind, r.Key}
			l.records[id] = new(r)
			l.unsaved[id] = l.records[id]
		}
	}
}

func (l *later) save(ctx context.Context) error {
	for _, f := range l.feeds {
		if err := f.Sync(ctx); err != nil {
			return err
		}
	}
	since, hasSnapshot := l.since()
	if since != l.from {
		isOld := func(_ recordID, r *records.Record) bool { return r.Version < since }
		maps.DeleteFunc(l.records, isOld)
		maps.DeleteFunc(l.unsaved, isOld)
		l.from, l.inFile = since, 0
	}
	if len(l.unsaved) == 0 || !hasSnapshot {
		return nil
	}
	name := filepath.Join(l.k.dir, laterFile)
	if l.inFile > 0 && l.inFile < 2*len(l.records) && appendLater(name, l.unsaved) == nil { // else a new file takes its place
		l.inFile += len(l.unsaved)
	} else if err := replaceLater(name, l.records); err == nil {
		l.inFile = len(l.records)
	} else {
		l.inFile = 0
		return steady(err)
	}
	l.unsaved = map[recordID]*records.Record{}
	return nil
}

func writeLater(to io.Writer, some map[recordID]*records.Record) error {
	return jsonv2.MarshalWrite(to, slices.Collect(maps.Values(some)), json.DefaultOptionsV1()) // it needs no copy in memory
}

func replaceLater(name string, all map[recordID]*records.Record) error {
	return disk.ReplaceBy(disk.Private(), name, func(to io.Writer) error { return writeLater(to, all) })
}

func appendLater(name string, some map[recordID]*records.Record) error {
	f, err := disk.Private().Append(name)
	if err != nil {
		return err
	}
	return errors.Join(writeLater(f, some), f.Sync(), f.Close())
}
