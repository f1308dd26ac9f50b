package reports

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

const (
	// queryHeadroom precedes the parameters of [api.HeadroomPath].
	queryHeadroom = "headroom&"
	// headroomTimeout is longer than an origin polls the other nodes, and shorter than the default of fetch.head_timeout.
	headroomTimeout = 8 * time.Second
	// originsAsked is how many origins get the question at once, so that one which hangs delays no answer.
	originsAsked = 3
)

// A headroomResponse has an origin's answer, or why it has no such channel.
type headroomResponse struct {
	Headroom  *api.Headroom `json:"headroom,omitempty"`
	NoChannel string        `json:"no_channel,omitempty"`
}

// AsksHeadroom reports whether a request for [OriginPath] comes from [Exchange.Headroom].
func AsksHeadroom(req *web.Request) bool {
	return req.Method == http.MethodGet && strings.HasPrefix(req.Query, queryHeadroom)
}

// ServeHeadroom responds to such a request of a [Member] with what judge says.
func ServeHeadroom(ctx context.Context, req *web.Request, judge func(context.Context, url.Values) (api.Headroom, error)) (*web.Response, error) {
	query, err := url.ParseQuery(strings.TrimPrefix(req.Query, queryHeadroom))
	if err != nil {
		return nil, api.BadRequest("query: %w", err)
	}
	answer, err := judge(ctx, query)
	out := headroomResponse{Headroom: &answer}
	if unknown, ok := errors.AsType[*web.Error](err); ok && unknown.Status == http.StatusNotFound {
		out = headroomResponse{NoChannel: unknown.Err.Error()}
	} else if err != nil {
		return nil, err
	}
	text, err := json.Marshal(out)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json", "Cache-Control", "no-store"), nil
}

// Headroom returns the first answer of the origins that the node reports to. Its error has the reason no_such_channel if
// that is the answer.
func (x *Exchange) Headroom(ctx context.Context, query url.Values) (api.Headroom, error) {
	ctx, cancel := context.WithTimeout(upstream.Polling(ctx), headroomTimeout)
	defer cancel()
	type result struct {
		headroomResponse
		err error
	}
	origins, secrets := x.o.Origins()
	names := slices.Sorted(maps.Keys(origins))
	names = names[:min(len(names), originsAsked)]
	results := make(chan result, len(names))
	for _, name := range names {
		go func() {
			response, err := askHeadroom(ctx, origins[name], query, secrets)
			if err != nil {
				err = fmt.Errorf("origin %s: %w", name, err)
			}
			results <- result{response, err}
		}()
	}
	var failure, absence error
	for range names {
		r := <-results
		switch {
		case r.err != nil:
			failure = cmp.Or(failure, r.err)
		case r.Headroom != nil:
			return *r.Headroom, nil
		default: // an origin that was set up by hand may lack the channels of the others
			absence = api.Errorf(http.StatusNotFound, "no_such_channel", "%s", r.NoChannel)
		}
	}
	return api.Headroom{}, cmp.Or(absence, failure, errors.New("no origin takes this node's reports, and it has no admin.origins"))
}

func askHeadroom(ctx context.Context, origin web.Handler, query url.Values, secrets []string) (r headroomResponse, _ error) {
	req := &web.Request{Method: http.MethodGet, Path: OriginPath, Query: queryHeadroom + query.Encode(), Header: credentials(secrets)}
	text, _, err := web.Fetch(ctx, origin, req, maxResponse)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	return r, err
}
