package profiles

import (
	"context"
	"errors"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// moveFile merges the file into the database, as after weir store move or a restore. Then it deletes the file, which
// would keep what viewers delete.
func (s *Server) moveFile(ctx context.Context) error {
	if !s.moving.Load() {
		return nil
	}
	for rows, err := range records.Pages(ctx, s.o.File, false) {
		if err == nil {
			err = errors.Join(s.take(ctx, changesOf(rows)), s.last.take(ctx, lastRowsOf(rows)))
		}
		if err != nil {
			return err
		}
	}
	s.moving.Store(false)
	return s.o.File.Remove()
}

// moveFirst moves the households of subscribers who need them before moveFile has ended.
func (s *Server) moveFirst(ctx context.Context, owners ...subscriber.ID) error {
	if !s.moving.Load() {
		return nil
	}
	keys := keysOf(owners...)
	values, err := s.o.File.Get(ctx, keys)
	switch {
	case !s.moving.Load(): // the file has just been closed
		return nil
	case err != nil:
		return err
	}
	rows := make([]records.Row, len(keys))
	for i, key := range keys {
		rows[i] = records.Row{Key: key, Value: values[i]}
	}
	return s.take(ctx, changesOf(rows))
}
