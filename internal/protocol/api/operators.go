package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// OperatorsPath is the path of the operators who have a password.
const OperatorsPath = "/api/v1/operators"

// ReasonPassword is the reason with which a wrong name or password is refused.
const ReasonPassword = "wrong_password"

// An Operator logs in to the page with a name and a password.
type Operator struct {
	Name        string    `json:"name"`         // Their name, also in the list of changes.
	ReadOnly    bool      `json:"read_only"`    // True if they can change nothing.
	PasswordSet time.Time `json:"password_set"` // When their password was set.
	PasswordID  string    `json:"password_id"`  // A random ID that each new password gets. A login ends when it changes.

	Version    string  `json:"version,omitempty"`     // It differs when their password or their rights do.
	MadeBy     string  `json:"made_by,omitempty"`     // The operator or the admin token that has added them.
	PasswordBy string  `json:"password_by,omitempty"` // Who else has last given them a password.
	Issued     *Issued `json:"issued,omitempty"`      // What they have made, in the response that ends their password or their right to change.
}

// An OperatorList has all operators.
type OperatorList struct {
	Operators []Operator `json:"operators"` // The operators, by name.
}

// An OperatorRequest describes a new operator.
type OperatorRequest struct {
	Name     string `json:"name"`                // Up to 64 letters, digits and the signs . _ @ -. Case does not matter.
	Password string `json:"password"`            // From 12 to 256 characters. Blanks at its ends do not count.
	ReadOnly bool   `json:"read_only,omitempty"` // True if they are to change nothing.

	By string `json:"-"` // the caller
}

// An OperatorChange has what is to change of an operator.
type OperatorChange struct {
	Password *string `json:"password,omitempty"`  // A new password, which ends all their logins.
	ReadOnly *bool   `json:"read_only,omitempty"` // Whether they can change nothing, also with the logins that they have.
	Version  string  `json:"version,omitempty"`   // With an outdated one, the request gets 409 changed.

	By string `json:"-"` // the caller
}

func operatorOperations() []Operation {
	return []Operation{
		{ID: "listOperators", Route: "GET /api/v1/operators", Summary: "List the operators",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(OperatorList{})},
		{ID: "addOperator", Route: "POST /api/v1/operators", Summary: "Add an operator",
			Allow: Inviters, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "It fails with 409 if the name is taken or the origin has no store.",
			Body:        OperatorRequest{}, Responses: []Response{{201, Operator{}, ""}}},
		{ID: "changeOperator", Route: "PATCH /api/v1/operators/{name}", Summary: "Change an operator",
			Allow: Inviters, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "The last operator who can change things cannot make themselves read-only.",
			Body:        OperatorChange{}, Responses: ok(Operator{})},
		{ID: "removeOperator", Route: "DELETE /api/v1/operators/{name}", Summary: "Remove an operator",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "It ends their logins on all nodes, and their invitations.", Responses: ok(Operator{})},
	}
}

// Operators returns the operators, by name.
func (c *Client) Operators(ctx context.Context) (all OperatorList, err error) {
	_, err = c.request(ctx, http.MethodGet, OperatorsPath, nil, &all)
	return all, err
}

// AddOperator adds an operator.
func (c *Client) AddOperator(ctx context.Context, r OperatorRequest) (o Operator, err error) {
	_, err = c.request(ctx, http.MethodPost, OperatorsPath, r, &o)
	return o, err
}

// ChangeOperator changes an operator's password or rights.
func (c *Client) ChangeOperator(ctx context.Context, name string, change OperatorChange) (o Operator, err error) {
	_, err = c.request(ctx, http.MethodPatch, OperatorsPath+"/"+url.PathEscape(name), change, &o)
	return o, err
}

// RemoveOperator removes an operator.
func (c *Client) RemoveOperator(ctx context.Context, name string) (o Operator, err error) {
	_, err = c.request(ctx, http.MethodDelete, OperatorsPath+"/"+url.PathEscape(name), nil, &o)
	return o, err
}
