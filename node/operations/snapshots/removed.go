package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/storage/records"
)

// EachSubscriber calls take with the subscribers of each local snapshot, the newest first, until ctx is done. It goes on
// after a snapshot that cannot be read, and returns the first error.
func (k *Keeper) EachSubscriber(ctx context.Context, take func(records.Record)) error {
	if k.dir == "" {
		return nil
	}
	all, failed := listDir(k.dir)
	slices.SortFunc(all, func(a, b file) int { return b.made.Compare(a.made) })
	for _, f := range all {
		if ctx.Err() != nil {
			return errors.Join(failed, fmt.Errorf("snapshot %s and older ones: %w", f.id(), context.Cause(ctx)))
		}
		err := k.read(ctx, f.id(), func(from *opened) error {
			for page, err := range from.records.ByKey(subscriberKind) {
				if err := cmp.Or(err, ctx.Err()); err != nil {
					return err
				}
				for _, rec := range page {
					take(rec)
				}
			}
			return nil
		})
		if err != nil && failed == nil {
			failed = fmt.Errorf("snapshot %s: %w", f.id(), cmp.Or(context.Cause(ctx), err))
		}
	}
	return failed
}
