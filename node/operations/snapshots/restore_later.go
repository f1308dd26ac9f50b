package snapshots

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"weir/internal/storage/records"
	"weir/origin/backup"
)

// A recordID names a subscriber or a package.
type recordID struct{ kind, key string }

// A hindsight is what later snapshots know of the removed subscribers and packages of which the store knows nothing.
type hindsight struct {
	last  map[recordID]records.Record // from the last snapshot before the removal
	notes []string
}

// lookAhead reads the snapshots after the chosen one, as far as any is the last that has something which is to return.
func (p *restoreRun) lookAhead(ctx context.Context) (h hindsight, _ error) {
	removed, err := p.removals(ctx)
	if err != nil || len(removed) == 0 {
		return h, err
	}
	files, err := listDir(p.Keeper.dir)
	if err != nil {
		return h, err
	}
	h.last = map[recordID]records.Record{}
	for _, f := range slices.Backward(files) {
		if f.id() <= p.from.id {
			break
		}
		wanted := maps.Clone(removed)
		maps.DeleteFunc(wanted, func(_ recordID, at time.Time) bool { return f.made.After(at.Add(clockSlack)) })
		if len(wanted) == 0 {
			continue
		}
		err := p.Keeper.open(ctx, f, laterTask, func(later *opened) error { return h.take(ctx, later, wanted) })
		if errors.Is(err, backup.ErrDamaged) {
			h.notes = append(h.notes, fmt.Sprintf("the later snapshot %s is damaged, so the changes that only it has are unknown", f.id()))
		} else if err != nil {
			return h, err
		}
		maps.DeleteFunc(removed, func(id recordID, _ time.Time) bool { return h.last[id].Value != nil })
	}
	return h, nil
}

func (h *hindsight) take(ctx context.Context, from *opened, wanted map[recordID]time.Time) error {
	for id := range wanted {
		r, err := from.records.Get(ctx, id.kind, id.key)
		if err != nil {
			return err
		}
		h.last[id] = records.Record{Kind: id.kind, Key: id.key, Value: r.Value} // its history would take most of the memory
	}
	return nil
}

// removals returns when those of the chosen were removed whose last state the store does not have. Subscribers may bring
// any package.
func (p *restoreRun) removals(ctx context.Context) (map[recordID]time.Time, error) {
	all := map[recordID]time.Time{}
	sieve, err := p.newSieve(ctx)
	if err != nil {
		return nil, err
	}
	wanted := []iter.Seq2[[]records.Record, error]{p.chosen(ctx, packageKind, nil)}
	if sieve != nil {
		wanted = []iter.Seq2[[]records.Record, error]{p.from.records.ByKey(packageKind), p.chosen(ctx, subscriberKind, sieve.Has)}
	}
	for _, pages := range wanted {
		for page, err := range pages {
			if err != nil {
				return nil, err
			}
			for _, r := range page {
				at, err := p.Subscribers.UnrecordedRemoval(ctx, r)
				if err != nil {
					return nil, err
				}
				if !at.IsZero() {
					all[recordID{r.Kind, r.Key}] = at
				}
			}
		}
	}
	return all, nil
}
