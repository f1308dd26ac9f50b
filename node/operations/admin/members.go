package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"weir/edge/cluster/ledger"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// PeerDrainPath is where an edge requests, on another's peer listener, that it drain or undo that.
const PeerDrainPath = "/-/drain"

// Limits of a request to another member.
const (
	memberTimeout   = 5 * time.Second
	maxMemberAnswer = 16 << 10
)

// untilStopField marks the drain that an edge requests of another as an [api.DrainUntilStop].
const untilStopField = "Weir-Until-Stop"

// Members drains any member of a cluster.
type Members struct {
	Service ClusterService
	Self    string                                    // the name of this edge
	Change  func(api.DrainOrder) (api.Drained, error) // of this edge
	Peer    func(name string) web.Handler             // returns another, or nil
}

// MemberRoutes returns the API that drains this edge, or any other member of its cluster.
func MemberRoutes(m Members) []Route {
	drain := func(r *http.Request) (int, any, error) {
		order := api.Drain
		if r.URL.Query().Get(api.UntilStopParameter) == "true" {
			order = api.DrainUntilStop
		}
		return okWith(m.OrderDrain(r.Context(), r.PathValue("member"), order))
	}
	undrain := func(r *http.Request) (int, any, error) {
		return okWith(m.OrderDrain(r.Context(), r.PathValue("member"), api.Undrain))
	}
	return []Route{{"drainEdge", drain}, {"undrainEdge", undrain}, {"drainMember", drain}, {"undrainMember", undrain}}
}

// Cluster returns what this edge knows of all members. It never fails.
func (m Members) Cluster(ctx context.Context) (api.Cluster, error) {
	return m.Service.Cluster(ctx), nil
}

// OrderDrain drains or undrains an edge, and without a name this one.
func (m Members) OrderDrain(ctx context.Context, edge string, order api.DrainOrder) (api.Drained, error) {
	if edge == "" || edge == m.Self {
		return m.Change(order)
	}
	p := m.Peer(edge)
	if p == nil {
		return api.Drained{}, api.Errorf(http.StatusNotFound, "no_such_member", "%.64q is no member of the cluster that can be reached", edge)
	}
	d, err := askToDrain(ctx, p, order)
	if err != nil {
		return d, api.Errorf(http.StatusBadGateway, "member", "%s edge %s: %v", verbOf(order), edge, err)
	}
	return d, nil
}

func verbOf(order api.DrainOrder) string {
	if order == api.Undrain {
		return "undrain"
	}
	return "drain"
}

func askToDrain(ctx context.Context, peer web.Handler, order api.DrainOrder) (d api.Drained, err error) {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	req := ledger.Letter(PeerDrainPath, []byte(verbOf(order)))
	if order == api.DrainUntilStop {
		req.Header.Set(untilStopField, "true")
	}
	resp, err := peer.Serve(ctx, req)
	if err != nil {
		return d, err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return d, web.Errorf(resp.Status, "it answered %d", resp.Status)
	}
	text, err := web.ReadAll(ctx, resp.Body, maxMemberAnswer)
	if err != nil {
		return d, err
	}
	err = json.Unmarshal(text, &d)
	return d, err
}

// PeerDrain returns what answers another edge at [PeerDrainPath]. The caller verifies that the request
// comes from a member.
func PeerDrain(change func(api.DrainOrder) (api.Drained, error)) web.Handler {
	return web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		verb, err := ledger.ReadLetter(req, 16)
		if err != nil {
			return nil, err
		}
		order := api.Drain
		switch {
		case string(verb) == verbOf(api.Undrain):
			order = api.Undrain
		case string(verb) != verbOf(api.Drain):
			return nil, api.BadRequest("%q is neither drain nor undrain", verb)
		case req.Header.Has(untilStopField):
			order = api.DrainUntilStop
		}
		d, err := change(order)
		if err != nil {
			return nil, err
		}
		text, err := json.Marshal(d)
		if err != nil {
			return nil, err
		}
		return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json"), nil
	})
}
