package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/origin/fleet"
)

// fleetAPI makes the API about a node's channels one about those of its fleet.
type fleetAPI struct{ fleet *fleet.Fleet }

// routes returns the API about the nodes.
func (a fleetAPI) routes() []Route {
	undrain := func(ctx context.Context, node string) error { return a.fleet.Drain(ctx, node, false) }
	return []Route{
		{"getFleet", func(r *http.Request) (int, any, error) { return http.StatusOK, a.fleet.Status(r.Context()), nil }},
		{"removeNode", a.change(a.fleet.Remove)},
		{"drainNode", a.drain},
		{"undrainNode", a.change(undrain)},
		{"moveChannel", a.move},
		{"rebalanceFleet", a.rebalance},
	}
}

func (a fleetAPI) drain(r *http.Request) (int, any, error) {
	if r.URL.Query().Get("force") == "true" {
		return a.change(a.fleet.ForceDrain)(r)
	}
	return a.change(func(ctx context.Context, node string) error { return a.fleet.Drain(ctx, node, true) })(r)
}

func (a fleetAPI) move(r *http.Request) (int, any, error) {
	var asked api.MoveRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	to := strings.TrimSpace(asked.To)
	if to == "" {
		return 0, nil, api.Invalid("to", "must name a node or a pair (weir fleet status)")
	}
	moves, err := a.fleet.Move(r.Context(), r.PathValue("channel"), to, asked.Force)
	return http.StatusOK, moves, err
}

func (a fleetAPI) rebalance(r *http.Request) (int, any, error) {
	var asked api.RebalanceRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	moves, err := a.fleet.Rebalance(r.Context(), asked.DryRun)
	return http.StatusOK, moves, err
}

// change returns a call that does something to a node, and responds with the fleet after that.
func (a fleetAPI) change(do func(ctx context.Context, node string) error) Call {
	return func(r *http.Request) (int, any, error) {
		if err := do(r.Context(), r.PathValue("node")); err != nil {
			return 0, nil, err
		}
		return http.StatusOK, a.fleet.Status(r.Context()), nil
	}
}

// forNodes serves routes to the other nodes of a fleet, which have checked the operator's token.
func forNodes(routes []Route, log *slog.Logger) web.Handler {
	h := apiHandler(routes, nil, log)
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		w, target := httptest.NewRecorder(), url.URL{Path: req.Path, RawQuery: req.Query}
		r, err := http.NewRequestWithContext(ctx, req.Method, target.RequestURI(), req.Body)
		if err != nil {
			return nil, err
		}
		r.RemoteAddr = req.Remote.String()
		r.Header.Set(api.RepeatField, req.Header.Get(api.RepeatField))
		r.ContentLength = -1 // the link does not state it
		if r.Body == nil {
			r.Body = http.NoBody
		}
		h.ServeHTTP(w, r)
		return web.NewResponse(w.Code, web.Bytes(w.Body.Bytes())), nil
	})
}

const (
	callWithin  = 30 * time.Second // for a change at another node
	showWithin  = 3 * time.Second  // for its status
	maxResponse = 256 << 20
)

// decode reads another node's response into v, or returns its error.
func decode(ctx context.Context, resp *web.Response, v any) error {
	defer resp.Close()
	var text []byte
	if resp.Body != nil {
		var err error
		if text, err = web.ReadAll(ctx, resp.Body, maxResponse); err != nil {
			return err
		}
	}
	if resp.Status < http.StatusBadRequest {
		return json.Unmarshal(text, v)
	}
	failure := api.Error{Text: strings.TrimSpace(string(text)), Reason: "internal"}
	_ = json.Unmarshal(text, &failure) // else it is plain text
	return api.Errorf(resp.Status, failure.Reason, "%w", &failure)
}

