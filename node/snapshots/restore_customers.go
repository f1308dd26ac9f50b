package snapshots

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/node/compare"
	"weir/origin/subscribers"
)

// restoreCustomers restores packages, and then subscribers.
func (p *restoreRun) restoreCustomers(ctx context.Context) error {
	if p.later == nil {
		later, err := p.lookAhead(ctx)
		if err != nil {
			return err
		}
		p.later = &later
	}
	for _, text := range p.later.notes {
		p.note(text)
	}
	restorer := p.Subscribers.NewRestorer(subscribers.RestoreOptions{Saved: p.from.records.Get, Chosen: p.choices[subscriberKind].has,
		Later:     func(kind, key string) records.Record { return p.later.last[recordID{kind, key}] },
		Overwrite: p.req.Overwrite, Reopen: p.req.Reopen, Missing: p.req.Missing, ReplacedLinks: p.req.ReplacedLinks, DryRun: p.dry,
		OverwritePackages: p.req.Overwrite || !p.req.Missing && !p.choices[packageKind].all})
	for _, kind := range []string{packageKind, subscriberKind} {
		for page, err := range p.chosen(ctx, kind) {
			if err != nil {
				return err
			}
			outcomes, err := restorer.Restore(ctx, page)
			if err != nil {
				return err
			}
			for _, o := range outcomes {
				item := api.RestoredItem{Kind: o.Kind, Name: o.Name, Action: actionOf(o.After != nil, o.Before != nil), Notes: o.Notes}
				p.report(item, func() []api.Difference { return compare.Values(o.Kind, o.Before, o.After) })
				p.noteExtent(item)
			}
			if err := p.restoreProfiles(ctx, outcomes); err != nil {
				return fmt.Errorf("viewers' profiles: %w", err)
			}
		}
	}
	return nil
}

// noteExtent says what happens to subscribers and packages that exist.
func (p *restoreRun) noteExtent(item api.RestoredItem) {
	switch {
	case p.req.Overwrite && item.Kind == subscriberKind && item.Action != api.RestoreKeeps:
		p.note("subscribers get their former values, which undoes their renewals since the snapshot")
	case !p.req.Overwrite && !p.req.Missing && item.Action == api.RestoreKeeps && (item.Kind == subscriberKind || p.choices[packageKind].all):
		p.note(item.Kind + "s that exist stay as they are, unless you overwrite them (--overwrite)")
	}
}

// chosen yields the snapshot's records that the request chooses of a kind, as many as one write takes.
func (p *restoreRun) chosen(ctx context.Context, kind string) iter.Seq2[[]records.Record, error] {
	c := p.choices[kind]
	var named []records.Record
	for _, key := range c.names {
		r, err := p.from.records.Get(ctx, kind, key)
		if err == nil && r.Value == nil {
			err = p.lacks(kind, key, "")
		}
		if err != nil {
			return func(yield func([]records.Record, error) bool) { yield(nil, err) }
		}
		named = append(named, r)
	}
	if c.all {
		return p.from.records.ByKey(kind)
	}
	return func(yield func([]records.Record, error) bool) {
		for page := range slices.Chunk(named, perWrite) {
			if !yield(page, nil) {
				return
			}
		}
	}
}

// restoreProfiles comes after the subscribers are stored, since the profiles of those who are deleted are refused. Those
// who were there already count too, so that a repeated request makes up for a failure here.
func (p *restoreRun) restoreProfiles(ctx context.Context, outcomes []subscribers.Outcome) error {
	var owners []subscriber.ID
	for _, o := range outcomes {
		if o.ID != "" {
			owners = append(owners, o.ID)
		}
	}
	if p.dry || p.Profiles == nil || len(owners) == 0 {
		return nil
	}
	return p.Profiles.Restore(ctx, p.from.profiles, owners)
}
