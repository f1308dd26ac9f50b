package fleet

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"weir/internal/base/cowmap"
	"weir/internal/protocol/directory"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// The services for videos and assets.
const (
	VOD     Service = "vod"     // the operator's API about titles, assets and jobs
	Catalog Service = "catalog" // the operator's API about recordings
	Pieces  Service = "pieces"  // of jobs, for the nodes that encode them
	Titles  Service = "titles"  // their files, for the origins that copy them

	Recorded  Service = "recorded"  // the DVR and the assets on an origin's disk
	Schedules Service = "schedules" // what scheduled channels have aired

	assetMedia Service = "assets" // viewers' requests
)

// Name returns the name of this node.
func (f *Fleet) Name() string { return f.o.Name }

// Records returns the store that the nodes share.
func (f *Fleet) Records() records.Store { return f.o.Records }

// Alive reports whether a node has its lease. A node that has never reached the database takes all others for alive.
func (f *Fleet) Alive(node string) bool { return f.view.Load().alive(node) }

func (v *view) alive(node string) bool { return v.pulse.states == nil || v.state(node) != Dead }

// OriginOf returns a node that publishes a channel; "": this one does, or none that is alive.
func (f *Fleet) OriginOf(channel string) string {
	v := f.view.Load()
	nodes := v.nodesOf(v.placed.Get(channel).value.Origin)
	if i := slices.IndexFunc(nodes, v.alive); i >= 0 && !v.publishes(channel) {
		return nodes[i]
	}
	return ""
}

// A Lineup is the channels of a fleet at one moment.
type Lineup struct {
	Listings map[string]json.RawMessage      // [Node.Listings], by node
	Placed   cowmap.Map[directory.Placement] // by channel
	Room     int                             // how many channels all origins may publish
}

// Lineup returns the fleet's channels.
func (f *Fleet) Lineup() Lineup {
	v := f.view.Load()
	l := Lineup{Listings: map[string]json.RawMessage{}, Placed: v.located}
	for name, n := range v.nodes {
		l.Listings[name] = n.value.Listings
	}
	for _, at := range v.plan.order {
		l.Room += at.Channels
	}
	return l
}

// Changed returns a channel that is closed when [Fleet.Lineup] may have changed. It returns the same one until then.
func (f *Fleet) Changed() <-chan struct{} { return f.view.Load().replaced }

// Undefined returns the channels that this node publishes, and that neither the API nor a config file defines.
func (f *Fleet) Undefined() (channels []string) {
	v := f.view.Load()
	for name := range v.plan.undefined.All() {
		if v.publishes(name) {
			channels = append(channels, name)
		}
	}
	slices.Sort(channels)
	return channels
}

// AnyOrigin returns a client of a service that requests the other origins in turn, until one responds with 200. The
// status is 410 if all that are alive respond with that, and else 503. Its requests have no body.
func (f *Fleet) AnyOrigin(s Service) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if !f.await(ctx, func(v *view) bool { return v.started }) {
			return web.Text(http.StatusServiceUnavailable, errStarting.Error()), nil
		}
		v, last := f.view.Load(), web.NewResponse(http.StatusGone, nil)
		for _, node := range slices.Sorted(maps.Keys(v.nodes)) {
			if node == f.o.Name || !v.nodes[node].value.Origin || !v.alive(node) {
				continue
			}
			resp, err := f.Send(ctx, node, s, req)
			if err != nil {
				last = web.Text(http.StatusServiceUnavailable, err.Error())
				continue
			} else if resp.Status == http.StatusOK {
				return resp, nil
			} else if resp.Status != http.StatusGone && resp.Status != http.StatusNotImplemented {
				last = web.Text(http.StatusServiceUnavailable, "origin "+node+" responds with "+strconv.Itoa(resp.Status))
			}
			resp.Close()
		}
		return last, nil
	})
}

// Transport returns a client of a service for net/http. The host of a URL is the name of a node.
func (f *Fleet) Transport(s Service) http.RoundTripper { return transport{f, s} }

type transport struct {
	*Fleet
	service Service
}

// RoundTrip implements [http.RoundTripper].
func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	req := &web.Request{Method: r.Method, Path: r.URL.Path, Query: r.URL.RawQuery}
	for name := range r.Header {
		req.Header.Set(name, r.Header.Get(name))
	}
	if r.Body != nil {
		defer r.Body.Close()
		req.Body = r.Body
	}
	resp, err := t.Send(r.Context(), r.URL.Host, t.service, req)
	if err != nil {
		return nil, err
	}
	body, to := io.Pipe()
	out := &http.Response{StatusCode: resp.Status, Status: strconv.Itoa(resp.Status), Header: http.Header{}, ContentLength: -1, Body: body, Request: r}
	for field := range resp.Fields() {
		out.Header.Add(field.Name, field.Value)
	}
	if resp.Body != nil {
		out.ContentLength = resp.Body.Len()
	}
	go func() { // it ends with the body, or when the caller closes that
		defer resp.Close()
		var err error
		if d, ok := resp.Body.(web.Drainer); ok { // which keeps none of it in memory
			_, err = d.Drain(r.Context(), to)
		} else if resp.Body != nil {
			_, err = web.Copy(r.Context(), to, resp.Body, 0)
		}
		to.CloseWithError(err)
	}()
	return out, nil
}
