package fleet

import (
	"context"
	"encoding/json"
	"fmt"

	"weir/internal/storage/records"
)

// HasOtherRelease reports whether a node of another version belongs to a fleet: it runs, or has stopped only lately.
func HasOtherRelease(ctx context.Context, store records.Store, leases records.Leases, version string) (bool, error) {
	held, err := leases.Leases(ctx, kindNode)
	if err != nil {
		return false, err
	}
	states := statesOf(held)
	for r, err := range records.All(ctx, store, kindNode) {
		var n Node
		if err == nil {
			err = json.Unmarshal(r.Value, &n)
		}
		if err != nil {
			return false, fmt.Errorf("read the fleet's nodes: %w", err)
		}
		if state, isListed := states[r.Key]; isListed && state != gone && n.Version != version {
			return true, nil
		}
	}
	return false, nil
}
