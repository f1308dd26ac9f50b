package api

import (
	"context"
	"net/http"
	"net/url"
)

// SharedAccountsPath is the path of the accounts that look shared, on origins.
const SharedAccountsPath = "/api/v1/shared-accounts"

// MaxSharedAccounts is how many that list has at most.
const MaxSharedAccounts = 500

// SharedAccounts are one page of the accounts that look shared.
type SharedAccounts struct {
	Accounts []SharedAccount `json:"accounts"`           // The highest score is first. Those who are suspended or have expired follow the others.
	Total    int             `json:"total"`              // How many match the request, on all pages. The list ends after 500.
	Kept     bool            `json:"kept"`               // False while activity.keep is off, or the origin has no store. The list is then empty.
	Complete bool            `json:"complete"`           // False until the origin has read all stored playbacks after its start.
	Warnings []string        `json:"warnings,omitempty"` // What the list lacks, such as countries.
}

// A SharedAccount is a subscriber with what their playbacks and refusals of the last two weeks say about sharing.
type SharedAccount struct {
	Name       string   `json:"name"`                                  // Of the subscriber.
	State      string   `json:"state" enum:"active,expired,suspended"` // Expired subscribers may watch only by a pass.
	ExternalID string   `json:"external_id,omitempty"`                 // Their ID in your billing system.
	Streams    int      `json:"streams,omitempty"`                     // Their limit of concurrent streams. If it is absent, there is none.
	Score      int      `json:"score"`                                 // The weight of the evidence, from 1 on. A later release may weigh it differently.
	Likely     bool     `json:"likely"`                                // True if one household hardly explains the evidence. It is no proof.
	Evidence   []string `json:"evidence"`                              // The evidence in plain words.

	Networks       int      `json:"networks,omitempty"`         // The most networks that played at the same time, if there were several.
	Homes          int      `json:"homes,omitempty"`            // The same, but networks between which a device has moved count as one.
	Countries      []string `json:"countries,omitempty"`        // The most countries that played at the same time, if there were several, as codes of ISO 3166-1.
	Refusals       int      `json:"refusals,omitempty"`         // On how many occasions they were refused for too many streams. Refusals within 15 minutes are one.
	AroundTheClock int      `json:"around_the_clock,omitempty"` // The most titles that played at once for 20 hours without a break, if there were several.
}

// SharedAccounts returns a page of the accounts that look shared.
func (c *Client) SharedAccounts(ctx context.Context, query url.Values) (a SharedAccounts, err error) {
	_, err = c.request(ctx, http.MethodGet, SharedAccountsPath+"?"+query.Encode(), nil, &a)
	return a, err
}

func sharingOperation() Operation {
	return Operation{ID: "listSharedAccounts", Route: "GET " + SharedAccountsPath, Summary: "List the accounts that look shared",
		Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
		Description: "It goes by subscribers' playbacks and refusals, and changes nothing.",
		Query:       paged("name or external ID"), Responses: ok(SharedAccounts{})}
}
