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

// MemberRoutes returns the API that drains any member of a cluster. self is the name of this edge,
// and peer returns another by its name, or nil.
func MemberRoutes(s ClusterService, self string, peer func(name string) web.Handler) []Route {
	call := func(verb string) Call {
		return func(r *http.Request) (int, any, error) {
			name := r.PathValue("member")
			if name == self {
				d, err := s.SetDrained(verb == "drain")
				return http.StatusOK, d, err
			}
			p := peer(name)
			if p == nil {
				return 0, nil, api.Errorf(http.StatusNotFound, "no_such_member", "%.64q is no member of the cluster that can be reached", name)
			}
			d, err := askToDrain(r.Context(), p, verb)
			if err != nil {
				return 0, nil, api.Errorf(http.StatusBadGateway, "member", "%s edge %s: %v", verb, name, err)
			}
			return http.StatusOK, d, nil
		}
	}
	return []Route{{"drainMember", call("drain")}, {"undrainMember", call("undrain")}}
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
