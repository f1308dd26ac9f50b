package sharing

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

// A Store has subscribers' activity.
type Store interface {
	// Ranking returns nil while no activity is kept. It reports whether the ranking has seen all rows.
	Ranking(context.Context) (_ *Ranking, complete bool)
	// Activities returns what is recent of some subscribers, in their order.
	Activities(context.Context, []subscriber.ID) ([]profile.Activity, error)
}

// Customers returns the name, state, external ID and limit of those of some subscribers who exist, and are no test subscribers.
type Customers func(context.Context, []subscriber.ID) (map[subscriber.ID]api.SharedAccount, error)

const (
	warnIncomplete = "the origin is still reading the stored playbacks, so accounts may be missing: ask again in a few minutes"
	warnCountries  = "playbacks have no countries, so this list goes by networks alone: set tokens.countries_file on the edges"
)

type listed struct {
	api.SharedAccount
	id subscriber.ID
}

// List returns the accounts that look shared, the most suspect first. The store may be nil.
func List(ctx context.Context, store Store, customers Customers) (api.SharedAccounts, error) {
	list := api.SharedAccounts{Accounts: []api.SharedAccount{}}
	var ranking *Ranking
	if store != nil {
		ranking, list.Complete = store.Ranking(ctx)
	}
	if ranking == nil {
		_, err := customers(ctx, nil) // it says if subscribers are off
		list.Warnings = []string{"playbacks are not kept (activity.keep), so no account can look shared"}
		return list, err
	}
	list.Kept = true
	leaders, err := ranking.leaders(ctx, customers)
	if err != nil {
		return list, err
	}
	owners := make([]subscriber.ID, len(leaders))
	for i := range leaders {
		owners[i] = leaders[i].id
	}
	rows, err := store.Activities(ctx, owners)
	if err != nil {
		return list, fmt.Errorf("reading subscribers' playbacks and refusals: %w", err)
	}
	for i, l := range leaders {
		e := ranking.note(l.id, rows[i]) // some may have expired, or come from another origin
		if account := e.describe(l.SharedAccount); account.Score > 0 {
			list.Accounts = append(list.Accounts, account)
		}
	}
	slices.SortFunc(list.Accounts, func(a, b api.SharedAccount) int { return compareAccounts(&a, &b) })
	list.Total = len(list.Accounts)
	if !list.Complete {
		list.Warnings = append(list.Warnings, warnIncomplete)
	}
	if ranking.lacksCountries() {
		list.Warnings = append(list.Warnings, warnCountries)
	}
	return list, nil
}

// leaders returns the customers whose rows a list reads.
func (r *Ranking) leaders(ctx context.Context, customers Customers) ([]*listed, error) {
	weights := r.all()
	ids := make([]subscriber.ID, 0, len(weights))
	for id := range weights {
		ids = append(ids, id)
	}
	accounts, err := customers(ctx, ids)
	if err != nil {
		return nil, err
	}
	all := make([]*listed, 0, len(accounts))
	for id, account := range accounts {
		account.Score = weights[id].score(account.Streams)
		all = append(all, &listed{account, id})
	}
	slices.SortFunc(all, func(a, b *listed) int { return compareAccounts(&a.SharedAccount, &b.SharedAccount) })
	return all[:min(len(all), api.MaxSharedAccounts)], nil
}

// compareAccounts puts those last who can no longer watch, so that the top is what is left to do.
func compareAccounts(a, b *api.SharedAccount) int {
	if isActive := a.State == api.SubscriberActive; isActive != (b.State == api.SubscriberActive) {
		if isActive {
			return -1
		}
		return 1
	}
	return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(a.Name, b.Name))
}

// describe adds the evidence to an account.
func (e *Evidence) describe(a api.SharedAccount) api.SharedAccount {
	a.Score, a.Evidence = e.weight.score(a.Streams), e.sentences(a.Streams)
	a.Likely = a.Score >= likely
	a.Networks, a.Homes, a.Countries = e.Networks.Most, e.Homes.Most, e.Where
	a.Refusals, a.AroundTheClock = e.Occasions, e.Titles.Most
	return a
}
