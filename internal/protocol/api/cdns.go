package api

import (
	"context"
	"net/http"
)

// The paths of the API about CDNs, on edges.
const (
	CDNsPath      = "/api/v1/cdns"
	CDNChecksPath = "/api/v1/cdn-checks"
)

// The states of a CDN at an edge.
const (
	CDNChecking = "checking"
	CDNReady    = "ready"
	CDNFailed   = "failed"
	CDNOff      = "off"
)

// CDNs lists the CDNs that send media in the edges' place.
type CDNs struct {
	CDNs     []CDN    `json:"cdns"`               // The entries of the setting cdn.providers, in their order.
	Days     []CDNDay `json:"days"`               // The totals by day, then by CDN.
	Currency string   `json:"currency,omitempty"` // The currency of the costs.
	Warnings []string `json:"warnings,omitempty"` // Why totals may be missing, or may be lost at a restart.
}

// A CDN is one of them.
type CDN struct {
	Name         string   `json:"name"`                 // Its name.
	Kind         string   `json:"kind"`                 // Whose signatures it checks: cloudfront, bunny or weir.
	URL          string   `json:"url"`                  // Where viewers reach it.
	Use          string   `json:"use"`                  // When it gets viewers: always, overflow or off.
	Countries    []string `json:"countries,omitempty"`  // It gets only viewers in these countries.
	State        string   `json:"state"`                // What this edge has found: checking, ready, failed or off.
	Problem      string   `json:"problem,omitempty"`    // What is wrong with it, and which setting to change.
	Viewers      int      `json:"viewers"`              // Its viewers now, over all edges.
	MonthBytes   int64    `json:"month_bytes"`          // The bytes of this month in UTC, over all edges.
	MonthlyLimit int64    `json:"monthly_limit"`        // The limit of those bytes, or 0 if it has none.
	MonthCost    *float64 `json:"month_cost,omitempty"` // What those bytes cost at its price, if it has one.
}

// A CDNDay is the totals of one CDN on one day in UTC, over all edges.
type CDNDay struct {
	Day   string   `json:"day"`            // The day, such as 2026-12-31.
	CDN   string   `json:"cdn"`            // The CDN's name.
	Peak  int      `json:"peak"`           // The largest number of concurrent viewers.
	Hours float64  `json:"hours"`          // The hours that all its viewers watched together.
	Bytes int64    `json:"bytes"`          // The bytes of the segments that the edges have handed out for it.
	Cost  *float64 `json:"cost,omitempty"` // What those cost at its present price, if it has one.
}

// A CDNCheckRequest names what to check. It has one of its fields, or none for the setting public_url.
type CDNCheckRequest struct {
	CDN string `json:"cdn,omitempty"` // The name of an entry of cdn.providers.
	URL string `json:"url,omitempty"` // The public URL of a CDN in front of a whole edge.
}

// A CDNCheck is the result of a check.
type CDNCheck struct {
	CDN    string    `json:"cdn,omitempty"` // The entry that was checked, if it was one.
	URL    string    `json:"url"`           // The URL through which it was checked.
	Passed bool      `json:"passed"`        // Whether all tests have passed.
	Tests  []CDNTest `json:"tests"`         // The tests in their order. After some failures the rest cannot run, and are left out.
}

// A CDNTest is one part of a check.
type CDNTest struct {
	Name    string `json:"name"`              // What has to hold.
	Passed  bool   `json:"passed"`            // Whether it does.
	Problem string `json:"problem,omitempty"` // What is wrong, and which setting to change. In a test that has passed, it is a warning.
}

// CDNs returns the CDNs, and their totals of the days from one to another. Both may be empty, as in [Client.ViewerDays].
func (c *Client) CDNs(ctx context.Context, from, to string) (a CDNs, err error) {
	_, err = c.request(ctx, http.MethodGet, withQuery(CDNsPath, "from", from, "to", to), nil, &a)
	return a, err
}

// CheckCDN has the edge check a CDN through its public URL.
func (c *Client) CheckCDN(ctx context.Context, r CDNCheckRequest) (a CDNCheck, err error) {
	_, err = c.request(ctx, http.MethodPost, CDNChecksPath, r, &a)
	return a, err
}
