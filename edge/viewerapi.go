package edge

import (
	"context"
	"strings"

	"weir/edge/internal/browse"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// browsingKind is how weir_edge_app_requests_total names the requests of package browse.
const browsingKind = "browse"

func newBrowser(e *Edge) *browse.Server {
	return browse.New(browse.Options{Source: e.apps.Server, Service: e.service, Watched: e.watched,
		Admit: e.apps.Admit, Limit: e.access.LimitAddress, Log: e.opts.Log})
}

// serveBrowsing responds to an app that browses the catalogue by the viewers' API.
func (e *Edge) serveBrowsing(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, error) {
	e.reply.metrics.apps.WithLabelValues(browsingKind).Inc()
	resp, err := e.browser.Respond(ctx, req, q.Path)
	return e.apps.finish(ctx, req, resp, err)
}

func (e *Edge) service() (s viewerapi.Service) {
	if e.opts.Service != nil {
		s = e.opts.Service()
	}
	s.Login = e.apps.Subscribers()
	return s
}

// watched returns the hours of the titles of this route.
func (e *Edge) watched() (map[string]float64, error) {
	if e.opts.Watched == nil {
		return nil, nil
	}
	all, err := e.opts.Watched()
	own := make(map[string]float64, len(all))
	for name, hours := range all {
		if name, ok := strings.CutSuffix(name, e.route.suffix); ok {
			own[name] = hours
		}
	}
	return own, err
}
