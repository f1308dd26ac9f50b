package snapshots

import (
	"context"
	"encoding/json"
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
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/origin/backup"
)

const (
	// laterFile has the records of limitKinds that have changed since the newest snapshot.
	laterFile = "later.json"
	// laterPause is the shortest time between two writes of it.
	laterPause = 200 * time.Millisecond
)

// limitKinds returns the kinds of records by which operators limit or withdraw access, which a start from a snapshot must not
// undo. Subscribers are too many for that file, and edges give their later changes back.
func limitKinds() []string {
	return []string{"operator", "publisher", "membership", "rights", "inputs", "encryption", "dead-link",
		packageKind, settingKind, catalogKind, channelKind, scheduleKind, sourceKind, recoveryKind}
}

// Fallbacks returns the snapshots in a store.dir as [records.Options.Fallbacks] does, the newest first.
func Fallbacks(storeDir string, log *slog.Logger) (all []records.Fallback) {
	dir := filepath.Join(storeDir, backup.SnapshotsDir)
	files, err := listDir(dir)
	if err != nil {
		log.Error("the snapshots cannot be listed", "error", err)
	}
	var later []records.Record
	text, err := os.ReadFile(filepath.Join(dir, laterFile))
	if err == nil {
		err = json.Unmarshal(text, &later)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		later = nil
		log.Error("the changes since the newest snapshot cannot be read", "error", err)
	}
	for _, f := range slices.Backward(files) {
		image := func(to io.Writer) error {
			return backup.Unpack(context.Background(), filepath.Join(dir, f.name()), to, io.Discard)
		}
		all = append(all, records.Fallback{Name: "snapshot " + f.id(), Image: image, Later: later})
	}
	return all
}

// A later is the content of laterFile.
type later struct {
	k       *Keeper
	feeds   []*records.Feed
	records map[[2]string]records.Record
	unsaved bool
}

// keepLater keeps laterFile up to date, until ctx is done.
func (k *Keeper) keepLater(ctx context.Context) {
	l := &later{k: k, records: map[[2]string]records.Record{}}
	for _, kind := range limitKinds() {
		l.feeds = append(l.feeds, records.NewFeed(k.o.Records, kind, l.take))
	}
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
			l.records[[2]string{r.Kind, r.Key}] = r
			l.unsaved = true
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
	maps.DeleteFunc(l.records, func(_ [2]string, r records.Record) bool { return r.Version < since })
	if !l.unsaved || !hasSnapshot {
		return nil
	}
	text, err := json.Marshal(slices.Collect(maps.Values(l.records)))
	if err == nil {
		err = disk.Replace(disk.Private(), filepath.Join(l.k.dir, laterFile), text)
	}
	l.unsaved = err != nil
	return steady(err)
}
