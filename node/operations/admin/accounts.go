package admin

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"weir/internal/protocol/api"
	"weir/node/internal/control/operators"
)

// AccountRoutes returns the API about the operators who have a password. It calls dismiss when one has lost their
// password or their right to change.
func AccountRoutes(accounts *operators.Accounts, dismiss func(ctx context.Context, operator string) error) []Route {
	ended := func(r *http.Request, o api.Operator) (int, any, error) {
		o.Issued = &api.Issued{By: o.Name} // withIssued fills it in
		if err := dismiss(r.Context(), o.Name); err != nil {
			return 0, nil, fmt.Errorf("operator %s is changed, but their invitations are not withdrawn yet: %w", o.Name, err)
		}
		return http.StatusOK, o, nil
	}
	list := func(r *http.Request) (int, any, error) { return okWith(accounts.List(r.Context())) }
	add := func(r *http.Request) (int, any, error) {
		var wanted api.OperatorRequest
		if err := api.ReadBody(r, &wanted); err != nil {
			return 0, nil, err
		}
		wanted.By = callerOf(r).label()
		added, err := accounts.Add(r.Context(), wanted)
		return http.StatusCreated, added, err
	}
	change := func(r *http.Request) (int, any, error) {
		var wanted api.OperatorChange
		if err := api.ReadBody(r, &wanted); err != nil {
			return 0, nil, err
		}
		by := callerOf(r)
		was, err := accounts.Find(r.Context(), r.PathValue("name"))
		if err != nil {
			return 0, nil, err
		}
		demotes := !was.ReadOnly && wanted.ReadOnly != nil && *wanted.ReadOnly
		if by.label() != was.Name {
			wanted.By = by.label()
		}
		if demotes && !by.isToken && by.Name == was.Name {
			if err := checkNotLast(r.Context(), accounts, was.Name); err != nil {
				return 0, nil, err
			}
		}
		changed, err := accounts.Change(r.Context(), r.PathValue("name"), wanted)
		if err != nil || wanted.Password == nil && !demotes {
			return http.StatusOK, changed, err
		}
		return ended(r, changed)
	}
	remove := func(r *http.Request) (int, any, error) {
		removed, err := accounts.Remove(r.Context(), r.PathValue("name"))
		if err != nil {
			return 0, nil, err
		}
		return ended(r, removed)
	}
	return []Route{{"listOperators", list}, {"addOperator", add}, {"changeOperator", change}, {"removeOperator", remove}}
}

// checkNotLast returns an error if no other operator could give one their rights back.
func checkNotLast(ctx context.Context, accounts *operators.Accounts, name string) error {
	all, err := accounts.List(ctx)
	if err != nil || slices.ContainsFunc(all.Operators, func(o api.Operator) bool { return o.Name != name && !o.ReadOnly }) {
		return err
	}
	return api.Invalid("read_only", "you are the only operator who can change things, so nobody could undo this: add another first, or use an admin token")
}
