package admin

import (
	"net/http"

	"weir/internal/protocol/api"
	"weir/node/membership"
)

// MembershipRoutes returns the API about invitations and the machines that have joined.
func MembershipRoutes(service *membership.Service, invitations *membership.Invitations, removals *membership.Removals) []Route {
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
		made, err := invitations.Invite(r.Context(), by.label(), wanted)
		return http.StatusCreated, made, err
	}
	remove := func(r *http.Request) (int, any, error) {
		return okWith(removals.Remove(r.Context(), r.PathValue("name"), r.URL.Query().Get("force") == "true"))
	}
	setAddress := func(r *http.Request) (int, any, error) {
		var wanted api.AddressRequest
		if err := api.ReadBody(r, &wanted); err != nil {
			return 0, nil, err
		}
		return okWith(service.SetAddress(r.Context(), wanted))
	}
	return []Route{
		{"getMembership", func(r *http.Request) (int, any, error) { return okWith(service.List(r.Context())) }},
		{"makeInvitation", invite},
		{"withdrawInvitation", func(r *http.Request) (int, any, error) {
			return okWith(invitations.Withdraw(r.Context(), r.PathValue("id")))
		}},
		{"removeMachine", remove},
		{"setAddress", setAddress},
	}
}
