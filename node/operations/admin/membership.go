package admin

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/node/control/membership"
	"weir/node/operations/drain"
)

// How long a removal waits for a machine's viewers.
const (
	defaultRemovalWait = time.Minute
	maxRemovalWait     = time.Hour
)

// MembershipRoutes returns the API about invitations and the machines that have joined. The waiter has no Edges
// on an encoder.
func MembershipRoutes(service *membership.Service, invitations *membership.Invitations, removals *membership.Removals, waiter drain.Waiter) []Route {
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
		return okWith(removeMachine(r, service, removals, waiter))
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

// removeMachine removes the machine that a request names, once its viewers have gone.
func removeMachine(r *http.Request, service *membership.Service, removals *membership.Removals, waiter drain.Waiter) (m api.JoinedMachine, err error) {
	name, force := strings.TrimSpace(r.PathValue("name")), r.URL.Query().Get("force") == "true"
	if waiter.Wait, err = removalWait(r.URL.Query().Get("wait")); err != nil {
		return m, err
	}
	if force || waiter.Wait == 0 || waiter.Edges == nil {
		return removals.Remove(r.Context(), name, force)
	}
	ctx := context.WithoutCancel(r.Context()) // a proxy's timeout or a closed page must not undo the operator's decision
	all, err := service.List(ctx)
	if err != nil {
		return m, err
	}
	err = waiter.Remove(ctx, all, name, func() (err error) {
		m, err = removals.Remove(ctx, name, false)
		return err
	})
	return m, err
}

func removalWait(asked string) (time.Duration, error) {
	if asked == "" {
		return defaultRemovalWait, nil
	}
	seconds, err := strconv.ParseUint(asked, 10, 32)
	wait := time.Duration(seconds) * time.Second
	if err != nil || wait > maxRemovalWait {
		return 0, api.BadRequest("wait: must be from 0 to %v seconds", maxRemovalWait.Seconds())
	}
	return wait, nil
}
