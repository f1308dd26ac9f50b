package admin

import (
	"context"
	"net/http"

	"weir/internal/protocol/api"
	"weir/node/internal/operations/compare"
	"weir/origin/subscribers"
)

// maxKept is how many of the changes that only edges had are listed.
const maxKept = 1000

// KeptRoutes returns the API about those changes.
func KeptRoutes(s *subscribers.Offers) []Route {
	list := func(r *http.Request) (int, any, error) {
		first, total, err := s.Kept(r.Context(), maxKept)
		out := api.KeptChanges{Total: total, Changes: []api.KeptChange{}}
		for _, k := range first {
			out.Changes = append(out.Changes, keptChangeOf(k))
		}
		return http.StatusOK, out, err
	}
	return []Route{{"listKept", list}, {"takeBackKept", settleKept(s.TakeBack)}, {"discardKept", settleKept(s.Discard)}}
}

func keptChangeOf(k subscribers.Kept) api.KeptChange {
	out := api.KeptChange{Kind: k.Kind, Name: k.Name, Change: "changed"}
	switch {
	case k.Stored == nil:
		out.Change = "added"
	case k.InForce == nil:
		out.Change = "removed"
	default:
		out.Differences = compare.Values(k.Kind, k.InForce, k.Stored)
	}
	return out
}

func settleKept(settle func(ctx context.Context, names []string) (int, error)) Call {
	return func(r *http.Request) (int, any, error) {
		var chosen api.KeptRequest
		if err := api.ReadBody(r, &chosen); err != nil {
			return 0, nil, err
		}
		n, err := settle(r.Context(), chosen.Names)
		return http.StatusOK, api.KeptSettled{Count: n}, err
	}
}
