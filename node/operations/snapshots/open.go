package snapshots

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/origin/backup"
)

const (
	openedTask = "opened"
	laterTask  = openedTask + "/later" // a further snapshot, while one is open
)

// An opened is the verified content of a snapshot.
type opened struct {
	id       string
	records  *records.Image
	profiles records.Table // it is empty if the snapshot has none
}

// read unpacks a snapshot, and calls use if it is intact. One call runs at a time.
func (k *Keeper) read(ctx context.Context, id string, use func(*opened) error) error {
	if k.dir == "" {
		return errNoStore
	}
	if err := k.opening.take(ctx); err != nil {
		return err
	}
	defer k.opening.give()
	f, ok := fileOf(strings.TrimSuffix(id, suffix)+suffix, 0)
	if !ok || !backup.IsSnapshot(k.pathOf(f)) {
		return api.Errorf(http.StatusNotFound, "no_such_snapshot", "this origin has no snapshot %.40q: weir snapshots list has their IDs", id)
	}
	k.mu.Lock()
	k.opened = f
	k.openedAt = time.Now()
	k.mu.Unlock()
	return k.open(ctx, f, openedTask, use)
}

// open is read for a caller that has the turn.
func (k *Keeper) open(ctx context.Context, f file, task string, use func(*opened) error) error {
	s, err := k.newScratch(ctx, task)
	if err != nil {
		return failure("the snapshot cannot be unpacked", err)
	}
	defer func() {
		if err := s.remove(); err != nil {
			k.o.Log.Warn("an unpacked snapshot cannot be deleted", "error", err)
		}
	}()
	image, err := unpack(ctx, k.pathOf(f), s)
	if errors.Is(err, backup.ErrDamaged) {
		return api.Errorf(http.StatusConflict, "damaged_snapshot", "snapshot %s is damaged, so nothing was changed: choose another, or put a copy of it into %s: %w", f.id(), k.dir, err)
	} else if err != nil {
		return failure("the snapshot cannot be unpacked", err)
	}
	defer image.Close()
	return use(&opened{f.id(), image, s.table()})
}

// removeUnpacked deletes what a crash has left of a restore, which is as large as the store.
func (k *Keeper) removeUnpacked(ctx context.Context) {
	if k.opening.take(ctx) != nil {
		return
	}
	defer k.opening.give()
	if err := os.RemoveAll(k.scratchDir(openedTask)); err != nil {
		k.o.Log.Warn("an unpacked snapshot cannot be deleted", "error", err)
	}
}

func unpack(ctx context.Context, snapshot string, s *scratch) (*records.Image, error) {
	var profiles string
	name, err := s.writeFleeting("records.db", func(toRecords io.Writer) (err error) {
		profiles, err = s.writeFleeting(records.ProfilesFile, func(toProfiles io.Writer) error { return backup.Unpack(ctx, snapshot, toRecords, toProfiles) })
		return err
	})
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(profiles); err == nil && info.Size() == 0 { // a table without a file is empty
		if err := os.Remove(profiles); err != nil {
			return nil, err
		}
	}
	image, err := records.OpenImage(name)
	if err != nil {
		return nil, errors.Join(backup.ErrDamaged, err)
	}
	return image, nil
}
