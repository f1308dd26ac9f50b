package admin

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"weir/internal/protocol/api"
	"weir/node/control/secrets"
)

// SecretRoutes returns the API about the secrets of a node, and of all that it reaches.
func SecretRoutes(k *secrets.Keeper) []Route {
	change := func(do func(context.Context, string, api.SecretRequest) (api.Secrets, error)) Call {
		return func(r *http.Request) (int, any, error) {
			var req api.SecretRequest
			if err := api.ReadBody(r, &req); err != nil {
				return 0, nil, err
			}
			return okWith(do(r.Context(), r.PathValue("name"), req))
		}
	}
	return []Route{
		{"listSecrets", func(r *http.Request) (int, any, error) { return okWith(k.List(r.Context()), nil) }},
		{"replaceSecret", change(k.Replace)},
		{"endFormerSecrets", change(k.End)},
		{"getReplacements", func(r *http.Request) (int, any, error) {
			return okWith(k.Exchange(r.Context(), secrets.Message{Digest: r.URL.Query().Get("digest")}), nil)
		}},
		{"passReplacements", func(r *http.Request) (int, any, error) {
			m, err := secrets.ReadMessage(r.Body)
			if err != nil {
				return 0, nil, err
			}
			return okWith(k.Exchange(r.Context(), m), nil)
		}},
	}
}

// Neighbours returns the origins as a [secrets.Keeper] reaches them. Without a token it reaches none.
func (o Origins) Neighbours() map[string]secrets.Neighbour {
	if o.Token == "" {
		return nil
	}
	all := map[string]secrets.Neighbour{}
	for _, origin := range o.URLs {
		origin = strings.TrimRight(origin, "/")
		all[origin] = func(ctx context.Context, m secrets.Message, response *secrets.Response) error {
			f, err := api.JSONPost(api.SecretExchangePath, m)
			if m.Hops == 0 && len(m.Replacements) == 0 { // it changes nothing there, and must not fill the log
				f = api.Forwarded{Method: http.MethodGet, Target: api.SecretExchangePath + "?digest=" + url.QueryEscape(m.Digest)}
			}
			if err == nil {
				_, err = o.send(ctx, origin, f, response)
			}
			return err
		}
	}
	return all
}
