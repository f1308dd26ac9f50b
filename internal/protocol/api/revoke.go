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

// A RevocationRequest says which tokens to revoke, by exactly one of token, session, subject and issuer.
type RevocationRequest struct {
	Token   string    `json:"token,omitempty"`   // The ID (jti) of one token or link. The token itself, or a URL with it, stands for its ID.
	Session string    `json:"session,omitempty"` // The tokens with this sid.
	Subject string    `json:"subject,omitempty"` // The tokens with this sub.
	Issuer  string    `json:"issuer,omitempty"`  // The tokens with this iss.
	Before  time.Time `json:"before,omitzero"`   // It revokes the tokens that were signed before this time. The default is now.
	// How long edges enforce it, which must be longer than those tokens are valid. The default is ten years.
	For  *Seconds `json:"for,omitempty"`
	Lift bool     `json:"lift,omitempty"` // True undoes the revocation.
	Wait *Seconds `json:"wait,omitempty"` // How long to wait for the other edges. The default is 5 seconds, and the limit is 60.
}

// A Revocation makes edges refuse some tokens.
type Revocation struct {
	// The claim that selects the tokens.
	By      string        `json:"by" enum:"token,session,subject,issuer"`
	Value   string        `json:"value"`             // That claim's value.
	Before  time.Time     `json:"before,omitzero"`   // Tokens that were signed before this time are refused. It is absent if the revocation was lifted.
	Until   time.Time     `json:"until"`             // When edges stop enforcing it.
	Made    time.Time     `json:"made"`              // When it was made.
	Members []PurgeMember `json:"members,omitempty"` // Which edges have applied it. Only the response that makes it has this.
	Done    bool          `json:"done,omitempty"`    // True if all members that are alive have applied it.
	Unsaved string        `json:"unsaved,omitempty"` // Why this edge could not save it, if no other edge does. A restart then forgets it.
	Warning string        `json:"warning,omitempty"` // It says that no edge has a directory for revocations.
	Unknown string        `json:"unknown,omitempty"` // It says that no link and no viewer has that value, which may be mistyped. Only the response that makes it has this.
}

// ErrNoDirectory says that a revocation is in force, but only in memory.
var ErrNoDirectory = errors.New("no edge has a directory for revocations, so a restart of all edges forgets this one: set cluster.state_dir or tokens.revoked_file")

// Revocations is a list of revocations.
type Revocations struct {
	Revocations []Revocation `json:"revocations"` // The newest ones first, 1000 at most unless the request has a limit.
	All         int          `json:"all"`         // How many there are.
	Total       int          `json:"total"`       // How many match the request.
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
