package profiles

import (
	"context"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// Table returns where the profiles are, for snapshots.
func (s *Server) Table() records.Table { return s.store.table }

// Restore merges what an earlier copy of the table has of some subscribers. It skips those who still have their
// profiles, so that nothing returns which a viewer has erased.
func (s *Server) Restore(ctx context.Context, from records.Table, owners []subscriber.ID) error {
	keys := keysOf(owners...)
	values, err := from.Get(ctx, keys)
	if err != nil {
		return err
	}
	var saved []records.Row // the base and the recent row of those who had either
	var bases []string
	for base := 0; base < len(keys); base += 2 {
		if values[base] != nil || values[base+1] != nil {
			saved = append(saved, records.Row{Key: keys[base], Value: values[base]}, records.Row{Key: keys[base+1], Value: values[base+1]})
			bases = append(bases, keys[base])
		}
	}
	if len(bases) == 0 {
		return nil
	}
	present, err := s.store.table.Get(ctx, bases) // a recent row alone may have come from a device just now
	if err != nil {
		return err
	}
	var rows []records.Row
	for i := range bases {
		if present[i] == nil {
			rows = append(rows, saved[2*i:2*i+2]...)
		}
	}
	return s.take(ctx, changesOf(rows))
}
