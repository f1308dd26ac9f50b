package api

import (
	"context"
	"errors"
	"net/http"
	"time"
)

// RevocationsPath is the path of the API about revoked tokens, on edges.
const RevocationsPath = "/api/v1/revocations"

// MaxRevocations is how many are listed.
const MaxRevocations = 1000

// A RevocationRequest says which tokens to revoke, by exactly one of the first four fields.
type RevocationRequest struct {
	Token   string    `json:"token,omitempty"`   // by jti, not the token itself
	Session string    `json:"session,omitempty"` // by sid
	Subject string    `json:"subject,omitempty"` // by sub
	Issuer  string    `json:"issuer,omitempty"`  // by iss
	Before  time.Time `json:"before,omitzero"`   // those signed before; zero: until now
	For     *Seconds  `json:"for,omitempty"`     // how long it is kept: longer than such tokens live; not given: ten years
	Lift    bool      `json:"lift,omitempty"`    // undo the revocation
	Wait    *Seconds  `json:"wait,omitempty"`    // for the members; not given: 5 s, at most a minute
}

// A Revocation is one as an edge knows it.
type Revocation struct {
	By      string        `json:"by"` // token, session, subject or issuer
	Value   string        `json:"value"`
	Before  time.Time     `json:"before,omitzero"` // of tokens that were signed before; zero: it was lifted
	Until   time.Time     `json:"until"`           // when it ends
	Made    time.Time     `json:"made"`
	Members []PurgeMember `json:"members,omitempty"` // only in the response to the request that makes it
	Done    bool          `json:"done,omitempty"`    // all members that are alive have applied it
	Unsaved string        `json:"unsaved,omitempty"` // why it could not be saved to tokens.revoked_file, if no other edge saves it
	Warning string        `json:"warning,omitempty"` // the text of ErrNoDirectory, if that holds
}

// ErrNoDirectory says that a revocation is in force, but only in memory.
var ErrNoDirectory = errors.New("no edge has a directory for revocations, so a restart of all edges forgets this one: set cluster.state_dir or tokens.revoked_file")

// Revocations are those that an edge knows, the latest MaxRevocations first.
type Revocations struct {
	Revocations []Revocation `json:"revocations"`
	All         int          `json:"all"` // how many there are
}

// Revoke revokes, and returns when all members have applied it, or after r.Wait.
func (c *Client) Revoke(ctx context.Context, r RevocationRequest) (x Revocation, err error) {
	_, err = c.request(ctx, http.MethodPost, RevocationsPath, r, &x)
	return x, err
}

// Revocations returns the latest.
func (c *Client) Revocations(ctx context.Context) (all Revocations, err error) {
	_, err = c.request(ctx, http.MethodGet, RevocationsPath, nil, &all)
	return all, err
}
