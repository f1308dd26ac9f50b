package profiles

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

const (
	// activityPrefix begins the key of the row with a subscriber's playbacks and refusals, which no viewer's call reads.
	activityPrefix = "a"
	// maxAhead is how far an edge's clock may be ahead. A later event would outlast its two weeks, and displace true ones.
	maxAhead = 24 * time.Hour
)

func activityKeys(owners ...subscriber.ID) (keys []string) {
	for _, owner := range owners {
		keys = append(keys, activityPrefix+string(owner))
	}
	return keys
}

func isActivity(row records.Row) bool { return strings.HasPrefix(row.Key, activityPrefix) }

func notesOf(rows []records.Row) (all []profile.Note) {
	for _, row := range rows {
		if isActivity(row) {
			all = append(all, profile.Note{Owner: ownerOf(row), Activity: row.Value})
		}
	}
	return all
}

// Activity returns the recent playbacks and refusals of a subscriber, and whether any are kept.
func (s *Server) Activity(ctx context.Context, owner subscriber.ID) (_ profile.Activity, kept bool, _ error) {
	if !s.store.keepsActivity() {
		return nil, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	values, err := s.store.table.Get(ctx, activityKeys(owner))
	if err != nil {
		return nil, true, err
	}
	return s.store.unpack(values[0]).Recent(time.Now()), true, nil
}

// takeBatch stores what an edge, the peer or the file has.
func (s *Server) takeBatch(ctx context.Context, changes []profile.Change, notes []profile.Note) (profile.Receipt, error) {
	if err := s.take(ctx, changes); err != nil {
		return "", err
	}
	if !s.store.keepsActivity() {
		return profile.NotKept, nil
	}
	return profile.Kept, s.takeNotes(ctx, notes)
}

// takeNotes stores activity, but for that of subscribers who were deleted while it was on the way.
func (s *Server) takeNotes(ctx context.Context, notes []profile.Note) error {
	if len(notes) == 0 {
		return nil
	}
	latest := time.Now().Add(maxAhead).UnixMilli()
	pending := map[subscriber.ID]profile.Activity{}
	for _, n := range notes {
		events := slices.DeleteFunc(s.store.unpack(n.Activity), func(e profile.Event) bool { return max(e.At, e.Until) > latest })
		pending[n.Owner] = append(pending[n.Owner], events...)
	}
	gone, err := s.o.Subscribers.Gone(ctx, slices.Collect(maps.Keys(pending)))
	if err != nil {
		return err
	}
	for _, owner := range gone {
		delete(pending, owner)
	}
	if err := s.store.mergeActivity(ctx, pending); err != nil {
		return err
	}
	s.metrics.notes.Add(float64(len(pending)))
	return nil
}

// unpack takes what cannot be read for empty, or it would block all batches.
func (s *store) unpack(value []byte) profile.Activity {
	a, err := profile.Unpack(value)
	if err != nil {
		s.faults.Any("unpack").Warn(s.log, "the playbacks and refusals of a subscriber are damaged, and are left out", "error", err)
	}
	return a
}

// mergeActivity adds events to rows, and erases from those what is no longer kept.
func (s *store) mergeActivity(ctx context.Context, pending map[subscriber.ID]profile.Activity) error {
	if len(pending) == 0 {
		return nil
	}
	owners := slices.Sorted(maps.Keys(pending))
	return s.table.Update(ctx, activityKeys(owners...), func(values [][]byte) {
		if !s.keepsActivity() {
			clear(values)
			return
		}
		now := time.Now()
		for i, owner := range owners {
			values[i] = s.unpack(values[i]).Merge(pending[owner]).Recent(now).Pack()
		}
	})
}

// expire erases what is no longer kept from the activity among some rows, of which it needs only the keys.
func (s *store) expire(ctx context.Context, rows []records.Row) error {
	var owners []subscriber.ID
	for _, n := range notesOf(rows) {
		owners = append(owners, n.Owner)
	}
	if len(owners) == 0 {
		return nil
	}
	values, err := s.table.Get(ctx, activityKeys(owners...))
	if err != nil {
		return err
	}
	outdated := map[subscriber.ID]profile.Activity{}
	now, keeps := time.Now(), s.keepsActivity()
	for i, value := range values {
		all := s.unpack(value)
		if value != nil && (!keeps || len(all) == 0 || len(all.Recent(now)) < len(all)) {
			outdated[owners[i]] = nil
		}
	}
	return s.mergeActivity(ctx, outdated)
}
