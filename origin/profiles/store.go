package profiles

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"

	"weir/internal/base/faultlog"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/storage/records"
)

// A household is the merge of two rows, whose keys are a prefix and the subscriber's ID. Nearly all changes are positions
// in the same few titles. They go to the recent row, so their cost does not grow with the history.
const (
	basePrefix   = "b"
	recentPrefix = "r"
	maxRecent    = 8 // titles; with one more, the recent row is merged into the base
)

// A store keeps households in a table.
type store struct {
	table  records.Table
	log    *slog.Logger
	faults faultlog.Log
}

// keysOf returns the keys of the base and the recent row of each owner.
func keysOf(owners ...subscriber.ID) (keys []string) {
	for _, owner := range owners {
		keys = append(keys, basePrefix+string(owner), recentPrefix+string(owner))
	}
	return keys
}

func ownerOf(row records.Row) subscriber.ID { return subscriber.ID(row.Key[len(basePrefix):]) }

func ownersOf(rows []records.Row) []subscriber.ID {
	owners := make([]subscriber.ID, len(rows))
	for i, row := range rows {
		owners[i] = ownerOf(row)
	}
	return owners
}

func changesOf(rows []records.Row) (all []profile.Change) {
	for _, row := range rows {
		if !isLastRow(row) && json.Valid(row.Value) { // decode reports a damaged one when it is read
			all = append(all, profile.Change{Owner: ownerOf(row), Household: row.Value})
		}
	}
	return all
}

// decode returns the merge of values. One that cannot be read counts as empty, or it would block all batches.
func (s *store) decode(values ...[]byte) profile.Household {
	h, err := profile.Stored(values).Decode()
	if err != nil {
		s.faults.Any("decode").Warn(s.log, "the profiles of a subscriber are damaged, and start anew", "error", err)
	}
	return h
}

// edit has change edit whole households, in one transaction.
func (s *store) edit(ctx context.Context, owners []subscriber.ID, change func(subscriber.ID, *profile.Household)) error {
	return s.table.Update(ctx, keysOf(owners...), func(values [][]byte) {
		for i, owner := range owners {
			h := s.decode(values[2*i], values[2*i+1])
			change(owner, &h)
			values[2*i], values[2*i+1] = h.Encode(), nil
		}
	})
}

// merge stores changes. After an error some of them may be stored.
func (s *store) merge(ctx context.Context, changes []profile.Change) error {
	pending := map[subscriber.ID]profile.Household{}
	for _, c := range changes {
		h := s.decode(c.Household)
		h.Merge(pending[c.Owner])
		pending[c.Owner] = h
	}
	if err := s.mergeRecent(ctx, pending); err != nil || len(pending) == 0 {
		return err
	}
	return s.edit(ctx, slices.Sorted(maps.Keys(pending)), func(owner subscriber.ID, h *profile.Household) { h.Merge(pending[owner]) })
}

// mergeRecent stores the changes that fit into recent rows, and deletes them from pending.
func (s *store) mergeRecent(ctx context.Context, pending map[subscriber.ID]profile.Household) error {
	var owners []subscriber.ID
	var keys []string
	for _, owner := range slices.Sorted(maps.Keys(pending)) {
		if fitsRecent(pending[owner]) {
			owners, keys = append(owners, owner), append(keys, recentPrefix+string(owner))
		}
	}
	if len(keys) == 0 {
		return nil
	}
	return s.table.Update(ctx, keys, func(values [][]byte) {
		for i, owner := range owners {
			h := s.decode(values[i])
			h.Merge(pending[owner])
			if fitsRecent(h) {
				values[i] = h.Encode()
				delete(pending, owner)
			}
		}
	})
}

// fitsRecent reports whether h has only a few positions. A deletion goes to the base at once, to erase what it deletes.
func fitsRecent(h profile.Household) bool {
	titles := 0
	for _, p := range h.Profiles {
		deletes := p.Cleared != 0 || slices.ContainsFunc(p.History, func(i viewerapi.MemoryItem) bool { return i.Removed })
		if deletes || p.Details.Changed != 0 || len(p.Favourites) > 0 {
			return false
		}
		titles += len(p.History)
	}
	return titles <= maxRecent && h.Lock == profile.Lock{}
}

// remove deletes the households of distinct owners. It writes nothing if none of them has one.
func (s *store) remove(ctx context.Context, owners []subscriber.ID) error {
	return removeRows(ctx, s.table, keysOf(owners...))
}

func removeRows(ctx context.Context, table records.Table, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	values, err := table.Get(ctx, keys)
	if err != nil || !slices.ContainsFunc(values, func(v []byte) bool { return v != nil }) {
		return err
	}
	return table.Update(ctx, keys, func(values [][]byte) { clear(values) })
}
