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

// Members drains any member of a cluster.
type Members struct {
	Service ClusterService
	Self    string                        // the name of this edge
	Peer    func(name string) web.Handler // returns another, or nil
}

// MemberRoutes returns the API that drains any member of a cluster.
func MemberRoutes(m Members) []Route {
	return []Route{
		{"drainMember", func(r *http.Request) (int, any, error) { return okWith(m.Drain(r.Context(), r.PathValue("member"))) }},
		{"undrainMember", func(r *http.Request) (int, any, error) { return okWith(m.Undrain(r.Context(), r.PathValue("member"))) }},
	}
}

// Cluster returns what this edge knows of all members. It never fails.
func (m Members) Cluster(ctx context.Context) (api.Cluster, error) {
	return m.Service.Cluster(ctx), nil
}

// Drain drains an edge, and without a name this one.
func (m Members) Drain(ctx context.Context, edge string) (api.Drained, error) {
	return m.call(ctx, edge, "drain")
}

// Undrain undoes Drain.
func (m Members) Undrain(ctx context.Context, edge string) (api.Drained, error) {
	return m.call(ctx, edge, "undrain")
}

func (m Members) call(ctx context.Context, edge, verb string) (api.Drained, error) {
	if edge == "" || edge == m.Self {
		return m.Service.SetDrained(verb == "drain")
	}
	p := m.Peer(edge)
	if p == nil {
		return api.Drained{}, api.Errorf(http.StatusNotFound, "no_such_member", "%.64q is no member of the cluster that can be reached", edge)
	}
	d, err := askToDrain(ctx, p, verb)
	if err != nil {
		return d, api.Errorf(http.StatusBadGateway, "member", "%s edge %s: %v", verb, edge, err)
	}
	return d, nil
}

func askToDrain(ctx context.Context, peer web.Handler, verb string) (d api.Drained, err error) {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	resp, err := peer.Serve(ctx, ledger.Letter(PeerDrainPath, []byte(verb)))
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
func PeerDrain(s ClusterService) web.Handler {
	return web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		verb, err := ledger.ReadLetter(req, 16)
		if err != nil {
			return nil, err
		}
		if string(verb) != "drain" && string(verb) != "undrain" {
			return nil, api.BadRequest("%q is neither drain nor undrain", verb)
		}
		d, err := s.SetDrained(string(verb) == "drain")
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
