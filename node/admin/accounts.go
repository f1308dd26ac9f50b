package admin

import (
	"context"
	"net/http"

	"weir/internal/protocol/api"
	"weir/node/operators"
)

// AccountRoutes returns the API about the operators who have a password. It calls dismiss before it removes one.
func AccountRoutes(accounts *operators.Accounts, dismiss func(ctx context.Context, operator string) error) []Route {
	list := func(r *http.Request) (int, any, error) { return okWith(accounts.List(r.Context())) }
	add := func(r *http.Request) (int, any, error) {
		var wanted api.OperatorRequest
		if err := api.ReadBody(r, &wanted); err != nil {
			return 0, nil, err
		}
		added, err := accounts.Add(r.Context(), wanted)
		return http.StatusCreated, added, err
	}
	change := func(r *http.Request) (int, any, error) {
		var wanted api.OperatorChange
		if err := api.ReadBody(r, &wanted); err != nil {
			return 0, nil, err
		}
		return okWith(accounts.Change(r.Context(), r.PathValue("name"), wanted))
	}
	remove := func(r *http.Request) (int, any, error) {
		found, err := accounts.Find(r.Context(), r.PathValue("name"))
		if err != nil {
			return 0, nil, err
		}
		if found.PasswordID != "" { // else Remove says that there is none
			if err := dismiss(r.Context(), found.Name); err != nil {
				return 0, nil, err
			}
		}
		return okWith(accounts.Remove(r.Context(), r.PathValue("name")))
	}
	return []Route{{"listOperators", list}, {"addOperator", add}, {"changeOperator", change}, {"removeOperator", remove}}
}
