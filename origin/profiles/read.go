package profiles

import (
	"context"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

// readAll returns the households of a batch by one query, and decodes none. If they are too large for a reply it returns
// the first ones, and the edge requests the others again.
func (s *Server) readAll(ctx context.Context, owners []subscriber.ID) ([]profile.Stored, error) {
	if err := s.moveFirst(ctx, owners...); err != nil {
		return nil, err
	}
	values, err := s.store.table.Get(ctx, keysOf(owners...))
	if err != nil {
		return nil, err
	}
	var all []profile.Stored
	for size := 0; len(all) < len(owners) && size < profile.MaxStored; {
		base, recent := values[2*len(all)], values[2*len(all)+1]
		all = append(all, profile.Stored{profile.WithoutPIN(base), recent}) // only the base has a lock
		size += len(base) + len(recent)
	}
	s.metrics.reads.Add(float64(len(all)))
	return all, nil
}