// atOrigin returns a call that the channel's origin or its encoder serves, or local where that is this node or none.
func (a fleetAPI) atOrigin(op *api.Operation, local Call) Call {
	_, returnsChannel := op.Responses[0].Body.(api.Channel)
	return func(r *http.Request) (status int, response any, err error) {
		name := r.PathValue("channel")
		if !op.Reads() && op.Forward != api.ToChannelUnstored {
			if err := a.fleet.Writable(); err != nil { // or the origin would change, and the records would not
				return 0, nil, err
			}
		}
		ctx, cancel := context.WithTimeout(r.Context(), callWithin)
		defer cancel()
		req := &web.Request{Method: op.Method(), Path: r.URL.Path, Query: r.URL.RawQuery, Header: repeatHeader(r)}
		text, err := api.ReadText(r)
		if err != nil {
			return 0, nil, err
		} else if len(text) > 0 {
			req.Body = bytes.NewReader(text)
		}
		resp, err := a.fleet.Router().Call(ctx, name, op.Forward == api.ToEncoder, req)
		switch {
		case err != nil:
		case resp == nil:
			r.Body = io.NopCloser(bytes.NewReader(text))
			status, response, err = local(r)
		case !returnsChannel:
			var raw json.RawMessage
			status, err = resp.Status, decode(ctx, resp, &raw)
			response = raw
		default:
			var c api.Channel
			status, err = resp.Status, decode(ctx, resp, &c)
			response = c
		}
		if c, ok := response.(api.Channel); ok && err == nil {
			if r.Method == http.MethodPut {
				_ = a.fleet.Place(ctx, name, nil) // its placement says why it has no place
			}
			return status, a.complete(ctx, c), nil
		}
		return status, response, err
	}
}

// complete adds to a channel where it is, and what its encoder machine does.
func (a fleetAPI) complete(ctx context.Context, c api.Channel) api.Channel {
	c = a.placed(c)
	if p := c.Placement; p != nil && p.Encoder != "" && p.Encoder != p.Origin {
		ctx, cancel := context.WithTimeout(ctx, showWithin)
		defer cancel()
		var there api.Channel
		resp, err := a.fleet.Router().Call(ctx, c.Name, true, &web.Request{Method: http.MethodGet, Path: api.ChannelsPath + "/" + c.Name})
		if resp != nil {
			err = decode(ctx, resp, &there)
		}
		c.Encoder = cmp.Or(there.Encoder, c.Encoder)
		if err != nil {
			c.Warnings = append(c.Warnings, fmt.Sprintf("the status of its encoder on %s is missing: %v", p.Encoder, err))
		}
	}
	return c
}

func (a fleetAPI) placed(c api.Channel) api.Channel {
	c.Placement = a.fleet.Placement(c.Name)
	if c.Placement != nil && c.Placement.Problem != "" {
		c.Warnings = append(c.Warnings, c.Placement.Problem)
	}
	return c
}

// list returns a call that lists each channel of the fleet as its origin and its encoder see it.
func (a fleetAPI) list(local Call) Call {
	return func(r *http.Request) (int, any, error) {
		s := scopeOf(r)
		own, err := listOf(local, r, s)
		if err != nil {
			return 0, nil, err
		}
		lists, failures := a.gather(r.Context(), s)
		lists[a.fleet.Here()] = indexList(own)
		out := channelList{Channels: []api.Channel{}}
		if s.names == nil {
			out.Resting, s.names = splitResting(a.fleet.Roster(), lists)
		}
		for _, name := range s.names {
			if p := a.fleet.Placement(name); p != nil {
				a.merge(&out, name, p, lists, cmp.Or(failures[p.Origin], failures[p.Encoder]))
			}
		}
		return http.StatusOK, out, nil
	}
}

// splitResting returns the channels that only rest at their one place, by their status, and the others. all is in order.
func splitResting(all []fleet.Entry, lists map[string]indexedList) (resting map[string][]string, others []string) {
	resting = map[string][]string{api.Idle: make([]string, 0, len(all))}
	left := map[string][]restingNames{}
	for place, list := range lists {
		left[place] = slices.Clone(list.resting)
	}
	for _, e := range all {
		if status := skipTo(left[e.Group], e.Name); status != "" && e.Group != "" {
			resting[status] = append(resting[status], e.Name)
		} else {
			others = append(others, e.Name)
		}
	}
	return resting, others
}

