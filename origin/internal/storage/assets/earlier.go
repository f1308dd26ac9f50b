package assets

import (
	"errors"
	"io/fs"
	"path"

	"weir/internal/storage/records"
)

// readTombstones is a migration. It reads the empty files, named {serial}.{name}.{ID}, with which earlier releases noted removals in a pair.
func (l *Library) readTombstones(dir string) error {
	infos, err := l.fs.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	l.tombstones = map[string]string{}
	for _, i := range infos {
		if id := i.Name[max(0, len(i.Name)-idLength):]; validID(id) {
			l.tombstones[id] = path.Join(dir, i.Name)
		}
	}
	return err
}

// heedTombstones removes an asset that has a tombstone from a record and its conflicts. The other origin brings such
// an asset if it missed the removal. A tombstone has no version, so it cannot be merged before that.
func (l *Library) heedTombstones(r records.Record) error {
	removed := l.tombstones[IDIn(r)] != ""
	for conflict, id := range l.losers[r.Key] {
		if discard := l.tombstones[id] != ""; discard || removed {
			return records.Settle(l.ctx, l.opts.Records, conflict, !discard) // the feeds bring the name again
		}
	}
	if !removed {
		return nil
	}
	return l.opts.Records.Write(l.ctx, records.Change{Kind: Kind, Key: r.Key, Replaces: r.Version})
}
