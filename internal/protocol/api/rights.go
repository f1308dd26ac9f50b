package api

import (
	"context"
	"net/http"
	"net/url"
)

// RightsPath lists the titles that are limited to countries or free to all. channels/NAME or videos/NAME follows it.
const RightsPath = "/api/v1/rights"

// AllCountries, alone in the place of countries, lets a title be watched everywhere even if it has the media of a limited one.
const AllCountries = "all"

// Rights says where a channel or a video may be watched, and whether it is free to all.
type Rights struct {
	Kind      string   `json:"kind" enum:"channels,videos"` // What it is about.
	Name      string   `json:"name"`                        // Which one.
	Limited   bool     `json:"limited"`                     // It may be watched only in the countries.
	Countries []string `json:"countries"`                   // Their codes of ISO 3166-1. A limited title without any plays nowhere.
	Free      bool     `json:"free"`                        // Viewers need neither a token nor a subscription.
	Own       []string `json:"own,omitempty"`               // The countries of its own setting, or `all`.
	// Where its own setting is: nowhere, in the config file, or in the store.
	Source  string   `json:"source" enum:"default,file,api"`
	From    []string `json:"from,omitempty"`   // Up to ten limited titles whose media and so whose countries it has, such as /live/news.
	Absent  bool     `json:"absent,omitempty"` // The catalogue has nothing of this name now. The setting holds for it later.
	Version string   `json:"version"`          // It differs after each change by the API, and is "0" without a setting in the store.

	Unreadable bool `json:"unreadable,omitempty"` // Its setting is damaged, so it plays nowhere. A new one must have countries, or `all`.
	// Why nobody can watch it, and which other titles a change has limited. The list of all titles has none.
	Warnings []string `json:"warnings,omitempty"`
}

// RightsList is a list of the titles that are limited or free.
type RightsList struct {
	Titles []Rights `json:"titles"` // The channels and then the videos, by name.
	Total  int      `json:"total"`  // How many match, on all pages.

	Packages []LimitedPackage `json:"packages,omitempty"` // All packages that are limited to countries, by name.
}

// A LimitedPackage opens its titles only in some countries.
type LimitedPackage struct {
	Name      string   `json:"name"`      // Which one.
	Countries []string `json:"countries"` // Their codes of ISO 3166-1.
}

// A RightsRequest replaces the setting of a channel or a video.
type RightsRequest struct {
	// Codes of ISO 3166-1, such as DE. Without any, it has the countries of the titles whose media it has, if those are
	// limited. With `all` alone, it may be watched everywhere.
	Countries []string `json:"countries,omitempty"`
	Free      bool     `json:"free,omitempty"`    // Viewers need neither a token nor a subscription.
	Version   string   `json:"version,omitempty"` // With an outdated one, the request gets 409 changed.
}

// AllRights returns the titles that are limited or free.
func (c *Client) AllRights(ctx context.Context) (a RightsList, err error) {
	_, err = c.request(ctx, http.MethodGet, RightsPath, nil, &a)
	return a, err
}

// Rights returns those of one title. kind is channels or videos.
func (c *Client) Rights(ctx context.Context, kind, name string) (a Rights, err error) {
	_, err = c.request(ctx, http.MethodGet, rightsPathOf(kind, name), nil, &a)
	return a, err
}

// SetRights replaces the setting of a title.
func (c *Client) SetRights(ctx context.Context, kind, name string, r RightsRequest) (a Rights, err error) {
	_, err = c.request(ctx, http.MethodPut, rightsPathOf(kind, name), r, &a)
	return a, err
}

// ResetRights takes the setting of a title back.
func (c *Client) ResetRights(ctx context.Context, kind, name string) (a Rights, err error) {
	_, err = c.request(ctx, http.MethodDelete, rightsPathOf(kind, name), nil, &a)
	return a, err
}

func rightsPathOf(kind, name string) string {
	return RightsPath + "/" + kind + "/" + url.PathEscape(name)
}

func rightsOperations() []Operation {
	all := []Operation{{ID: "listRights", Route: "GET /api/v1/rights", Summary: "List the titles that are limited to countries or free",
		Allow: Readers, Redact: URLPaths, Audit: Silent, Forward: AfterSync,
		Query: paged("path"), Responses: ok(RightsList{})}}
	for _, k := range []struct{ id, path, what string }{{"Channel", "channels", "a channel"}, {"Video", "videos", "a video or an asset"}} {
		path := " /api/v1/rights/" + k.path + "/{name}"
		all = append(all,
			Operation{ID: "get" + k.id + "Rights", Route: "GET" + path, Summary: "Get the rights of " + k.what,
				Allow: Readers, Redact: Nothing, Audit: Silent, Forward: AfterSync,
				Responses: ok(Rights{})},
			Operation{ID: "set" + k.id + "Rights", Route: "PUT" + path, Summary: "Set the rights of " + k.what,
				Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
				Body: RightsRequest{}, Responses: ok(Rights{})},
			Operation{ID: "reset" + k.id + "Rights", Route: "DELETE" + path, Summary: "Take back the rights of " + k.what,
				Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
				Query: []Parameter{optional("version", "", "It is taken back only if it has this version.")}, Responses: ok(Rights{})})
	}
	return all
}
