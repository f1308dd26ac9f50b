package placement

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"weir/cache"
	"weir/internal/transport/web"
)

// sparesName is the list of edges that the app remembers. It is beside each multivariant playlist, as SteeringName is.
const sparesName = "weir-edges.json"

// A spare is an edge at which the app can start while its first address is dead. By then the URL may be a stranger's, so
// the app first requests Check there, and expects Proof.
type spare struct {
	URL   string `json:"url"`
	Check string `json:"check"`
	Proof string `json:"proof"`
}

func (q *Decision) listsSpares() bool {
	return q.Class == cache.Other && strings.HasSuffix(q.Path, "/"+sparesName)
}

// listSpares responds with the best other edges for a viewer.
func (r *redirector) listSpares(ctx context.Context, req *web.Request, q *Decision) *web.Response {
	if err := r.access.Authorize(req, &q.Request); err != nil {
		return r.reply.Refuse(req, q.Class, err)
	}
	spares := []spare{}
	if table := r.table(); table != nil && !q.ThisHostOnly {
		others, _ := r.reachable(ctx, req, q, table, false)
		chosen, _ := table.Verdicts.Choose(others, r.viewer(req, q, table), maxPathways)
		for _, e := range chosen {
			if e.Autoscaled && !chosen[0].Autoscaled { // the app may take any that responds
				continue
			}
			check, proof := table.Secrets.NewCheck(e.Name, e.Host)
			spares = append(spares, spare{URL: e.Host, Check: check, Proof: proof})
		}
	}
	text, err := json.Marshal(map[string][]spare{"edges": spares})
	if err != nil {
		return r.reply.Fail(req, q.Class, q.Path, err)
	}
	resp := web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json", "Cache-Control", "private, no-store")
	return r.reply.Direct(req, cache.Other, resp)
}
