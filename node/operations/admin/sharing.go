package admin

import (
	"context"
	"net/http"
	"strings"

	"weir/internal/protocol/api"
)

// SharingRoutes returns the part of the API that lists the accounts that look shared.
func SharingRoutes(list func(context.Context) (api.SharedAccounts, error)) []Route {
	return []Route{{"listSharedAccounts", func(r *http.Request) (int, any, error) {
		p, err := pagingOf(r)
		if err != nil {
			return 0, nil, err
		}
		result, err := list(r.Context())
		page, total := pageOf(p, result.Accounts, func(a api.SharedAccount) string { return strings.ToLower(a.Name + " " + a.ExternalID) })
		result.Accounts, result.Total = append([]api.SharedAccount{}, page...), total
		return okWith(result, err)
	}}}
}
