package admin

import (
	"net/http"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
	"weir/origin/policy"
)

func (a Encryption) keysOf(prefix string, kind catalog.Kind) Call {
	return func(r *http.Request) (int, any, error) { return a.listKeys(r, prefix, kind) }
}

// listKeys responds with the IDs of the keys of a channel or a video.
func (a Encryption) listKeys(r *http.Request, prefix string, kind catalog.Kind) (int, any, error) {
	ctx, name := r.Context(), r.PathValue("name")
	since, _, err := timesOf(r, false)
	if err != nil {
		return 0, nil, err
	}
	if _, err := a.Catalog.Listing(kind, name); err != nil { // a misspelt name would be given a vendor's keys
		return 0, nil, err
	}
	setting, err := a.Policy.Scheme(ctx, prefix+name)
	if err != nil {
		return 0, nil, err
	}
	out := api.ContentKeys{Keys: []api.ContentKey{}}
	for _, scheme := range setting.Each() {
		uses, err := a.Keys.Uses(ctx, prefix+name, scheme, since)
		if err != nil {
			return 0, nil, api.Errorf(http.StatusServiceUnavailable, "content_key", "%w: weir status says why", err)
		}
		for _, u := range uses {
			key := api.ContentKey{ID: u.ID.UUID(), Scheme: policy.SchemeName(scheme), Vendor: u.Vendors, From: u.From.UTC(), Until: u.Until.UTC()}
			for _, kind := range u.Tracks {
				key.Tracks = append(key.Tracks, string(kind))
			}
			out.Keys = append(out.Keys, key)
		}
	}
	return http.StatusOK, out, nil
}
