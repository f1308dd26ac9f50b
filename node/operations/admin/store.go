package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/internal/operations/compare"
	"weir/origin/film"
)

// storeAPI adopts an origin's store of records, and settles its conflicts.
type storeAPI struct {
	store records.Store
	adopt func(context.Context) (adopted bool, err error)
}

// StoreRoutes returns the API about an origin's store of records.
func StoreRoutes(store records.Store, adopt func(context.Context) (adopted bool, err error)) []Route {
	a := storeAPI{store, adopt}
	return []Route{
		{"adoptStore", a.adoptStore},
		{"listConflicts", a.list},
		{"discardConflict", a.settle(false)},
		{"restoreConflict", a.settle(true)},
	}
}

func (a storeAPI) adoptStore(r *http.Request) (int, any, error) {
	adopted, err := a.adopt(r.Context())
	if err != nil {
		return 0, nil, err
	}
	all, err := Conflicts(r.Context(), a.store)
	return http.StatusOK, api.Adoption{Adopted: adopted, Conflicts: all}, err
}

func (a storeAPI) list(r *http.Request) (int, any, error) {
	all, err := Conflicts(r.Context(), a.store)
	return http.StatusOK, api.Conflicts{Conflicts: all}, err
}

func (a storeAPI) settle(restore bool) Call {
	return func(r *http.Request) (int, any, error) {
		all, err := Conflicts(r.Context(), a.store)
		if err != nil {
			return 0, nil, err
		}
		settled := api.Conflict{ID: r.PathValue("id")}
		if i := slices.IndexFunc(all, func(c api.Conflict) bool { return c.ID == settled.ID }); i >= 0 {
			settled = all[i]
		}
		return http.StatusOK, settled, records.Settle(r.Context(), a.store, settled.ID, restore)
	}
}

// Conflicts describes the conflicts of a store that are not settled.
func Conflicts(ctx context.Context, store records.Store) ([]api.Conflict, error) {
	kept, err := records.Conflicts(ctx, store)
	all := make([]api.Conflict, len(kept))
	for i, c := range kept {
		now, err := store.Get(ctx, c.Lost.Kind, c.Lost.Key)
		if err != nil {
			return nil, err
		}
		all[i] = conflictOf(c)
		all[i].Differences = compare.Values(c.Lost.Kind, now.Value, c.Over(now.Value))
	}
	return all, err
}

func conflictOf(c records.Conflict) api.Conflict {
	out := api.Conflict{ID: c.ID, Kind: c.Lost.Kind, Name: c.Lost.Key, Removal: c.Lost.Value == nil}
	if made := time.UnixMilli(c.Lost.Version).UTC(); made.Year() > 1970 && made.Year() <= 9999 { // JSON has no later times
		out.Made = made.Truncate(time.Second)
	}
	var info film.Info
	if c.Lost.Kind == film.Kind && json.Unmarshal(c.Lost.Value, &info) == nil {
		out.Version, out.Title = info.Version, info.Title
	}
	return out
}

// A StoreMover takes a running service into a database.
type StoreMover interface {
	Move(ctx context.Context, url string) error
	Status(context.Context) api.StoreMove
}

// StoreMoveRoutes returns the API about that move.
func StoreMoveRoutes(m StoreMover) []Route {
	return []Route{
		{"getStoreMove", func(r *http.Request) (int, any, error) { return http.StatusOK, m.Status(r.Context()), nil }},
		{"moveStore", func(r *http.Request) (int, any, error) {
			var asked api.StoreMoveRequest
			if err := api.ReadBody(r, &asked); err != nil {
				return 0, nil, err
			}
			if err := m.Move(r.Context(), asked.Database); err != nil {
				return 0, nil, err
			}
			return http.StatusOK, m.Status(r.Context()), nil
		}},
	}
}
