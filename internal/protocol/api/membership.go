package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// The paths of the API about a service's machines.
const (
	MembershipPath  = "/api/v1/membership"
	InvitationsPath = "/api/v1/invitations"
	AddressPath     = "/api/v1/address"
)

// Membership says which machines have joined a service, and which may.
type Membership struct {
	Self        string          `json:"self"`        // The name of the machine that responds. It is empty before the first invitation.
	Address     string          `json:"address"`     // The address at which other machines reach it, or would by default.
	MayInvite   bool            `json:"may_invite"`  // Whether it makes invitations. Only origins do.
	Machines    []JoinedMachine `json:"machines"`    // The machines, by name. An edge or an encoder lists only the origins and itself.
	Invitations []Invitation    `json:"invitations"` // The invitations that have not expired.

	Successor string `json:"successor,omitempty"` // The origin that has the service's config since the first machine was removed.
}

// The states of a [JoinedMachine].
const (
	MachineJoining = "joining"
	MachineJoined  = "joined"
	MachineLeft    = "left"
)

// A JoinedMachine is the first machine of a service, or one that has taken an invitation.
type JoinedMachine struct {
	Name    string    `json:"name"`    // Its name in the service.
	Role    string    `json:"role"`    // It is an edge, an origin or an encoder. An origin has an edge too.
	Address string    `json:"address"` // The address at which the other machines reach it.
	State   string    `json:"state"`   // It is joining until it has stored its secrets, then joined, and left once it is removed.
	Joined  time.Time `json:"joined"`  // When it took its invitation.

	InvitedBy string `json:"invited_by,omitempty"` // The operator or the admin token that has made that invitation.
	Edge      string `json:"edge,omitempty"`       // The name of its edge in the cluster, if that differs from its own.

	Missing time.Time `json:"missing,omitzero"` // Since when it is silent, if it is missing. Only origins know that, and an autoscaled edge is never missing.
}

// An AddressRequest gives an origin another address.
type AddressRequest struct {
	Address string `json:"address"`         // The IP address or the DNS name at which the other machines reach it.
	Force   bool   `json:"force,omitempty"` // Whether to take it even if the origin does not reach itself there, as behind NAT.
}

// An InvitationRequest says which machine may join.
type InvitationRequest struct {
	Role      string  `json:"role"`                 // The machine becomes an edge, an origin or an encoder.
	ExpiresIn Seconds `json:"expires_in,omitempty"` // For how long the invitation works. The default is an hour, and the limit 366 days.
	Reusable  bool    `json:"reusable,omitempty"`   // Whether any number of edges may use it, for autoscaling.
	Address   string  `json:"address,omitempty"`    // The address at which other machines reach this one. The default is one of its own.
	Zone      string  `json:"zone,omitempty"`       // The zone of the new machine's edge. The default is a zone near it, or else a new one.

	Credential string `json:"-"` // the caller's token, or the ID of their password
}

// An Invitation lets a machine join.
type Invitation struct {
	ID       string    `json:"id"`                 // Its public name.
	Role     string    `json:"role"`               // The machine becomes an edge, an origin or an encoder.
	Reusable bool      `json:"reusable"`           // Whether any number of edges may use it.
	Zone     string    `json:"zone,omitempty"`     // The zone of the new machine's edge, if it names one.
	Made     time.Time `json:"made"`               // When it was made.
	MadeBy   string    `json:"made_by,omitempty"`  // The operator or the admin token that has made it.
	Expires  time.Time `json:"expires"`            // When it stops working.
	UsedBy   string    `json:"used_by,omitempty"`  // The machine that has used it up.
	Stranded bool      `json:"stranded,omitempty"` // Whether all origins that it names were removed or have moved, so that no new machine finds the service.
	Text     string    `json:"text,omitempty"`     // The invitation itself, which is a secret and is shown only once.
	Command  string    `json:"command,omitempty"`  // What to run on the new machine. It is shown only once.
	Ports    []string  `json:"ports,omitempty"`    // The ports of this machine that the new one has to reach, as in 8084/tcp.
}

func membershipOperations() []Operation {
	return []Operation{
		{ID: "getMembership", Route: "GET " + MembershipPath, Summary: "List the machines that have joined, and the invitations",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Membership{})},
		{ID: "makeInvitation", Route: "POST " + InvitationsPath, Summary: "Invite a machine",
			Allow: Inviters, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "It fails with 409 if no such machine can join, as with a third origin without a database.", Body: InvitationRequest{},
			Responses: []Response{{201, Invitation{}, "The invitation, with the text that is shown only this once."}}},
		{ID: "withdrawInvitation", Route: "DELETE " + InvitationsPath + "/{id}", Summary: "Withdraw an invitation",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "The machines that have used it stay.", Responses: ok(Invitation{})},
		{ID: "removeMachine", Route: "DELETE " + MembershipPath + "/{name}", Summary: "Drain and remove a machine",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "It drains the machine's edge, and responds once that is empty or the wait is over. The removal goes on if the client disconnects, " +
				"and an undrain cancels it. It fails with 409 if the other machines cannot take over. An edge or an encoder removes only itself. " +
				"The machine then deletes all of the service but its media.",
			Query: []Parameter{
				optional("force", false, "Whether to remove it at once, even if the other machines cannot take over."),
				optional("wait", 0, "For how many seconds its viewers may play on, up to 3600. The default is 60."),
			},
			Responses: ok(JoinedMachine{})},
		{ID: "setAddress", Route: "PUT " + AddressPath, Summary: "Change the address at which other machines reach this origin",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "The other machines follow within seconds. Its edge gossips from the new address after a restart.", Body: AddressRequest{},
			Responses: ok(JoinedMachine{})},
	}
}

// Membership returns the machines that have joined, and the invitations.
func (c *Client) Membership(ctx context.Context) (a Membership, err error) {
	_, err = c.request(ctx, http.MethodGet, MembershipPath, nil, &a)
	return a, err
}

// Invite makes an invitation.
func (c *Client) Invite(ctx context.Context, r InvitationRequest) (a Invitation, err error) {
	_, err = c.request(ctx, http.MethodPost, InvitationsPath, r, &a)
	return a, err
}

// WithdrawInvitation makes an invitation useless.
func (c *Client) WithdrawInvitation(ctx context.Context, id string) (a Invitation, err error) {
	_, err = c.request(ctx, http.MethodDelete, InvitationsPath+"/"+url.PathEscape(id), nil, &a)
	return a, err
}

// RemoveMachine has a machine leave the service now. The caller has waited for its viewers.
func (c *Client) RemoveMachine(ctx context.Context, name string, force bool) (a JoinedMachine, err error) {
	target := MembershipPath + "/" + url.PathEscape(name) + "?wait=0"
	if force {
		target += "&force=true"
	}
	_, err = c.request(ctx, http.MethodDelete, target, nil, &a)
	return a, err
}

// SetAddress has the other machines reach an origin at another address.
func (c *Client) SetAddress(ctx context.Context, r AddressRequest) (a JoinedMachine, err error) {
	_, err = c.request(ctx, http.MethodPut, AddressPath, r, &a)
	return a, err
}
