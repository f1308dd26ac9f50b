package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// Paths of the requests about an origin's store of records.
const (
	AdoptPath     = "/api/v1/store/adopt"
	StoreMovePath = "/api/v1/store/move"
	ConflictsPath = "/api/v1/store/conflicts"
)

// An Adoption is the result of adopting a store.
type Adoption struct {
	Adopted   bool       `json:"adopted"`   // False if there was nothing to adopt.
	Conflicts []Conflict `json:"conflicts"` // All conflicts that are not settled.
}

// A Conflict describes a change that lost to another. It has no secret of the record's value.
type Conflict struct {
	ID      string    `json:"id"`                // It identifies the conflict in requests.
	Kind    string    `json:"kind"`              // The kind of record that was changed.
	Name    string    `json:"name"`              // The record's name.
	Made    time.Time `json:"made,omitzero"`     // When the change was made, if that was noted.
	Removal bool      `json:"removal"`           // True if the change removed the record.
	Version string    `json:"version,omitempty"` // The version of a video.
	Title   string    `json:"title,omitempty"`   // The title of a video.

	Differences []Difference `json:"differences,omitempty"` // What is in force, and what the change would make of it.
}

// Conflicts is a list of conflicts.
type Conflicts struct {
	Conflicts []Conflict `json:"conflicts"` // Those that are not settled, oldest first.
}

// Adopt makes a foreign or restored store belong to its peer and its bucket.
func (c *Client) Adopt(ctx context.Context) (a Adoption, err error) {
	timeout := max(c.timeout, slow) // the origin reads all their records
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no response within %v", timeout))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.base+AdoptPath, nil)
	if err == nil {
		_, err = c.send(req, &a)
	}
	return a, err
}

// Conflicts returns the conflicts that are not settled, oldest first.
func (c *Client) Conflicts(ctx context.Context) (a Conflicts, err error) {
	_, err = c.request(ctx, http.MethodGet, ConflictsPath, nil, &a)
	return a, err
}

// Restore puts the change that lost a conflict in force.
func (c *Client) Restore(ctx context.Context, id string) (a Conflict, err error) {
	_, err = c.request(ctx, http.MethodPost, ConflictsPath+"/"+url.PathEscape(id)+"/restore", nil, &a)
	return a, err
}

// Discard deletes the change that lost a conflict.
func (c *Client) Discard(ctx context.Context, id string) (a Conflict, err error) {
	_, err = c.request(ctx, http.MethodDelete, ConflictsPath+"/"+url.PathEscape(id), nil, &a)
	return a, err
}

// A StoreMoveRequest names the database that a service is to keep its records in.
type StoreMoveRequest struct {
	Database string `json:"database"` // The URL of an empty PostgreSQL database that all origins reach.
}

// A StoreMove says how far a service has moved into a database.
type StoreMove struct {
	Database string `json:"database,omitempty"` // The one that this origin uses, without its password.
	Moving   bool   `json:"moving"`             // True until this origin and the other one of its pair serve with the service's database.
	Problem  string `json:"problem,omitempty"`  // Why one of them cannot. It keeps trying.

	LostProfiles bool `json:"lost_profiles,omitempty"` // True if this origin has replaced a lost database by an empty one, which lacks the viewers' profiles.
}

// MoveStore copies a service's records into a database. Its origins then restart in turn.
func (c *Client) MoveStore(ctx context.Context, r StoreMoveRequest) (a StoreMove, err error) {
	_, err = c.request(ctx, http.MethodPost, StoreMovePath, r, &a)
	return a, err
}

// StoreMove returns how far that is.
func (c *Client) StoreMove(ctx context.Context) (a StoreMove, err error) {
	_, err = c.request(ctx, http.MethodGet, StoreMovePath, nil, &a)
	return a, err
}
