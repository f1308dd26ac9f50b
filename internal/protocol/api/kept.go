package api

import (
	"context"
	"net/http"
)

// KeptPath has the subscribers and packages that only edges had.
const KeptPath = "/api/v1/store/kept"

// KeptChanges are changes of subscribers and packages that edges had and the store lacks. They are in force.
type KeptChanges struct {
	Total   int          `json:"total"`   // How many there are.
	Changes []KeptChange `json:"changes"` // The first thousand, by name.
}

// A KeptChange is a subscriber or a package that is in force as edges had it.
type KeptChange struct {
	Kind        string       `json:"kind" enum:"subscriber,package"`      // What it is.
	Name        string       `json:"name"`                                // Its name.
	Change      string       `json:"change" enum:"added,changed,removed"` // What had happened to it.
	Differences []Difference `json:"differences,omitempty"`               // What is in force, and what the store has.
}

// A KeptRequest chooses among the [KeptChanges].
type KeptRequest struct {
	Names []string `json:"names,omitempty"` // Those of subscribers or packages. Without any, all are meant.
}

// KeptSettled is the result of a [KeptRequest].
type KeptSettled struct {
	Count int `json:"count"` // How many changes it has settled.
}

func keptOperations() []Operation {
	return []Operation{
		{ID: "listKept", Route: "GET " + KeptPath, Summary: "List the subscribers and packages that only edges had",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Responses: ok(KeptChanges{})},
		{ID: "takeBackKept", Route: "POST " + KeptPath + "/take", Summary: "Store what only edges had",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Body: KeptRequest{}, Responses: ok(KeptSettled{})},
		{ID: "discardKept", Route: "POST " + KeptPath + "/discard", Summary: "Discard what only edges had",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Body: KeptRequest{}, Responses: ok(KeptSettled{})},
	}
}

// Kept returns the changes that only edges had.
func (c *Client) Kept(ctx context.Context) (a KeptChanges, err error) {
	_, err = c.request(ctx, http.MethodGet, KeptPath, nil, &a)
	return a, err
}

// TakeBackKept stores them.
func (c *Client) TakeBackKept(ctx context.Context, r KeptRequest) (a KeptSettled, err error) {
	_, err = c.patient().request(ctx, http.MethodPost, KeptPath+"/take", r, &a)
	return a, err
}

// DiscardKept has edges go by the store again.
func (c *Client) DiscardKept(ctx context.Context, r KeptRequest) (a KeptSettled, err error) {
	_, err = c.patient().request(ctx, http.MethodPost, KeptPath+"/discard", r, &a)
	return a, err
}
