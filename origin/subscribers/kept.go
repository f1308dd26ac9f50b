package subscribers

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// A Kept is a subscriber or a package that is in force as edges had it. A value is that of a record; nil: there is none.
type Kept struct {
	Kind, Name      string
	InForce, Stored json.RawMessage
}

// Kept returns the first few of them by name, and how many there are.
func (of *Offers) Kept(ctx context.Context, limit int) (first []Kept, total int, _ error) {
	if err := of.replica.ready(ctx); err != nil {
		return nil, 0, err
	}
	all := of.replica.offersInForce()
	for _, o := range all[:min(limit, len(all))] {
		rec, err := of.records.Get(ctx, o.kind, o.key)
		if err != nil {
			return nil, 0, err
		}
		c, err := of.replica.changeFor(o)
		if err != nil {
			return nil, 0, err
		}
		first = append(first, Kept{o.kind, o.key, c.Value, rec.Value})
	}
	return first, len(all), nil
}

// offersInForce returns them by name, with the packages first.
func (rp *replica) offersInForce() (all []*offer) {
	rp.mu.Lock()
	for _, o := range rp.offers {
		if o.inForce {
			all = append(all, o)
		}
	}
	rp.mu.Unlock()
	slices.SortFunc(all, func(a, b *offer) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.key, b.key)) })
	return all
}

// changeFor returns the change that stores what an offer has put in force.
func (rp *replica) changeFor(o *offer) (c records.Change, err error) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	c = records.Change{Kind: o.kind, Key: o.key, Value: o.Package, Replaces: o.shownVersion(), ByField: true}
	if e := rp.byKey[o.key]; e != nil && o.kind == subscriberKind {
		c.Value, err = json.Marshal(e.stored())
	}
	return c, err
}

// TakeBack stores what only edges had: of these names, or else all. It returns how many that were.
func (of *Offers) TakeBack(ctx context.Context, names []string) (int, error) {
	chosen, err := of.chooseOffers(ctx, names)
	if err != nil {
		return 0, err
	}
	for some := range slices.Chunk(chosen, importStep) {
		if err := of.writer.change(ctx, func() ([]records.Change, error) { return of.changesFor(some) }); err != nil {
			return 0, err
		}
	}
	return len(chosen), nil
}

func (of *Offers) changesFor(offers []*offer) (changes []records.Change, _ error) {
	for _, o := range offers {
		of.replica.mu.Lock()
		inForce := o.inForce // the real record may have arrived meanwhile
		of.replica.mu.Unlock()
		if !inForce {
			continue
		}
		c, err := of.replica.changeFor(o)
		if err != nil {
			return nil, err
		}
		changes = append(changes, c)
	}
	return changes, nil
}

// Discard has all edges go by the store again: for these names, or else for all. It returns how many that were.
func (of *Offers) Discard(ctx context.Context, names []string) (int, error) {
	chosen, err := of.chooseOffers(ctx, names)
	if err != nil {
		return 0, err
	}
	return len(chosen), of.replica.settle(ctx, chosen)
}

func (of *Offers) chooseOffers(ctx context.Context, names []string) ([]*offer, error) {
	if err := of.replica.ready(ctx); err != nil {
		return nil, err
	}
	all := of.replica.offersInForce()
	if len(names) == 0 {
		return all, nil
	}
	wanted, found := map[string]bool{}, map[string]bool{}
	for _, name := range names {
		wanted[subscriber.Fold(name)] = true
	}
	all = slices.DeleteFunc(all, func(o *offer) bool { return !wanted[o.key] })
	for _, o := range all {
		found[o.key] = true
	}
	if i := slices.IndexFunc(names, func(name string) bool { return !found[subscriber.Fold(name)] }); i >= 0 {
		return nil, api.Errorf(http.StatusNotFound, "no_such_subscriber", "name %d is not among those that only edges had: weir store kept lists them", i+1)
	}
	return all, nil
}
