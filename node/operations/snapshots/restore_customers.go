package snapshots

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/node/internal/operations/compare"
	"weir/origin/subscribers"
)

// restoreCustomers restores packages, and then subscribers.
func (p *restoreRun) restoreCustomers(ctx context.Context) error {
	if p.later == nil {
		if err := p.checkMemory(ctx); err != nil {
			return err
		}
		later, err := p.lookAhead(ctx)
		if err != nil {
			return err
		}
		p.later = &later
	}
	for _, text := range p.later.notes {
		p.note(text)
	}
	o := subscribers.RestoreOptions{Saved: p.from.records.Get, Chosen: p.choices[subscriberKind].has,
		Later:     func(kind, key string) records.Record { return p.later.last[recordID{kind, key}] },
		Overwrite: p.req.Overwrite, Reopen: p.req.Reopen, Missing: p.req.Missing, ReplacedLinks: p.req.ReplacedLinks, DryRun: p.dry,
		OverwritePackages: p.req.Overwrite || !p.req.Missing && !p.choices[packageKind].all}
	restorer := p.Subscribers.NewRestorer(o)
	for page, err := range p.chosen(ctx, packageKind, nil) {
		if err == nil {
			_, err = p.restorePage(ctx, restorer, page)
		}
		if err != nil {
			return err
		}
	}
	return p.restoreSubscribers(ctx, restorer, &o)
}

// newSieve returns nil if the request chooses no subscriber.
func (p *restoreRun) newSieve(ctx context.Context) (*subscribers.Sieve, error) {
	if c := p.choices[subscriberKind]; !c.all && len(c.names) == 0 {
		return nil, nil
	}
	return p.Subscribers.NewSieve(ctx)
}

// checkMemory refuses a restore of more subscribers than there is room for.
func (p *restoreRun) checkMemory(ctx context.Context) error {
	sieve, err := p.newSieve(ctx)
	if sieve == nil || err != nil {
		return err
	}
	missing := 0
	count := func(key, _ []byte) bool {
		if !sieve.Has(key, nil) {
			missing++
		}
		return true
	}
	for page, err := range p.chosen(ctx, subscriberKind, count) {
		if err != nil {
			return err
		}
		for _, r := range page { // those that are named
			count([]byte(r.Key), nil)
		}
	}
	return p.Subscribers.AdmitReturn(missing)
}

// restoreSubscribers plans only those who may change, and counts the others.
func (p *restoreRun) restoreSubscribers(ctx context.Context, restorer *subscribers.Restorer, o *subscribers.RestoreOptions) error {
	sieve, err := p.newSieve(ctx)
	if sieve == nil || err != nil {
		return err
	}
	withProfiles, err := p.restoresProfiles(ctx)
	if err != nil {
		return fmt.Errorf("viewers' profiles: %w", err)
	}
	kept := 0
	var keptOwners []subscriber.ID // since the last page
	skip := func(key, value []byte) bool {
		if !sieve.Keeps(o, key, value) {
			return false
		}
		kept++
		if withProfiles {
			keptOwners = append(keptOwners, sieve.KeptID())
		}
		return true
	}
	for page, err := range p.chosen(ctx, subscriberKind, skip) {
		if err != nil {
			return err
		}
		owners, err := p.restorePage(ctx, restorer, page)
		if err != nil {
			return err
		}
		if withProfiles {
			if err := p.restoreProfiles(ctx, append(keptOwners, owners...)); err != nil {
				return fmt.Errorf("viewers' profiles: %w", err)
			}
		}
		keptOwners = keptOwners[:0]
	}
	if kept > 0 {
		p.out.Kept += kept
		p.noteExtent(api.RestoredItem{Kind: subscriberKind, Action: api.RestoreKeeps})
	}
	if !withProfiles {
		return nil
	}
	if err := p.Profiles.RestoreLastPlaybacks(ctx, p.from.profiles); err != nil {
		return fmt.Errorf("subscribers' last playbacks: %w", err)
	}
	return nil
}

// restorePage stores and reports a page, and returns its subscribers who are now those of the snapshot.
func (p *restoreRun) restorePage(ctx context.Context, restorer *subscribers.Restorer, page []records.Record) (owners []subscriber.ID, _ error) {
	if len(page) == 0 {
		return nil, context.Cause(ctx)
	}
	outcomes, err := restorer.Restore(ctx, page)
	if err != nil {
		return nil, err
	}
	for _, o := range outcomes {
		item := api.RestoredItem{Kind: o.Kind, Name: o.Name, Action: actionOf(o.After != nil, o.Before != nil), Notes: o.Notes}
		p.report(item, func() []api.Difference { return compare.Values(o.Kind, o.Before, o.After) })
		p.noteExtent(item)
		if o.ID != "" {
			owners = append(owners, o.ID)
		}
	}
	return owners, nil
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

// chosen yields the snapshot's records that the request chooses of a kind, as many as one write takes. Where it chooses
// all, skip may leave some out.
func (p *restoreRun) chosen(ctx context.Context, kind string, skip records.Skip) iter.Seq2[[]records.Record, error] {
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
		return p.from.records.Except(kind, skip)
	}
	return func(yield func([]records.Record, error) bool) {
		for page := range slices.Chunk(named, perWrite) {
			if !yield(page, nil) {
				return
			}
		}
	}
}

// restoresProfiles reports whether this run stores profiles, and the snapshot has any.
func (p *restoreRun) restoresProfiles(ctx context.Context) (bool, error) {
	if p.dry || p.Profiles == nil {
		return false, nil
	}
	rows, _, err := p.from.profiles.Scan(ctx, "", true)
	return len(rows) > 0, err
}

// restoreProfiles comes after the subscribers are stored, since the profiles of those who are deleted are refused. Those
// who were there already count too, so that a repeated request makes up for a failure here.
func (p *restoreRun) restoreProfiles(ctx context.Context, owners []subscriber.ID) error {
	for some := range slices.Chunk(owners, perWrite) {
		if err := p.Profiles.Restore(ctx, p.from.profiles, some); err != nil {
			return err
		}
	}
	return nil
}
