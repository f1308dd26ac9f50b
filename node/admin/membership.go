package admin

import (
	"context"
	"net/http"

	"weir/internal/protocol/api"
)

// Membership is which machines belong to a service.
type Membership interface {
	List(context.Context) (api.Membership, error)
	Invite(ctx context.Context, caller string, r api.InvitationRequest) (api.Invitation, error)
	Withdraw(ctx context.Context, id string) (api.Invitation, error)
	Remove(ctx context.Context, name string, force bool) (api.JoinedMachine, error)
	SetAddress(context.Context, api.AddressRequest) (api.JoinedMachine, error)
}

// MembershipRoutes returns the API about invitations and the machines that have joined.
func MembershipRoutes(m Membership) []Route {
	invite := func(r *http.Request) (int, any, error) {
		var wanted api.InvitationRequest
		if err := api.ReadBody(r, &wanted); err != nil {
			return 0, nil, err
		}
		by := callerOf(r)
		if by.via != "" { // no edge passes this on
			return 0, nil, api.BadRequest("an invitation is made in the name of the request's own token: leave out %s", operatorField)
		}
		wanted.Credential = by.token.Secret
		made, err := m.Invite(r.Context(), by.label(), wanted)
		return http.StatusCreated, made, err
	}
	remove := func(r *http.Request) (int, any, error) {
		return okWith(m.Remove(r.Context(), r.PathValue("name"), r.URL.Query().Get("force") == "true"))
	}
	setAddress := func(r *http.Request) (int, any, error) {
		var wanted api.AddressRequest
		if err := api.ReadBody(r, &wanted); err != nil {
			return 0, nil, err
		}
		return okWith(m.SetAddress(r.Context(), wanted))
	}
	return []Route{
		{"getMembership", func(r *http.Request) (int, any, error) { return okWith(m.List(r.Context())) }},
		{"makeInvitation", invite},
		{"withdrawInvitation", func(r *http.Request) (int, any, error) { return okWith(m.Withdraw(r.Context(), r.PathValue("id"))) }},
		{"removeMachine", remove},
		{"setAddress", setAddress},
	}
}
