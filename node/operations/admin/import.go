package admin

import (
	"context"
	"net/http"

	"weir/internal/protocol/api"
)

// ImportRoute returns the API by which an origin takes the channels of an IPTV list.
func ImportRoute(take func(context.Context, *api.ImportRequest) (api.Import, error)) Route {
	return Route{"importChannels", func(r *http.Request) (int, any, error) {
		var list api.ImportRequest
		text, err := readUpTo(r, api.MaxImport)
		if err != nil {
			return 0, nil, err
		}
		if err := api.Decode(text, &list); err != nil {
			return 0, nil, err
		}
		result, err := take(r.Context(), &list)
		return http.StatusOK, markDry(list.DryRun, result), err
	}}
}