// restingNames are the channels of a list that rest with one status, in order.
type restingNames struct {
	status string
	names  []string
}

// skipTo drops the names before one, and returns the status of that; "": it does not rest.
func skipTo(all []restingNames, name string) (status string) {
	for i := range all {
		x := &all[i]
		for len(x.names) > 0 && x.names[0] < name {
			x.names = x.names[1:]
		}
		if len(x.names) > 0 && x.names[0] == name {
			return x.status
		}
	}
	return ""
}

// merge adds to out what the lists of a channel's places say of it. failure is why one of them is missing.
func (a fleetAPI) merge(out *channelList, name string, p *api.Placement, lists map[string]indexedList, failure error) {
	atOrigin, atEncoder := lists[p.Origin], lists[p.Encoder]
	c, listed := atOrigin.get(name)
	if !listed && atOrigin.channels != nil && p.Cost == 0 {
		return // it was removed, and its placement is about to be
	} else if !listed {
		c = api.Channel{Name: name, State: api.Waiting, Renditions: []api.Rendition{}}
	}
	there, _ := atEncoder.get(name)
	c.Encoder = cmp.Or(there.Encoder, c.Encoder)
	if failure != nil {
		c.Warnings = append(c.Warnings, "its status is missing: "+failure.Error())
		c.SetProblems(problem.List{problem.New(problem.ChannelStatusMissing, "", "Its status is missing: "+failure.Error())})
	}
	out.Channels = append(out.Channels, a.placed(c))
	if atOrigin.isSketched(name) || atEncoder.isSketched(name) {
		out.Sketched = append(out.Sketched, name)
	}
}

// maxScope is the longest query with which another node is asked for some channels, and not for all.
const maxScope = 7 << 10

// gather returns the channels of each other place, or why they are missing.
func (a fleetAPI) gather(ctx context.Context, s scope) (lists map[string]indexedList, failures map[string]error) {
	ctx, cancel := context.WithTimeout(ctx, showWithin)
	defer cancel()
	lists, failures = map[string]indexedList{}, map[string]error{}
	query := s.query()
	if len(query) > maxScope {
		query = ""
	}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for place, node := range a.fleet.NodeGroups() {
		calls.Go(func() {
			var all channelList
			resp, err := a.fleet.Send(ctx, node, fleet.API, &web.Request{Method: http.MethodGet, Path: api.ChannelsPath, Query: query})
			if err == nil {
				err = decode(ctx, resp, &all)
			}
			indexed := indexList(all)
			mu.Lock()
			defer mu.Unlock()
			failures[place] = err
			if err == nil {
				lists[place] = indexed
			}
		})
	}
	calls.Wait()
	return lists, failures
}

// An indexedList is a channelList by name.
type indexedList struct {
	channels map[string]api.Channel
	resting  []restingNames
	sketched map[string]bool
}

func indexList(l channelList) indexedList {
	x := indexedList{channels: byName(l.Channels), sketched: map[string]bool{}}
	for status, names := range l.Resting {
		slices.Sort(names) // they are in order as a rule
		x.resting = append(x.resting, restingNames{status, names})
	}
	for _, name := range l.Sketched {
		x.sketched[name] = true
	}
	return x
}

// get returns a channel, or the sketch of one that rests.
func (x indexedList) get(name string) (api.Channel, bool) {
	if status := x.statusAtRest(name); status != "" {
		return sketchOf(name, status), true
	}
	c, listed := x.channels[name]
	return c, listed
}

func (x indexedList) isSketched(name string) bool {
	return x.sketched[name] || x.statusAtRest(name) != ""
}

// statusAtRest returns "" for a channel that does not rest.
func (x indexedList) statusAtRest(name string) string {
	for _, r := range x.resting {
		if _, found := slices.BinarySearch(r.names, name); found {
			return r.status
		}
	}
	return ""
}

func byName(all []api.Channel) map[string]api.Channel {
	named := make(map[string]api.Channel, len(all))
	for _, c := range all {
		named[c.Name] = c
	}
	return named
}
