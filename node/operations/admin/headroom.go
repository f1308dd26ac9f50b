package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/operations/headroom"
)

// headroomSources are the operations that [headroom.Gather] requests.
var headroomSources = []string{"getNode", "listMachines", "getMembership", "getCluster", "getViewers", "getChannel", "getDefinition", "getFleet", "listSnapshots"}

// getHeadroom has an origin respond if this node does not know the service's channels. Without one it says what it does know.
func (a *Server) getHeadroom(r *http.Request) (int, any, error) {
	query, err := strictQuery(r, "channel", "viewers", "bitrate", "mpegts", "ramp")
	if err != nil {
		return 0, nil, err
	}
	q, err := headroom.ParseQuestion(query)
	if err != nil {
		return 0, nil, api.BadRequest("%w", err)
	}
	var unanswered error
	hasOrigin := a.o.Origin != nil || a.o.Part.Name == api.PartOrigin
	if !hasOrigin && !a.passesOn(r) && a.o.OriginsHeadroom != nil {
		answer, err := a.o.OriginsHeadroom(r.Context(), query)
		if err == nil || web.ReasonOf(err) == "no_such_channel" {
			return http.StatusOK, answer, err
		}
		unanswered = err
	}
	facts, err := headroom.Gather(r.Context(), within{a, a.sourcesFor(r)}, q.Channel)
	if err != nil {
		return 0, nil, err
	}
	if facts.Channel == nil && unanswered != nil {
		facts.ChannelError = unanswered.Error()
	}
	return http.StatusOK, headroom.Judge(q, facts), nil
}

// Headroom responds for an origin to the question of an edge or an encoder, which has checked its operator's token.
func (a *Server) Headroom(ctx context.Context, query url.Values) (api.Headroom, error) {
	q, err := headroom.ParseQuestion(query)
	if err != nil {
		return api.Headroom{}, api.BadRequest("%w", err)
	}
	facts, err := headroom.Gather(ctx, within{a, apiHandler(a.ownSources(), nil, a.log)}, q.Channel)
	if err != nil {
		return api.Headroom{}, err
	}
	return headroom.Judge(q, facts), nil
}

func (a *Server) ownSources() []Route {
	return slices.DeleteFunc(slices.Clone(a.routes), func(r Route) bool { return !slices.Contains(headroomSources, r.id) })
}

// sourcesFor serves headroomSources without a guard, for a request that has passed it. An edge passes those about origins
// on in that caller's name.
func (a *Server) sourcesFor(asked *http.Request) http.Handler {
	routes := a.ownSources()
	if !a.passesOn(asked) {
		return apiHandler(routes, nil, a.log)
	}
	atOrigin := func(r *http.Request) (int, any, error) {
		var response json.RawMessage
		_, err := a.origins.get(asked.WithContext(r.Context()), r.URL.RequestURI(), &response)
		return http.StatusOK, response, err
	}
	routes = slices.DeleteFunc(routes, func(r Route) bool { return r.id == "getNode" }) // the origin's has the state of its pair
	for _, id := range headroomSources {
		if !slices.ContainsFunc(routes, func(r Route) bool { return r.id == id }) {
			routes = append(routes, Route{id, atOrigin})
		}
	}
	return apiHandler(routes, nil, a.log)
}
