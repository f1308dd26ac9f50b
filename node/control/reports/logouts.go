package reports

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// queryLogouts precedes the digest of the sender's logouts.
const queryLogouts = "logouts="

// AsksLogouts reports whether a request comes from [LogoutsTo].
func AsksLogouts(req *web.Request) bool {
	return (req.Path == PeerPath || req.Path == OriginPath) && strings.HasPrefix(req.Query, queryLogouts) && !req.Header.Has("CDN-Loop")
}

// LogoutsTo returns what exchanges logouts with a node at [PeerPath] or [OriginPath]. An origin needs one of the secrets.
func LogoutsTo(node web.Handler, path string, secrets []string) func(context.Context, api.Logouts) (api.Logouts, error) {
	return func(ctx context.Context, own api.Logouts) (theirs api.Logouts, _ error) {
		req := &web.Request{Method: http.MethodGet, Path: path, Query: queryLogouts + url.QueryEscape(own.Digest), Header: credentials(secrets)}
		if len(own.Logouts) > 0 {
			text, err := json.Marshal(own)
			if err != nil {
				return theirs, err
			}
			req.Method, req.Body = http.MethodPost, bytes.NewReader(text)
			req.Header.Set("Content-Type", "application/json")
			req.Header.Set("Content-Length", strconv.Itoa(len(text)))
		}
		text, _, err := web.Fetch(ctx, node, req, maxResponse)
		if err == nil {
			err = json.Unmarshal(text, &theirs)
		}
		return theirs, err
	}
}

// ServeLogouts has [Options.Logouts] respond to such a request of a node of the service.
func (x *Exchange) ServeLogouts(req *web.Request) (*web.Response, error) {
	theirs := api.Logouts{Digest: strings.TrimPrefix(req.Query, queryLogouts)}
	if req.Method == http.MethodPost && req.Body != nil {
		if err := json.NewDecoder(io.LimitReader(req.Body, maxPost)).Decode(&theirs); err != nil {
			return nil, api.BadRequest("the logouts cannot be read, or have more than %d KiB: %w", maxPost>>10, err)
		}
	}
	own, err := x.o.Logouts(theirs)
	if err != nil {
		return nil, err
	}
	return respond(own)
}

// ServeLogoutsAtOrigin is ServeLogouts at [OriginPath]. It is for members, and for nodes with one of the origin's admin
// tokens. Neither accepts the logins of any other sender, who hears that there is nothing to exchange.
func (x *Exchange) ServeLogoutsAtOrigin(req *web.Request, trust Trust, adminTokens []string) (*web.Response, error) {
	if trust == Member || proves(req, adminTokens) {
		return x.ServeLogouts(req)
	}
	return respond(api.Logouts{Digest: strings.TrimPrefix(req.Query, queryLogouts)})
}
