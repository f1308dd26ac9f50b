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

// A PurgeRequest says what to remove from caches, by exactly one of the first five fields.
type PurgeRequest struct {
	URL        string   `json:"url,omitempty"`     // with a query one object, without one all objects of the path
	Prefix     string   `json:"prefix,omitempty"`  // a path and all below it
	Channel    string   `json:"channel,omitempty"` // /live/{channel}/ and the assets made of it
	Tag        string   `json:"tag,omitempty"`     // of Cache-Tag or Surrogate-Key
	Everything bool     `json:"everything,omitempty"`
	Soft       bool     `json:"soft,omitempty"` // mark as stale instead of removing
	Wait       *Seconds `json:"wait,omitempty"` // for the members; not given: 5 s, at most a minute
}

// A Purge is the state of one, as far as an edge knows.
type Purge struct {
	ID      string        `json:"id"`
	Node    string        `json:"node"`  // the edge that it was sent to
	Scope   string        `json:"scope"` // url, prefix, channel, tag or everything
	Value   string        `json:"value,omitempty"`
	Soft    bool          `json:"soft"`
	At      time.Time     `json:"at"` // when it was applied here
	Members []PurgeMember `json:"members"`
	Done    bool          `json:"done"`              // all members that are alive have applied it
	Warning string        `json:"warning,omitempty"` // what went wrong on this edge
}

// A PurgeMember is whether a member has applied a purge.
type PurgeMember struct {
	Name    string `json:"name"`
	Applied bool   `json:"applied"`
}

// Purges are those that an edge remembers, the latest first.
type Purges struct {
	Purges []Purge `json:"purges"`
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
