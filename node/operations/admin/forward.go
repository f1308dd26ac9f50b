package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/origin/fleet"
)

// A Forwarder has the right node of a fleet serve each operation, as its [api.Forwarding] says.
type Forwarder struct {
	Fleet *fleet.Fleet
	// Sync returns when this origin's records have all that others wrote before. An encoder needs none.
	Sync func(context.Context) error
	// OriginOf returns the other origin that has the job of a video; "": none that is alive has. An encoder needs none.
	OriginOf func(film string) string
	Log      *slog.Logger
}

// Routes takes all routes of a node, and offers to the other nodes those that they may forward. It returns routes that
// forward requests where they have to, and those about the fleet's nodes.
func (f Forwarder) Routes(routes []Route) []Route {
	offered := map[fleet.Service][]Route{}
	for _, route := range routes {
		if s := serviceOf(route.op()); s != "" {
			offered[s] = append(offered[s], route)
		}
	}
	outcomes := newOutcomes()
	for s, routes := range offered {
		f.Fleet.Offer(s, forNodes(appliedOnce(outcomes, routes), f.Log))
	}
	a := fleetAPI{f.Fleet}
	return append(wrapped(routes, func(op *api.Operation, local Call) Call {
		switch op.Forward {
		case api.Nowhere:
			return local
		case api.ToChannel, api.ToChannelUnstored, api.ToEncoder:
			return a.atOrigin(op, local)
		case api.ToAllChannels:
			return a.list(local)
		case api.ToAllJobs:
			return f.listJobs(serviceOf(op), local)
		}
		return f.forward(op, local)
	}), a.routes()...)
}

// serviceOf returns the service at which nodes of all versions expect an operation; "": it is never forwarded.
func serviceOf(op *api.Operation) fleet.Service {
	switch op.Forward {
	case api.ToChannel, api.ToChannelUnstored, api.ToEncoder, api.ToAllChannels:
		return fleet.API
	case api.ToJob, api.ToAllJobs, api.ToChannelsAssets:
		return fleet.VOD
	case api.ToChannelsCatalog:
		return fleet.Catalog
	}
	return ""
}

// catchUp lets a request see what the one before has changed at another origin.
func (f Forwarder) catchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, showWithin)
	defer cancel()
	_ = f.Sync(ctx) // the local copy serves without the database
}

func (f Forwarder) forward(op *api.Operation, local Call) Call {
	return func(r *http.Request) (int, any, error) {
		reads := op.Reads()
		if err := f.Fleet.Writable(); err == nil {
			f.catchUp(r.Context())
		} else if !reads {
			return 0, nil, err
		}
		node, body, err := f.destination(op, r)
		if err != nil {
			return 0, nil, err
		} else if node == "" {
			return local(r)
		}
		ctx := r.Context()
		if reads {
			var cancel func()
			ctx, cancel = context.WithTimeout(ctx, showWithin)
			defer cancel()
		}
		resp, err := f.Fleet.Send(ctx, node, serviceOf(op), &web.Request{Method: op.Method(), Path: r.URL.Path, Query: r.URL.RawQuery, Header: repeatHeader(r), Body: body})
		if err != nil && reads {
			return local(r) // the job's record says all but its progress
		} else if err != nil {
			return 0, nil, err
		}
		var response json.RawMessage
		status, err := resp.Status, decode(ctx, resp, &response)
		return status, response, err
	}
}

// destination returns the other origin that has to serve a request, and the request's body; "": this one has to.
func (f Forwarder) destination(op *api.Operation, r *http.Request) (node string, body io.Reader, _ error) {
	film := cmp.Or(r.PathValue("film"), r.PathValue("name"))
	switch {
	case op.Forward == api.AfterSync:
		return "", nil, nil
	case op.Forward == api.ToJob && r.PathValue("name") != "" && !isFile(r): // the link would lose what is wrong with it
		return "", nil, nil
	case op.Forward == api.ToJob && film != "":
		if op.Body != nil {
			body = uploadOf(r)
		}
		return f.OriginOf(film), body, nil
	}
	text, err := api.ReadText(r)
	r.Body = io.NopCloser(bytes.NewReader(text))
	var about struct{ Film, Channel string }
	_ = json.Unmarshal(text, &about) // the call says what is wrong
	if op.Forward == api.ToJob {
		return f.OriginOf(about.Film), bytes.NewReader(text), err
	}
	return f.Fleet.OriginOf(cmp.Or(r.PathValue("channel"), about.Channel)), bytes.NewReader(text), err
}

// listJobs returns a call that lists all jobs, those that have not ended as their origins see them.
func (f Forwarder) listJobs(s fleet.Service, local Call) Call {
	return func(r *http.Request) (int, any, error) {
		ctx, cancel := context.WithTimeout(r.Context(), showWithin)
		defer cancel()
		f.catchUp(ctx)
		status, response, err := local(r)
		all, _ := response.(api.Jobs)
		places := map[string]map[string]int{} // in the list, by origin and ID
		for i, j := range all.Jobs {
			if node := f.OriginOf(j.Film); node != "" && !j.State.Ended() {
				if places[node] == nil {
					places[node] = map[string]int{}
				}
				places[node][j.ID] = i
			}
		}
		var calls sync.WaitGroup
		for node, place := range places {
			calls.Go(func() {
				var theirs api.Jobs
				resp, err := f.Fleet.Send(ctx, node, s, &web.Request{Method: http.MethodGet, Path: api.JobsPath})
				if err == nil {
					err = decode(ctx, resp, &theirs)
				}
				for _, j := range theirs.Jobs {
					if i, ok := place[j.ID]; ok {
						all.Jobs[i] = j
					}
				}
				for _, i := range place {
					if j := &all.Jobs[i]; err != nil {
						j.Notes = append(slices.Clip(j.Notes), "its progress is missing: "+err.Error())
					}
				}
			})
		}
		calls.Wait()
		return status, all, err
	}
}
