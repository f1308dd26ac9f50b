package api

import (
	"context"
	"net/http"
	"time"
)

// PurgePath is the path of the API about purges, on edges.
const PurgePath = "/api/v1/purge"

// MaxPurgeWait limits how long an edge waits for the others.
const MaxPurgeWait = time.Minute

// A PurgeRequest says what to remove from caches, by exactly one of url, prefix, channel, tag and everything. There are no wildcards.
type PurgeRequest struct {
	URL        string   `json:"url,omitempty"`        // One object if the URL has a query, and otherwise all objects of that path.
	Prefix     string   `json:"prefix,omitempty"`     // A path and everything below it.
	Channel    string   `json:"channel,omitempty"`    // A channel and the assets that were cut from it.
	Tag        string   `json:"tag,omitempty"`        // The objects that have this Cache-Tag or Surrogate-Key.
	Everything bool     `json:"everything,omitempty"` // True purges all objects.
	Soft       bool     `json:"soft,omitempty"`       // True marks the objects as stale instead of removing them.
	Wait       *Seconds `json:"wait,omitempty"`       // How long to wait for the other edges. The default is 5 seconds, and the limit is 60.
}

// A Purge is the state of a purge, as far as one edge knows it.
type Purge struct {
	ID   string `json:"id"`   // It identifies the purge on all edges.
	Node string `json:"node"` // The edge that received the request.
	// The field of the request that chose the objects.
	Scope   string        `json:"scope" enum:"url,prefix,channel,tag,everything"`
	Value   string        `json:"value,omitempty"`   // That field's value.
	Soft    bool          `json:"soft"`              // True if the objects were only marked as stale.
	At      time.Time     `json:"at"`                // When this edge applied it.
	Members []PurgeMember `json:"members"`           // Which edges have applied it.
	Done    bool          `json:"done"`              // True if all members that are alive have applied it.
	Warning string        `json:"warning,omitempty"` // Why this edge could not save it.
}

// A PurgeMember says whether an edge has applied a purge or a revocation.
type PurgeMember struct {
	Name    string `json:"name"`    // The edge's name.
	Applied bool   `json:"applied"` // True if it has.
}

// Purges is a list of purges.
type Purges struct {
	Purges []Purge `json:"purges"` // The last 100 that this edge has applied, newest first.
}

// Purge purges, and returns when all members have applied it, or after r.Wait.
func (c *Client) Purge(ctx context.Context, r PurgeRequest) (p Purge, err error) {
	_, err = c.request(ctx, http.MethodPost, PurgePath, r, &p)
	return p, err
}

// Purges returns the latest.
func (c *Client) Purges(ctx context.Context) ([]Purge, error) {
	var a Purges
	_, err := c.request(ctx, http.MethodGet, PurgePath, nil, &a)
	return a.Purges, err
}

// PurgeState returns the state of one.
func (c *Client) PurgeState(ctx context.Context, id string) (p Purge, err error) {
	_, err = c.request(ctx, http.MethodGet, PurgePath+"/"+id, nil, &p)
	return p, err
}
