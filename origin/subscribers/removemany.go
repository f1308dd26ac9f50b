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
// between which other changes are stored. With an error it returns what it has done until then.
func (b *Bulk) RemoveMany(ctx context.Context, versions map[string]string) (api.SubscribersRemoval, error) {
	out := api.SubscribersRemoval{Removed: []string{}, Missing: []string{}, Changed: []string{}}
	if len(versions) > api.MaxRemovedSubscribers {
		return out, api.Invalid("subscribers", "has more than %d names: send several requests", api.MaxRemovedSubscribers)
	}
	keys := make(map[string]bool, len(versions))
	for name := range versions {
		keys[subscriber.Fold(name)] = true
	}
	if len(keys) < len(versions) {
		return out, api.Invalid("subscribers", "has a name twice, and case does not count")
	}
	// An import goes on after its client has left. That client must find all of it once this request has returned.
	b.mu.Lock()
	defer b.mu.Unlock()
	for names := range slices.Chunk(slices.Sorted(maps.Keys(versions)), importStep) {
		step, err := b.removeStep(ctx, names, versions)
		if err != nil {
			return out, err
		}
		out.Removed = append(out.Removed, step.Removed...)
		out.Missing = append(out.Missing, step.Missing...)
		out.Changed = append(out.Changed, step.Changed...)
	}
	return out, nil
}

// removeStep removes some subscribers in one write.
func (b *Bulk) removeStep(ctx context.Context, names []string, versions map[string]string) (out api.SubscribersRemoval, err error) {
	plan := func() (changes []records.Change, err error) {
		out = api.SubscribersRemoval{}
		for _, name := range names {
			e, missing := b.replica.find(name)
			switch {
			case missing != nil:
				out.Missing = append(out.Missing, name)
			case checkVersion(subscriberKind, name, versions[name], e.version) != nil:
				out.Changed = append(out.Changed, name)
			default:
				out.Removed = append(out.Removed, name)
				if changes, err = b.departures.remove(ctx, changes, e); err != nil {
					return nil, err
				}
			}
		}
		return changes, nil
	}
	for range maxOvertaken {
		if err = b.writer.change(ctx, plan); !errors.Is(err, records.ErrChanged) {
			break
		}
	}
	return out, err
}
