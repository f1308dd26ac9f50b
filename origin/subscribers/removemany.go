package subscribers

import (
	"context"
	"errors"
	"maps"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// RemoveMany removes the subscribers with these names and versions; "" is any version. Like an import it writes in steps,
// between which other changes pass.
func (r *Registry) RemoveMany(ctx context.Context, versions map[string]string) (out api.SubscribersRemoval, _ error) {
	if len(versions) > api.MaxRemovedSubscribers {
		return out, api.Invalid("subscribers", "has more than %d names: send several requests", api.MaxRemovedSubscribers)
	}
	byKey := make(map[string]string, len(versions))
	for name, version := range versions {
		byKey[subscriber.Fold(name)] = version
	}
	if len(byKey) < len(versions) {
		return out, api.Invalid("subscribers", "has a name twice, and case does not count")
	}
	// An import goes on after its client has left. That client must find all of it once this request has returned.
	r.imports.mu.Lock()
	defer r.imports.mu.Unlock()
	for keys := range slices.Chunk(slices.Sorted(maps.Keys(byKey)), importStep) {
		step, err := r.removeStep(ctx, keys, byKey)
		if err != nil {
			return out, err
		}
		out.Removed += step.Removed
		out.Missing += step.Missing
		out.Changed += step.Changed
	}
	return out, nil
}

// removeStep removes the subscribers of some keys in one write.
func (r *Registry) removeStep(ctx context.Context, keys []string, versions map[string]string) (out api.SubscribersRemoval, err error) {
	plan := func() (changes []records.Change, _ error) {
		out = api.SubscribersRemoval{}
		for _, key := range keys {
			e, missing := r.find(key)
			switch {
			case missing != nil:
				out.Missing++
			case checkVersion(subscriberKind, key, versions[key], e.version) != nil:
				out.Changed++
			default:
				out.Removed++
				changes = append(changes, records.Change{Kind: subscriberKind, Key: key, Replaces: e.version, ByField: true})
			}
		}
		return changes, nil
	}
	for range maxOvertaken {
		if err = r.change(ctx, plan); !errors.Is(err, records.ErrChanged) {
			break
		}
	}
	return out, err
}
