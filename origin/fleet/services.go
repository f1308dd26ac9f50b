package fleet

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"weir/internal/transport/web"
)

// A Service is what a node does for other nodes. It is the first part of the paths that [Fleet.Handler] serves.
type Service string

// The services. A node passes no request on that came from another node, so none goes round in a circle.
const (
	API Service = "api" // the operator's, without a check of the token
	// Machine reports the node's warnings, and what its machine has in use.
	Machine Service = "machine"
	// Secrets exchanges which secrets were replaced.
	Secrets Service = "secrets"
	// Encryption shares the secret of content keys, and tries changes of encryption out.
	Encryption Service = "encryption"

	viewers    Service = "viewers"
	publishers Service = "publishers" // uploads with a publisher's key
	encoders   Service = "encoders"   // uploads of weir's encoders
	folders    Service = "folders"    // uploads from live folders
	streams    Service = "streams"    // MPEG-TS of RTMP and SRT publishers
	placements Service = "placements" // for a node that does not reach the database
	shares     Service = "shares"     // which inputs another node may read too
	preloads   Service = "preloads"   // opens the inputs of channels that are about to come
	airings    Service = "airings"    // waits until channels that have come are on air
	ping       Service = "ping"
)

// fromField names the node group that sends a request.
const fromField = "Weir-From"

// Offer has h serve the other nodes. It is called before the node runs.
func (f *Fleet) Offer(s Service, h web.Handler) { f.services[s] = h }

// Handler serves the other nodes. It checks no access: its listener does.
func (f *Fleet) Handler() web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		name, path, _ := strings.Cut(strings.TrimPrefix(req.Path, "/"), "/")
		h := f.services[Service(name)]
		if Service(name) == ping {
			return web.Text(http.StatusOK, f.o.Name), nil
		} else if h == nil {
			return nil, web.Errorf(http.StatusNotImplemented, "node %s does not offer %.20q", f.o.Name, name)
		}
		req.Path, req.Sent = "/"+path, ""
		return h.Serve(ctx, req)
	})
}

// Others returns a client of a service for each other node that is not dead, by the node's name.
func (f *Fleet) Others(s Service) map[string]web.Handler {
	v, all := f.view.Load(), map[string]web.Handler{}
	for node := range v.nodes {
		if node != f.o.Name && v.state(node) != Dead {
			all[node] = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				return f.Send(ctx, node, s, req)
			})
		}
	}
	return all
}

// Send has another node serve a request. Its errors have status 503.
func (f *Fleet) Send(ctx context.Context, node string, s Service, req *web.Request) (*web.Response, error) {
	v := f.view.Load()
	out := &web.Request{Method: req.Method, Path: "/" + string(s) + req.Path, Query: req.Query, Header: req.Header.Clone(), Body: req.Body, Blocks: s != API}
	out.Header.Set(fromField, v.here)
	f.metrics.forwarded.WithLabelValues(string(s)).Inc()
	resp, err := f.o.Dial(v.nodes[node].value.Address).Serve(ctx, out)
	if err == nil {
		return resp, nil
	}
	if b, ok := req.Body.(*watchedBody); ctx.Err() == nil && !(ok && b.failed.Load()) {
		f.faults.Of("forward", node).Warn(f.o.Log, "a node of the fleet cannot be reached (fleet.listen, fleet.advertise)", "node", node, "error", err)
	}
	if errors.Is(context.Cause(ctx), errMoved) {
		return nil, unavailable(errMoved)
	}
	return nil, unavailable(fmt.Errorf("node %s cannot be reached", node))
}
